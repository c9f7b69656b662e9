package autobalance

import (
	"cmp"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// A Move mirrors member.LoadMove.
type Move struct {
	Topic     string
	Partition int32
	From, To  string
	Weight    float64
}

// A Preview explains a decision to an operator.
type Preview struct {
	Busiest string // of the members at risk
	Moves   []Move // the heaviest first
}

// Preview returns what a rebalance would do with the assignor that made the decision.
func (d *Decision) Preview(a assign.Assignor) (Preview, error) {
	p := d.proposal
	plan, err := d.loads.assign(d.loads.apply(p.group, p.owned), limitMoves(a, d.limit))
	if err != nil {
		return Preview{}, err
	}
	var preview Preview
	highest := -1.0
	for _, c := range d.Changes {
		if c.Before > highest && slices.Contains(d.inNeed, c.Member) {
			preview.Busiest = c.Member
			highest = c.Before
		}
	}
	for _, m := range assign.Diff(p.owned, plan.Assignment) {
		preview.Moves = append(preview.Moves, Move{m.Topic, m.Partition, m.From, m.To, p.loads.topics[m.Topic][m.Partition].weight})
	}
	slices.SortStableFunc(preview.Moves, func(a, b Move) int { return cmp.Compare(b.Weight, a.Weight) })
	return preview, nil
}
