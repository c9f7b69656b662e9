// Package planview renders assignments as text bars and as SVG.
package planview

import (
	"cmp"
	"slices"
	"unicode/utf8"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// A Picture is a group before and after, with the same members in every panel.
type Picture struct {
	Title    string
	Subtitle string
	Unit     string // the unit of the weights, such as "partitions"
	Topics   []string
	Members  []Member
	Panels   []Panel
}

// A Member is a column of every panel.
type Member struct {
	ID       string
	Name     string // the label under the column
	Note     string // a second line, such as "joins" or "rack a"
	Capacity float64
	// Joins means that the member is absent from the first panel, and Leaves from the others.
	Joins, Leaves bool
}

// A Panel is one assignment.
type Panel struct {
	Title   string
	Note    string
	Columns [][]Block // by member
	Share   float64   // the weight of an even share for capacity 1, 0 when there is none
}

// A Block is one partition.
type Block struct {
	Topic     int // in Picture.Topics
	Partition int32
	Weight    float64
	Moves     bool // its owner differs between the first panel and another
}

// Before adds a panel for the current assignment, and marks the partitions that any plan moves.
func (p *Picture) Before(title, note string, g assign.Group, owned assign.Assignment, moves ...[]assign.Move) {
	p.add(title, note, g, owned, moves, func(m assign.Move) string { return m.From })
}

// After adds a panel for a proposed assignment, and marks the partitions that it moves.
func (p *Picture) After(title, note string, g assign.Group, plan assign.Assignment, moves []assign.Move) {
	p.add(title, note, g, plan, [][]assign.Move{moves}, func(m assign.Move) string { return m.To })
}

func (p *Picture) add(title, note string, g assign.Group, a assign.Assignment, moves [][]assign.Move, end func(assign.Move) string) {
	moved := make(map[topicpart.ID]bool)
	for _, list := range moves {
		for _, m := range list {
			if end(m) != "" && m.From != "" {
				moved[topicpart.Of(m.Topic, m.Partition)] = true
			}
		}
	}
	weights := Weights(g)
	panel := Panel{Title: title, Note: note, Columns: make([][]Block, len(p.Members))}
	total, capacity := 0.0, 0.0
	for i := range g.Members {
		if !g.Members[i].Draining {
			capacity += g.Members[i].EffectiveCapacity()
		}
	}
	for i, m := range p.Members {
		for _, tp := range a[m.ID] {
			topic, _ := slices.BinarySearch(p.Topics, tp.Topic)
			for _, n := range tp.Partitions {
				b := Block{topic, n, 0, moved[topicpart.Of(tp.Topic, n)]}
				if list := weights[tp.Topic]; int(n) < len(list) {
					b.Weight = list[n]
				}
				total += b.Weight
				panel.Columns[i] = append(panel.Columns[i], b)
			}
		}
		// Moving partitions go on top, where they are easiest to see.
		slices.SortFunc(panel.Columns[i], func(l, r Block) int {
			if l.Moves != r.Moves {
				if r.Moves {
					return -1
				}
				return 1
			}
			return cmp.Or(cmp.Compare(l.Topic, r.Topic), cmp.Compare(l.Partition, r.Partition))
		})
	}
	if capacity > 0 {
		panel.Share = total / capacity
	}
	p.Panels = append(p.Panels, panel)
}

// mostWeight caps a weight, so that sums stay finite.
const mostWeight = 1e290

// Weights returns the partition weights that assignors use. If all are zero, each partition has
// weight 1.
func Weights(g assign.Group) map[string][]float64 {
	weights := make(map[string][]float64, len(g.Topics))
	any := false
	for i := range g.Topics {
		list := g.Topics[i].EffectiveWeights()
		for p, w := range list {
			list[p] = min(w, mostWeight)
		}
		weights[g.Topics[i].Name] = list
		any = any || slices.ContainsFunc(list, func(w float64) bool { return w > 0 })
	}
	if !any {
		for _, list := range weights {
			for p := range list {
				list[p] = 1
			}
		}
	}
	return weights
}

// Short removes the middle of a name that is longer than most characters, because member ids differ
// at the end.
func Short(name string, most int) string {
	if utf8.RuneCountInString(name) <= most {
		return name
	}
	runes := []rune(name)
	tail := most / 2
	return string(runes[:most-1-tail]) + "…" + string(runes[len(runes)-tail:])
}
