package autobalance

import (
	"fmt"
	"math"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// Gains are in typical members.
const (
	minGain  = 0.015
	minPrice = 0.02 // per unit of weight that moves
	// planTime is the seconds for which a plan is expected to fit the load.
	planTime = 1200
	// maxTolerance bounds the imbalance that a change of members leaves.
	maxTolerance = 0.3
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
	behind []string // with a large backlog; sorted
}

// A Decision is a rebalance that is predicted to help.
type Decision struct {
	Reason  string
	Changes []Change // sorted by member

	proposal *Proposal
	loads    *loads
	inNeed   []string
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
	relief      float64 // the same for the members in need
	moves       int
	moved       float64 // weight

	// The highest utilization, including backlogs, among the members that give or take load. peakBefore
	// is reduced by twice its standard error, so that noise does not pass a partition from member to member.
	peakBefore, peakAfter float64

	// The highest values among the same members, in seconds.
	catchUpBefore, catchUpAfter float64
	avoided, caused             float64 // backlog: without the plan, and by its cold starts
}

// movePrice returns the gain that moving one unit of weight has to bring.
func (l *loads) movePrice() float64 { return minPrice + l.cold.Price()/planTime }

// relieves reports whether the gain justifies a rebalance.
func (o outcome) relieves(l *loads) bool {
	if l.mean >= 1 && o.gain < overloadedGain*l.total {
		return false
	}
	worthTheMoves := o.gain >= minGain+l.movePrice()*o.moved
	lowersPeak := o.peakAfter <= o.peakBefore-minGain
	return o.relief >= minGain && worthTheMoves && lowersPeak && o.caused <= o.avoided
}

// catchesUp reports whether backlogs would be cleared in half the time.
func (o outcome) catchesUp(*loads) bool {
	return o.relief >= minGain && o.catchUpAfter < o.catchUpBefore/2 && o.caused <= o.avoided
}

// Plan runs the assignor without applying the result. It returns nil if a rebalance would not help.
func (p *Proposal) Plan(a assign.Assignor) (d *Decision, err error) {
	if len(p.atRisk) > 0 {
		d, err = p.plan(a, p.loads, p.atRisk, outcome.relieves)
	}
	if d == nil && err == nil && len(p.behind) > 0 && p.loads.mean < 1 {
		d, err = p.plan(a, p.loads.sharingBacklogs(), p.behind, outcome.catchesUp)
		if d != nil {
			d.Reason += ", and shares out a backlog"
		}
	}
	return d, err
}

// plan returns the decision that helps the members in need with the fewest moves, or nil.
func (p *Proposal) plan(a assign.Assignor, l *loads, inNeed []string, helps func(outcome, *loads) bool) (*Decision, error) {
	g := l.apply(p.group, p.owned)
	plan, err := l.assign(g, a)
	if err != nil {
		return nil, err
	}
	best := p.predict(l, inNeed, plan.Assignment)
	limit := 0
	if b, ok := a.(assign.Balanced); ok && b.MaxMoves == 0 && best.relief >= minGain {
		net := func(o outcome) float64 { return o.gain - l.movePrice()*o.moved }
		allMoves := best.moves
		for run := range maxDryRuns - 1 {
			n := len(inNeed) << run
			if n >= allMoves {
				break
			}
			if plan, err = l.assign(g, limitMoves(a, n)); err != nil {
				return nil, err
			}
			o := p.predict(l, inNeed, plan.Assignment)
			gainsEnough := net(o) >= enoughGain*net(best)
			gainsMore := enoughGain*net(o) > net(best)
			isBetter := gainsEnough && (o.moves < best.moves || gainsMore)
			if helps(o, l) && (isBetter || !helps(best, l)) {
				best = o
				limit = n
			}
		}
	}
	if !helps(best, l) {
		return nil, nil
	}

	d := &Decision{proposal: p, loads: l, inNeed: inNeed, limit: limit}
	for _, id := range p.owned.Members() {
		d.Changes = append(d.Changes, Change{id, l.share(id, p.owned[id], nil).steady, best.utilization[id]})
	}
	var before, after float64
	for _, c := range d.Changes {
		if _, atRisk := slices.BinarySearch(inNeed, c.Member); atRisk || c.After > c.Before {
			before = max(before, c.Before)
			after = max(after, c.After)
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

func (p *Proposal) predict(l *loads, inNeed []string, target assign.Assignment) outcome {
	owners := p.owned.Owners()
	goal := min((l.mean+l.risk())/2, 1)
	harm := func(utilization float64) float64 {
		if l.mean < 1 && utilization > 1 {
			return 1 + overloadWeight*(utilization-1)
		}
		return max(utilization, goal)
	}
	o := outcome{utilization: make(map[string]float64, len(l.members))}
	for _, id := range p.owned.Members() {
		before := l.share(id, p.owned[id], owners)
		after := l.share(id, target[id], owners)
		gain := (harm(before.steady+before.catchUp) - harm(after.steady+after.catchUp)) * l.members[id].capacity
		if _, atRisk := slices.BinarySearch(inNeed, id); atRisk {
			o.relief += gain
		}
		if after != before {
			o.peakBefore = max(o.peakBefore, before.steady+before.catchUp-2*before.err)
			o.peakAfter = max(o.peakAfter, after.steady+after.catchUp)
			o.catchUpBefore = max(o.catchUpBefore, before.clearing)
			o.catchUpAfter = max(o.catchUpAfter, after.clearing)
			o.avoided = max(o.avoided, before.backlog/2+max(before.steady-1, 0)*planTime)
			o.caused = max(o.caused, after.overflow)
		}
		o.utilization[id] = after.steady
		o.gain += gain
	}
	for _, move := range assign.Diff(p.owned, target) {
		o.moves++
		o.moved += l.topics[move.Topic][move.Partition].weight
	}
	return o
}

// A share is the load that some partitions would put on a member, as fractions of its capacity.
type share struct {
	steady, err float64 // for new records
	catchUp     float64
	moved       float64 // the part of steady that is taken from other members

	// Seconds.
	backlog  float64
	overflow float64 // the backlog that cold starts add
	clearing float64 // until there is no backlog
}

func (l *loads) share(id string, partitions []assign.TopicPartitions, owners map[string]map[int32]string) (s share) {
	const minSpare = 0.01 // keeps times finite
	capacity := l.members[id].capacity
	var cold float64
	for _, tp := range partitions {
		demands := l.topics[tp.Topic]
		for _, n := range tp.Partitions {
			if int(n) >= len(demands) {
				continue
			}
			d := demands[n]
			moves := owners[tp.Topic][n] != id
			s.steady += d.weight / capacity
			s.catchUp += d.catchUp / capacity
			s.backlog += d.backlog / capacity
			s.err += d.variance
			s.clearing = max(s.clearing, d.backlog/max(d.most-d.weight, minSpare))
			if moves {
				s.moved += d.weight / capacity
			}
			if moves || d.cold {
				cold += d.weight / capacity
			}
		}
	}
	s.err = math.Sqrt(s.err) / capacity
	extra := cold * l.cold.Price()
	if s.moved > 0 {
		s.overflow = max(extra-max(l.risk()-s.steady, 0)*l.cold.Seconds, 0)
	}
	s.clearing = max(s.clearing, s.backlog/max(1-s.steady, minSpare))
	return s
}

// appliesTo reports whether g is still the group of the proposal.
func (p *Proposal) appliesTo(g assign.Group, owned assign.Assignment) bool {
	sameMember := func(a, b assign.Member) bool {
		return a.ID == b.ID && a.Draining == b.Draining && a.Capacity == b.Capacity
	}
	sameTopic := func(a, b assign.Topic) bool { return a.Name == b.Name && a.Partitions == b.Partitions }
	return slices.EqualFunc(p.group.Members, g.Members, sameMember) && slices.EqualFunc(p.group.Topics, g.Topics, sameTopic) && p.owned.Equal(owned)
}
