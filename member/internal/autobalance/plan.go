package autobalance

import (
	"fmt"
	"math"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// A rebalance pauses partitions and cools their caches, so the leader first predicts its outcome. Load harms
// only a busy member, and a plan's gain is the harmful load that it removes:
//
//	gain = Σ over members of (harm before − harm after) × capacity
//
// A gain thus has the unit of a weight. Moving a weight of 0.1 from a busy member to a quiet one gains 0.1.

const (
	// minGain is the smallest gain, or drop in utilization, that is worth a rebalance.
	minGain = 0.015
	// minPrice is the price of moving one unit of weight, even if it has no cold start.
	minPrice = 0.02
	// peakCertainty is the standard errors by which a plan must lower the highest utilization.
	peakCertainty = 2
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
	// is reduced by peakCertainty standard errors, so that noise does not pass a partition from member to member.
	peakBefore, peakAfter float64

	// The highest values among the same members, in seconds.
	catchUpBefore, catchUpAfter float64
	avoided, caused             float64 // backlog: without the plan, and by its cold starts
}

// movePrice returns the gain that moving one unit of weight has to bring. A cold start costs cold.Price()
// seconds of work once, whereas a gain lasts for planTime, so the two break even at their ratio.
func (l *loads) movePrice() float64 { return minPrice + l.cold.Price()/planTime }

// harm rates a member's utilization. It is flat up to a goal halfway between the mean and the level of risk,
// so that evening out quiet members gains nothing. It is steeper above 1, where lag grows without bound, unless
// the whole group is overloaded and lag grows under any plan.
func (l *loads) harm(utilization float64) float64 {
	if l.mean < 1 && utilization > 1 {
		return 1 + overloadWeight*(utilization-1)
	}
	goal := min((l.mean+l.risk())/2, 1)
	return max(utilization, goal)
}

// netGain returns the gain minus the price of the moves.
func (o outcome) netGain(l *loads) float64 { return o.gain - l.movePrice()*o.moved }

// isBetterThan reports whether o gains clearly more than other, or about as much with fewer moves.
func (o outcome) isBetterThan(other outcome, l *loads) bool {
	gainsEnough := o.netGain(l) >= enoughGain*other.netGain(l)
	gainsMore := enoughGain*o.netGain(l) > other.netGain(l)
	return gainsEnough && (o.moves < other.moves || gainsMore)
}

// relieves reports whether the gain justifies a rebalance.
func (o outcome) relieves(l *loads) bool {
	// In an overloaded group the goal is 1, so the gain is the idle capacity that the plan puts to use.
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
		// The first moves gain the most. Try one move per member in need, then two, four and so on.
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
			if helps(o, l) && (o.isBetterThan(best, l) || !helps(best, l)) {
				best = o
				limit = n
			}
		}
	}
	if !helps(best, l) {
		return nil, nil
	}
	return p.newDecision(l, inNeed, best, limit), nil
}

// newDecision describes the chosen plan. Its reason covers only the members that need relief or take load.
func (p *Proposal) newDecision(l *loads, inNeed []string, best outcome, limit int) *Decision {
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
	return d
}

// limitMoves returns a with a limit on moves, unless that is 0 or a has no such option.
func limitMoves(a assign.Assignor, limit int) assign.Assignor {
	if b, ok := a.(assign.Balanced); ok && limit > 0 {
		b.MaxMoves = limit
		return b
	}
	return a
}

// predict compares each member's load under target with its current load.
func (p *Proposal) predict(l *loads, inNeed []string, target assign.Assignment) outcome {
	owners := p.owned.Owners()
	o := outcome{utilization: make(map[string]float64, len(l.members))}
	for _, id := range p.owned.Members() {
		before := l.share(id, p.owned[id], owners)
		after := l.share(id, target[id], owners)
		gain := (l.harm(before.utilization()) - l.harm(after.utilization())) * l.members[id].capacity
		if _, atRisk := slices.BinarySearch(inNeed, id); atRisk {
			o.relief += gain
		}
		if after != before {
			o.peakBefore = max(o.peakBefore, before.utilization()-peakCertainty*before.stdErr)
			o.peakAfter = max(o.peakAfter, after.utilization())
			o.catchUpBefore = max(o.catchUpBefore, before.clearing)
			o.catchUpAfter = max(o.catchUpAfter, after.clearing)
			o.avoided = max(o.avoided, before.avoidableBacklog())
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
	steady  float64 // for new records
	stdErr  float64 // of steady
	catchUp float64 // for backlogs
	moved   float64 // the part of steady that is taken from other members

	// Seconds.
	backlog  float64
	overflow float64 // the backlog that cold starts add
	clearing float64 // until there is no backlog
}

func (s share) utilization() float64 { return s.steady + s.catchUp }

// avoidableBacklog returns the seconds of backlog that a plan can spare the member. Another member can take half
// of the present backlog, and an overload would add steady − 1 seconds in each second of planTime.
func (s share) avoidableBacklog() float64 { return s.backlog/2 + max(s.steady-1, 0)*planTime }

// clearingTime returns the seconds until a backlog is gone. Only capacity that new records leave spare reduces it.
func clearingTime(backlog, spare float64) float64 {
	const minSpare = 0.01 // keeps the time finite
	return backlog / max(spare, minSpare)
}

// share returns the load of the partitions on the member id. owners has their current owners.
func (l *loads) share(id string, partitions []assign.TopicPartitions, owners map[string]map[int32]string) (s share) {
	capacity := l.members[id].capacity
	var variance float64 // of the total weight
	var cold float64     // the part of steady that runs on cold caches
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
			variance += d.variance
			// A partition that can use only one slot may take longer than the member as a whole.
			s.clearing = max(s.clearing, clearingTime(d.backlog, d.most-d.weight))
			if moves {
				s.moved += d.weight / capacity
			}
			if moves || d.cold {
				cold += d.weight / capacity
			}
		}
	}
	s.stdErr = math.Sqrt(variance) / capacity
	s.clearing = max(s.clearing, clearingTime(s.backlog, 1-s.steady))
	if s.moved > 0 {
		// While caches are cold, the headroom below the level of risk absorbs extra work. The rest queues up.
		extraWork := cold * l.cold.Price()
		headroom := max(l.risk()-s.steady, 0)
		s.overflow = max(extraWork-headroom*l.cold.Seconds, 0)
	}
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
