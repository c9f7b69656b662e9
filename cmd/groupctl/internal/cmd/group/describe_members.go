package group

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/inspect"
)

func memberIDs(groups []inspect.Group) []string {
	var ids []string
	for _, g := range groups {
		for _, m := range g.Members {
			ids = append(ids, m.ID)
		}
		if g.Leader != nil {
			ids = append(ids, *g.Leader)
		}
		if g.Elected != nil && g.Elected.Member != nil {
			ids = append(ids, *g.Elected.Member)
		}
	}
	return ids
}

// A memberColumn is a column of the member table, with its cell for one member.
type memberColumn struct {
	heading string
	// isWanted means that this member's cell is worth showing. The column appears if any member wants it.
	isWanted bool
	// lines has one element, except that an assignment has one per topic.
	lines []string
}

// memberTable omits empty and redundant columns. Each member has one line per topic, or a single line
// in a wide table.
func memberTable(t *output.Table, groups []inspect.Group, who func(string) string) {
	layout := memberLayout{
		table: t, who: who,
		hasSeveralGroups: len(groups) > 1,
		hasElection:      slices.ContainsFunc(groups, isElection),
		hasConsumers:     slices.ContainsFunc(groups, func(g inspect.Group) bool { return !isElection(g) }),
		hasLoad:          reportsLoad(groups),
	}
	members := layout.membersOf(groups)
	if len(members) == 0 {
		return
	}
	dropUnwanted(members)

	t.Gap()
	t.OmitIfNarrow("PARTITIONS", "TRAITS", "CLIENT", "RACK", "EPOCH", "CAPACITY", "DEMAND", "PAYLOAD", "PRIORITY",
		"TOPICS", "INSTANCE", "HOST", "UTILIZATION")
	var head []string
	for _, c := range members[0] {
		head = append(head, c.heading)
	}
	t.Row(head...)
	for _, columns := range members {
		addMemberLines(t, columns)
	}
}

// dropUnwanted removes the columns that no member wants.
func dropUnwanted(members [][]memberColumn) {
	wanted := map[string]bool{}
	for _, columns := range members {
		for _, c := range columns {
			if c.isWanted {
				wanted[c.heading] = true
			}
		}
	}
	for i, columns := range members {
		members[i] = slices.DeleteFunc(columns, func(c memberColumn) bool { return !wanted[c.heading] })
	}
}

// addMemberLines adds as many rows as the member's tallest cell needs, and leaves the other cells blank there.
func addMemberLines(t *output.Table, columns []memberColumn) {
	height := 0
	for _, c := range columns {
		height = max(height, len(c.lines))
	}
	for line := range height {
		cells := make([]string, len(columns))
		for i, c := range columns {
			if line < len(c.lines) {
				cells[i] = c.lines[line]
			}
		}
		t.Row(cells...)
	}
}

// memberLayout has the facts about all described groups that decide on columns.
type memberLayout struct {
	table *output.Table
	who   func(id string) string

	hasSeveralGroups, hasElection, hasConsumers, hasLoad bool
}

// membersOf returns the columns of each member.
func (l memberLayout) membersOf(groups []inspect.Group) [][]memberColumn {
	var members [][]memberColumn
	for _, g := range groups {
		inElection := isElection(g)
		groupTopics := assignedTopics(g)
		for _, m := range g.Members {
			members = append(members, slices.Concat(
				l.roleColumns(g, m, inElection),
				l.clientColumns(g, m),
				l.workColumns(m, groupTopics),
			))
		}
	}
	return members
}

func column(heading string, isWanted bool, lines ...string) memberColumn {
	return memberColumn{heading, isWanted, lines}
}

// ifKnown returns a column that only a wide table shows without a value.
func (l memberLayout) ifKnown(heading, cell string) memberColumn {
	return column(heading, l.table.Wide() || cell != output.Unknown, cell)
}

// roleColumns name the member, and say whether it leads.
func (l memberLayout) roleColumns(g inspect.Group, m inspect.Member, inElection bool) []memberColumn {
	leads, counts := output.YesNo(m.Leader), output.Unknown
	if inElection { // Kafka's group leader only counts the votes
		leads, counts = output.Unknown, output.YesNo(m.Leader)
	}
	candidate, priority, payload := candidacyCells(l.table, m.Candidacy)
	wide := l.table.Wide()
	return []memberColumn{
		column("GROUP", l.hasSeveralGroups, output.Name(g.Group)),
		column("MEMBER", true, l.who(m.ID)),
		column("LEADS", leads == "yes", leads),
		column("COUNTS", l.hasElection && wide, counts),
		column("ELECTED", l.hasElection, winnerCell(g.Elected, m)),
		column("CANDIDATE", l.hasElection && (wide || candidate != "yes"), candidate),
		column("PRIORITY", l.hasElection, priority),
		column("PAYLOAD", l.hasElection && (wide || payload != output.Unknown), payload),
	}
}

