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

// memberTable omits empty and redundant columns. Each member has one line per topic, or a single line
// in a wide table.
func memberTable(t *output.Table, groups []inspect.Group, who func(string) string) {
	head := []string{"GROUP", "MEMBER", "LEADS", "COUNTS", "ELECTED", "CANDIDATE", "PRIORITY", "PAYLOAD", "INSTANCE", "CLIENT", "HOST", "RACK", "EPOCH", "TRAITS", "LAG", "DEMAND", "CAPACITY", "UTILIZATION", "PARTITIONS", "TOPICS", "ASSIGNED", "TARGET"}
	var rows [][]string
	shown := optionalColumns(groups, t.Wide())
	for _, g := range groups {
		election := isElection(g)
		for _, m := range g.Members {
			leader, candidacy := output.YesNo(m.Leader), []string{output.Unknown, output.Unknown, output.Unknown, output.Unknown, output.Unknown}
			if election {
				leader, candidacy = output.Unknown, candidacyCells(t, g, m)
			}
			about := append([]string{output.Name(g.Group), who(m.ID), leader}, candidacy...)
			about = append(about,
				output.OptionalName(m.Instance), output.Name(m.ClientID), strings.TrimPrefix(output.Name(m.Host), "/"), output.OptionalName(m.Rack), output.Number(m.Epoch),
				traits(m.Traits), output.Number(m.Lag),
			)
			about = append(append(about, memberLoadCells(m.Load)...), partitionCount(m.Assigned), output.Names(m.Topics))
			if t.Wide() {
				rows = append(rows, append(about, output.Assignment(m.Assigned), output.Assignment(m.Target)))
				continue
			}
			shownTarget := m.Target
			if !shown["TARGET"] {
				shownTarget = nil
			}
			for _, line := range assignmentLines(m.Assigned, shownTarget) {
				rows = append(rows, append(slices.Clone(about), line[:]...))
				about = make([]string, len(about)) // continuation lines leave these cells blank
			}
		}
	}
	if len(rows) == 0 {
		return
	}
	t.Gap()
	t.OmitIfAll(output.Unknown, "INSTANCE", "RACK", "EPOCH", "TRAITS", "PAYLOAD")
	t.OmitIfAll("yes", "CANDIDATE")
	for _, cells := range append([][]string{head}, rows...) {
		var kept []string
		for i, cell := range cells {
			if optional, ok := shown[head[i]]; !ok || optional {
				kept = append(kept, cell)
			}
		}
		t.Row(kept...)
	}
}

// optionalColumns returns whether each optional column of the member table is shown, by heading.
func optionalColumns(groups []inspect.Group, wide bool) map[string]bool {
	var elections, others, leads, epochs, clients, topics, targets bool
	for _, g := range groups {
		election := isElection(g)
		if election {
			elections = true
		} else {
			others = true
		}
		groupTopics := assignedTopics(g)
		for _, m := range g.Members {
			if !election && m.Leader != nil && *m.Leader {
				leads = true
			}
			if m.Epoch != nil && (g.Generation == nil || *m.Epoch != *g.Generation) {
				epochs = true
			}
			if !idContainsClient(m) {
				clients = true
			}
			if !slices.Equal(m.Topics, topicsIn(m.Assigned)) && !slices.Equal(m.Topics, groupTopics) {
				topics = true
			}
			if m.Target != nil && output.Assignment(m.Target) != output.Assignment(m.Assigned) {
				targets = true
			}
		}
	}
	load := reportsLoad(groups)
	return map[string]bool{
		"DEMAND": load, "CAPACITY": load, "UTILIZATION": load,
		"GROUP": len(groups) > 1, "LEADS": leads, "CLIENT": clients || wide, "EPOCH": epochs || wide,
		"TOPICS": topics || wide, "TARGET": targets || wide,
		"COUNTS": elections && wide, "ELECTED": elections, "CANDIDATE": elections, "PRIORITY": elections, "PAYLOAD": elections,
		"LAG": others || wide, "PARTITIONS": others || wide, "ASSIGNED": others || wide,
	}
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

// assignmentLines returns the current and target assignment for each topic, truncating long lists.
func assignmentLines(assigned, target []inspect.TopicPartitions) [][2]string {
	cells := map[string][2]string{}
	for column, all := range [2][]inspect.TopicPartitions{assigned, target} {
		for _, tp := range all {
			line := cells[tp.Topic]
			line[column] = output.Name(tp.Topic) + "[" + truncateList(output.Ranges(tp.Partitions)) + "]"
			cells[tp.Topic] = line
		}
	}
	if len(cells) == 0 {
		return [][2]string{{output.Unknown, output.Unknown}}
	}
	var lines [][2]string
	for _, topic := range slices.Sorted(maps.Keys(cells)) {
		line := cells[topic]
		for column := range line {
			if line[column] == "" {
				line[column] = output.Unknown
			}
		}
		lines = append(lines, line)
	}
	return lines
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
