package autobalance

import (
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// Gains are in typical members.
const (
	minGain   = 0.015
	movePrice = 0.02 // per unit of weight that moves
	// enoughGain is the part of the full plan's gain that a plan with fewer moves has to achieve.
	enoughGain = 0.97
	maxDryRuns = 6
	// overloadWeight is how much more load counts above a member's capacity than below it.
	overloadWeight = 4
	// overloadedGain is the part of an overloaded group's capacity that a plan has to put to use.
	overloadedGain = 0.05
)

// A Proposal is a group in which members are at risk. It is immutable.
type Proposal struct {
	group  assign.Group
	owned  assign.Assignment
	loads  *loads
	atRisk []string // sorted
}

// A Decision is a rebalance that is predicted to help.
type Decision struct {
	Reason  string
	Changes []Change // sorted by member

	proposal *Proposal
	limit    int // on moves; 0 for none
}

// A Change is the utilization of a member before and after a rebalance.
type Change struct {
	Member        string
	Before, After float64
}

// An outcome is the prediction for one plan.
type outcome struct {
	utilization map[string]float64
	gain        float64 // the reduction of load above the goal
	relief      float64 // the same for the members at risk
	moves       int
	moved       float64 // weight

	// The highest utilization, including backlogs, among the members that give or take load. peakBefore
	// is reduced by twice its standard error, so that noise does not pass a partition from member to member.
	peakBefore, peakAfter float64
}

// worthwhile reports whether the gain justifies a rebalance.
func (o outcome) worthwhile(l *loads) bool {
	if l.mean >= 1 && o.gain < overloadedGain*l.total {
		return false
	}
	return o.relief >= minGain && o.gain >= minGain+movePrice*o.moved && o.peakAfter <= o.peakBefore-minGain
}

// Plan runs the assignor without applying the result. It returns nil if a rebalance would not help.
func (p *Proposal) Plan(a assign.Assignor) (*Decision, error) {
	review := assign.NewReview(p.loads.apply(p.group, p.owned))
	plan, err := review.Assign(a)
	if err != nil {
		return nil, err
	}
	best, limit := p.predict(plan.Assignment), 0
	if b, ok := a.(assign.Balanced); ok && b.MaxMoves == 0 && best.relief >= minGain {
		for n, runs := len(p.atRisk), 1; n < best.moves && runs < maxDryRuns; n, runs = 2*n, runs+1 {
			if plan, err = review.Assign(limitMoves(a, n)); err != nil {
				return nil, err
			}
			if o := p.predict(plan.Assignment); o.gain >= enoughGain*best.gain {
				best, limit = o, n
			}
		}
	}
	l := p.loads
	if !best.worthwhile(l) {
		return nil, nil
	}

	d := &Decision{proposal: p, limit: limit}
	for _, id := range p.owned.Members() {
		before, _ := l.utilization(id, p.owned[id])
		d.Changes = append(d.Changes, Change{id, before, best.utilization[id]})
	}
	var before, after float64
	for _, c := range d.Changes {
		if _, atRisk := slices.BinarySearch(p.atRisk, c.Member); atRisk || c.After > c.Before {
			before, after = max(before, c.Before), max(after, c.After)
		}
	}
	d.Reason = fmt.Sprintf("AutoBalance: a member is at %.0f%% of its capacity; moving %d of the partitions leaves %.0f%%", 100*before, best.moves, 100*after)
	return d, nil
}

// limitMoves returns a with a limit on moves, unless that is 0 or a has no such option.
func limitMoves(a assign.Assignor, limit int) assign.Assignor {
	if b, ok := a.(assign.Balanced); ok && limit > 0 {
		b.MaxMoves = limit
		return b
	}
	return a
}

func (p *Proposal) predict(target assign.Assignment) outcome {
	l := p.loads
	goal := min((l.mean+l.risk())/2, 1)
	harm := func(utilization float64) float64 {
		if l.mean < 1 && utilization > 1 {
			return 1 + overloadWeight*(utilization-1)
		}
		return max(utilization, goal)
	}
	o := outcome{utilization: make(map[string]float64, len(l.members))}
	for _, id := range p.owned.Members() {
		before, backlogBefore := l.utilization(id, p.owned[id])
		after, backlogAfter := l.utilization(id, target[id])
		gain := (harm(before+backlogBefore) - harm(after+backlogAfter)) * l.members[id].capacity
		if _, atRisk := slices.BinarySearch(p.atRisk, id); atRisk {
			o.relief += gain
		}
		if after != before {
			o.peakBefore, o.peakAfter = max(o.peakBefore, before+backlogBefore-2*l.members[id].err), max(o.peakAfter, after+backlogAfter)
		}
		o.utilization[id], o.gain = after, o.gain+gain
	}
	for _, move := range assign.Diff(p.owned, target) {
		o.moves, o.moved = o.moves+1, o.moved+l.topics[move.Topic][move.Partition].weight
	}
	return o
}

// utilization returns the load that valid partitions would put on a member: for new records, and to catch up.
func (l *loads) utilization(id string, partitions []assign.TopicPartitions) (steady, catchUp float64) {
	for _, tp := range partitions {
		demands := l.topics[tp.Topic]
		for _, n := range tp.Partitions {
			steady, catchUp = steady+demands[n].weight, catchUp+demands[n].catchUp
		}
	}
	capacity := l.members[id].capacity
	return steady / capacity, catchUp / capacity
}

// appliesTo reports whether g is still the group of the proposal.
func (p *Proposal) appliesTo(g assign.Group, owned assign.Assignment) bool {
	sameMember := func(a, b assign.Member) bool {
		return a.ID == b.ID && a.Draining == b.Draining && a.Capacity == b.Capacity
	}
	sameTopic := func(a, b assign.Topic) bool { return a.Name == b.Name && a.Partitions == b.Partitions }
	return slices.EqualFunc(p.group.Members, g.Members, sameMember) && slices.EqualFunc(p.group.Topics, g.Topics, sameTopic) && p.owned.Equal(owned)
}
