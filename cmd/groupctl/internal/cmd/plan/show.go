package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/output"
	"github.com/groupkit/groupkit/cmd/groupctl/internal/planview"
)

// barCells is the width of the longest bar.
const barCells = 20

// maxListedMoves limits the partitions listed in a table.
const maxListedMoves = 40

func planTables(t *output.Table, p *livePlan) {
	if p.choice.note != "" {
		for line := range strings.SplitSeq(p.choice.note, "\n") {
			t.Row(line)
		}
		t.Gap()
	}
	partitions := 0
	for i := range p.current.Topics {
		partitions += int(p.current.Topics[i].Partitions)
	}
	t.Row("GROUP", "TYPE", "STATE", "ASSIGNOR", "GENERATION", "MEMBERS", "TOPICS", "PARTITIONS", "WEIGHT")
	t.Row(output.Name(p.ID), output.OptionalName(p.group.Type), output.OptionalName(p.group.State), output.OptionalName(p.group.Assignor), output.Number(p.group.Generation),
		strconv.Itoa(len(p.current.Members)), strconv.Itoa(len(p.current.Topics)), strconv.Itoa(partitions), p.unit())
	t.Gap()

	header := []string{"PLAN", "COUNT-SPREAD", "TOPIC-SPREAD", "MAX-LOAD", "LEAST-POSSIBLE", "MOVED", "MOVED-WEIGHT", "RACK-LOCAL", "UNMET", "TOOK"}
	if p.settled {
		header = append(header, "ROUNDS")
	}
	t.Row(header...)
	row := func(title string, s assign.Stats, more ...string) {
		t.Row(append([]string{title, strconv.Itoa(s.CountSpread), strconv.Itoa(s.TopicSpread), planview.Number(s.MaxLoad), planview.Number(s.LowerBound),
			strconv.Itoa(s.MovedPartitions), planview.Number(s.MovedWeight), strconv.Itoa(s.RackLocal)}, more...)...)
	}
	now := []string{output.Unknown, output.Unknown}
	if p.settled {
		now = append(now, output.Unknown)
	}
	row("now", assign.Measure(p.current, assign.Plan{Assignment: p.Before}), now...)
	for _, assignor := range p.names() {
		o := p.Results[assignor]
		more := []string{strconv.Itoa(len(o.Unmet)), time.Duration(o.Stats.ElapsedNs).Round(time.Microsecond).String()}
		if p.settled {
			more = append(more, strconv.Itoa(o.Rounds))
		}
		row(assignor, o.Stats.Stats, more...)
	}
	for _, assignor := range p.names() {
		t.Gap()
		p.members(t, assignor)
		p.moves(t, assignor)
	}
}

// names returns the requested assignors without duplicates.
func (p *livePlan) names() []string {
	var names []string
	for _, n := range p.assignors {
		if !slices.Contains(names, n) {
			names = append(names, n)
		}
	}
	return names
}

func (p *livePlan) unit() string {
	return cmp.Or(p.weightUnit, "partitions")
}

// column is a member of the group before or after the simulated change.
type column struct {
	assign.Member
	joins, leaves bool
}

// columns returns the current members, followed by the added members.
func (p *livePlan) columns() []column {
	left := make(map[string]bool)
	for _, m := range p.current.Members {
		left[m.ID] = true
	}
	var all []column
	for _, m := range p.Problem.Group.Members {
		c := column{Member: m, joins: !left[m.ID]}
		delete(left, m.ID)
		all = append(all, c)
	}
	for _, m := range p.current.Members {
		if left[m.ID] {
			all = append(all, column{Member: m, leaves: true})
		}
	}
	slices.SortStableFunc(all, func(l, r column) int {
		if l.joins != r.joins {
			if r.joins {
				return -1
			}
			return 1
		}
		return cmp.Compare(cmp.Or(l.Instance, l.ID), cmp.Or(r.Instance, r.ID))
	})
	return all
}

// note lists a member's status, limits and rack.
func (c column) note() string {
	var notes []string
	switch {
	case c.joins:
		notes = append(notes, "joins")
	case c.leaves:
		notes = append(notes, "leaves")
	}
	if c.Draining {
		notes = append(notes, "draining")
	}
	if c.Capacity != 0 && c.Capacity != 1 {
		notes = append(notes, "capacity "+planview.Number(c.Capacity))
	}
	if c.MaxPartitions != 0 {
		notes = append(notes, fmt.Sprintf("at most %d partitions", c.MaxPartitions))
	}
	if c.MaxWeight != 0 {
		notes = append(notes, "at most "+planview.Number(c.MaxWeight)+" in weight")
	}
	if c.Rack != "" {
		notes = append(notes, "rack "+output.Name(c.Rack))
	}
	return strings.Join(notes, ", ")
}

func totalWeight(weights map[string][]float64, list []assign.TopicPartitions) float64 {
	sum := 0.0
	for _, tp := range list {
		for _, p := range tp.Partitions {
			if w := weights[tp.Topic]; int(p) < len(w) {
				sum += w[p]
			}
		}
	}
	return sum
}