// clientColumns describe the member's process.
func (l memberLayout) clientColumns(g inspect.Group, m inspect.Member) []memberColumn {
	hasOwnEpoch := m.Epoch != nil && (g.Generation == nil || *m.Epoch != *g.Generation)
	wide := l.table.Wide()
	return []memberColumn{
		l.ifKnown("INSTANCE", output.OptionalName(m.Instance)),
		column("CLIENT", wide || !idContainsClient(m), output.Name(m.ClientID)),
		column("HOST", true, strings.TrimPrefix(output.Name(m.Host), "/")),
		l.ifKnown("RACK", output.OptionalName(m.Rack)),
		column("EPOCH", wide || hasOwnEpoch, output.Number(m.Epoch)),
		l.ifKnown("TRAITS", traits(m.Traits)),
	}
}

// workColumns describe the member's partitions. groupTopics are the topics that are assigned to any member.
func (l memberLayout) workColumns(m inspect.Member, groupTopics []string) []memberColumn {
	wide := l.table.Wide()
	showsWork := wide || l.hasConsumers
	areTopicsImplied := slices.Equal(m.Topics, topicsIn(m.Assigned)) || slices.Equal(m.Topics, groupTopics)
	isMoving := m.Target != nil && output.Assignment(m.Target) != output.Assignment(m.Assigned)
	demand, capacity, utilization := memberLoadCells(m.Load)
	return []memberColumn{
		column("LAG", showsWork, output.Number(m.Lag)),
		column("DEMAND", l.hasLoad, demand),
		column("CAPACITY", l.hasLoad, capacity),
		column("UTILIZATION", l.hasLoad, utilization),
		column("PARTITIONS", showsWork, partitionCount(m.Assigned)),
		column("TOPICS", wide || !areTopicsImplied, output.Names(m.Topics)),
		column("ASSIGNED", showsWork, l.assignmentLines(m.Assigned, m.Target)...),
		column("TARGET", wide || isMoving, l.assignmentLines(m.Target, m.Assigned)...),
	}
}

// assignmentLines formats an assignment. So that it lines up with the one beside it, it has a line for each
// topic of either.
func (l memberLayout) assignmentLines(assignment, beside []inspect.TopicPartitions) []string {
	if l.table.Wide() {
		return []string{output.Assignment(assignment)}
	}
	byTopic := map[string]string{}
	for _, tp := range beside {
		byTopic[tp.Topic] = output.Unknown
	}
	for _, tp := range assignment {
		byTopic[tp.Topic] = output.Name(tp.Topic) + "[" + truncateList(output.Ranges(tp.Partitions)) + "]"
	}
	if len(byTopic) == 0 {
		return []string{output.Unknown}
	}
	var lines []string
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		lines = append(lines, byTopic[topic])
	}
	return lines
}

// idContainsClient reports whether the member ID starts with the client ID, as it does for dynamic
// members of the classic protocol.
func idContainsClient(m inspect.Member) bool {
	return m.ClientID == "" || m.ID == m.ClientID || strings.HasPrefix(m.ID, m.ClientID+"-")
}

func topicsIn(assigned []inspect.TopicPartitions) []string {
	var topics []string
	for _, tp := range assigned {
		topics = append(topics, tp.Topic)
	}
	return topics
}

// assignedTopics returns the sorted topics that are assigned to any member of the group.
func assignedTopics(g inspect.Group) []string {
	all := map[string]bool{}
	for _, m := range g.Members {
		for _, topic := range topicsIn(m.Assigned) {
			all[topic] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

func partitionCount(assigned []inspect.TopicPartitions) string {
	if assigned == nil {
		return output.Unknown
	}
	n := 0
	for _, tp := range assigned {
		n += len(tp.Partitions)
	}
	return strconv.Itoa(n)
}

// truncateList shortens a comma-separated list at a comma.
func truncateList(list string) string {
	const most = 40
	if len(list) <= most {
		return list
	}
	return list[:strings.LastIndexByte(list[:most], ',')+1] + "…"
}

// traits formats the traits that a groupkit member advertises.
func traits(tr *inspect.Traits) string {
	if tr == nil {
		return output.Unknown
	}
	text := fmt.Sprintf("capacity=%g", max(tr.Capacity, 0))
	if tr.Capacity == 0 {
		text = "capacity=1"
	}
	if tr.MaxPartitions > 0 {
		text += fmt.Sprintf(",maxPartitions=%d", tr.MaxPartitions)
	}
	if tr.MaxWeight > 0 {
		text += fmt.Sprintf(",maxWeight=%g", tr.MaxWeight)
	}
	for _, label := range slices.Sorted(maps.Keys(tr.Labels)) {
		text += "," + output.Name(label) + "=" + output.Name(tr.Labels[label])
	}
	if tr.Draining {
		text += ",draining"
	}
	return text
}