func (p *livePlan) members(t *output.Table, assignor string) {
	after := p.Results[assignor].Assignment
	weights := planview.Weights(p.current)
	columns := p.columns()
	most := 0.0
	for _, c := range columns {
		most = max(most, totalWeight(weights, p.Before[c.ID]), totalWeight(weights, after[c.ID]))
	}
	cells := func(a assign.Assignment, c column) (bar, text string) {
		load := totalWeight(weights, a[c.ID])
		bar = planview.Bar(load, most, barCells)
		text = planview.Number(load)
		if p.weightUnit != "" {
			text += fmt.Sprintf(" in %d", a.Count(c.ID))
		}
		return bar + strings.Repeat("·", barCells-len([]rune(bar))), text
	}
	shown := p.displayNames(t)
	t.Row("MEMBER", "", "BEFORE", "", "AFTER "+strings.ToUpper(assignor), "")
	for _, c := range columns {
		title := shown[c.ID]
		before, had := cells(p.Before, c)
		now, has := cells(after, c)
		if c.joins {
			before, had = "", output.Unknown
		}
		if c.leaves {
			now, has = "", output.Unknown
		}
		t.Row(title, had, before, has, now, c.note())
	}
}

// displayNames maps each member ID to its instance ID or shortened ID.
func (p *livePlan) displayNames(t *output.Table) map[string]string {
	columns := p.columns()
	who := output.Name
	if !t.Wide() {
		ids := make([]string, len(columns))
		for i, c := range columns {
			ids[i] = c.ID
		}
		who = output.ShortIDs(ids)
	}
	shown := map[string]string{"": output.Unknown}
	for _, c := range columns {
		shown[c.ID] = who(c.ID)
		if c.Instance != "" {
			shown[c.ID] = output.Name(c.Instance)
		}
	}
	return shown
}

func (p *livePlan) moves(t *output.Table, assignor string) {
	o := p.Results[assignor]
	moves := assign.Diff(p.Before, o.Assignment)
	names := p.displayNames(t)
	if len(moves) > 0 {
		t.Gap()
		t.Row("PARTITION", "FROM", "TO")
	}
	for i, m := range moves {
		if i == maxListedMoves {
			t.Gap()
			t.Row(fmt.Sprintf("and %d more; -o json shows all", len(moves)-maxListedMoves))
			break
		}
		t.Row(output.PartitionName(m.Topic, m.Partition), names[m.From], names[m.To])
	}
	if len(o.Unmet) == 0 {
		return
	}
	t.Gap()
	t.Row("PARTITION", "UNMET", "BECAUSE")
	for i, u := range o.Unmet {
		if i == maxListedMoves {
			t.Gap()
			t.Row(fmt.Sprintf("and %d more; -o json shows all", len(o.Unmet)-maxListedMoves))
			break
		}
		t.Row(output.PartitionName(u.Topic, u.Partition), string(u.Constraint), output.Printable(u.Reason))
	}
}

// picture draws the current assignment, and one panel for each assignor.
func (p *livePlan) picture() planview.Picture {
	pic := planview.Picture{Title: "Group " + output.Name(p.ID), Unit: p.unit()}
	partitions := 0
	for i := range p.current.Topics {
		partitions += int(p.current.Topics[i].Partitions)
		pic.Topics = append(pic.Topics, p.current.Topics[i].Name)
	}
	pic.Subtitle = fmt.Sprintf("%d partitions of %d topics, weighted by %s", partitions, len(p.current.Topics), p.unit())
	if p.weightUnit == "" {
		pic.Subtitle = fmt.Sprintf("%d partitions of %d topics, equally weighted", partitions, len(p.current.Topics))
	}
	slices.Sort(pic.Topics)
	for _, c := range p.columns() {
		pic.Members = append(pic.Members, planview.Member{
			ID: c.ID, Name: planview.Short(output.Name(cmp.Or(c.Instance, c.ID)), 16), Note: c.note(),
			Capacity: c.EffectiveCapacity(), Joins: c.joins, Leaves: c.leaves,
		})
	}
	note := func(s assign.Stats) string {
		return fmt.Sprintf("highest load %s, least possible %s", planview.Number(s.MaxLoad), planview.Number(s.LowerBound))
	}
	var all [][]assign.Move
	for _, assignor := range p.names() {
		all = append(all, assign.Diff(p.Before, p.Results[assignor].Assignment))
	}
	pic.Before("Before", note(assign.Measure(p.current, assign.Plan{Assignment: p.Before})), p.current, p.Before, all...)
	for i, assignor := range p.names() {
		o := p.Results[assignor]
		title := fmt.Sprintf("After %s: %s", assignor, movesText(all[i], o.Stats.MovedPartitions))
		pic.After(title, note(o.Stats.Stats), p.Problem.Group, o.Assignment, all[i])
	}
	return pic
}

// movesText describes how many partitions move between remaining members, and how many are taken over
// from members that leave.
func movesText(moves []assign.Move, moved int) string {
	owned := 0
	for _, m := range moves {
		if m.From != "" {
			owned++
		}
	}
	count := func(n int, one, many string) string {
		if n == 1 {
			return "1 partition " + one
		}
		return fmt.Sprintf("%d partitions %s", n, many)
	}
	var parts []string
	if moved > 0 {
		parts = append(parts, count(moved, "moves", "move"))
	}
	if owned > moved {
		parts = append(parts, count(owned-moved, "is taken over", "are taken over"))
	}
	if len(parts) == 0 {
		return "nothing moves"
	}
	return strings.Join(parts, ", ")
}
