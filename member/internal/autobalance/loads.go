package autobalance

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// measure evaluates the model in the package documentation: it turns rates and costs into a demand for each
// partition, and sums the demands of each member. apply then derives the assignor's input, in which a
// partition weighs
//
//	measured weight + room to catch up on its backlog + padding

const (
	// minPlanned is the mean utilization up to which all weights are padded equally. A quiet group is
	// then balanced mostly by count, and its noise moves nothing.
	minPlanned = 0.5
	minPadding = 0.01 // of the total weight, so that idle partitions are spread too
	// maxRefusals bounds the size of the assignor's input.
	maxRefusals = 1 << 18

	// A plan leaves room to clear each backlog in catchUpTime seconds. The room is at most maxCatchUp of
	// the partition's weight, so that the plan still fits when the backlog is gone.
	catchUpTime = 180
	maxCatchUp  = 0.1

	// excessCertainty is the standard errors by which a weight is lowered before it counts as too much for a member.
	excessCertainty = 2
	// noiseMargin is how many times their variance the weights of a topic must scatter to count as unequal.
	noiseMargin = 2
	// A member's costs drift if its load at the current and at the settled costs differs by more than both of
	// these fractions, plus the measurement error.
	driftOfLoad     = 0.12
	driftOfCapacity = 0.05
)

// unknownCold is assumed until a move has been measured.
var unknownCold = memberbytes.Cold{Seconds: 120, Factor: 3}

// loads is a snapshot of the estimates for one group. It is immutable.
type loads struct {
	topics  map[string][]demand
	members map[string]*memberLoad
	mean    float64          // the group's utilization
	total   float64          // its capacity
	bursty  float64          // the fraction of the load that is planned for by long-term averages
	cold    memberbytes.Cold // of a typical move
	watched bool             // for long enough to tell bursts from skew
	limited bool             // a member has shown a limit on its concurrency
}

// A demand is the load of a partition, in typical members.
type demand struct {
	weight, variance float64
	catchUp          float64 // further weight, for its backlog
	backlog          float64 // seconds of work that wait for a slot
	most             float64 // the weight that one member can serve
	cold             bool
	excess           float64 // how many times the partition needs what a member can give it, at least
}

// A pastSpeed is the last measured capacity of a member, for when it owns nothing.
type pastSpeed struct{ capacity, at float64 }

type memberLoad struct {
	capacity, declared float64
	limit              memberbytes.Limit
	reports            bool

	utilization float64
	stdErr      float64 // of utilization
	latest      float64 // the utilization by the rates of the last reading alone
	backlog     float64 // seconds of work
	waiting     float64 // the part of the backlog that more capacity would clear
	drifts      bool    // its costs are changing
	unhealthy   bool    // most of its partitions fail or are stuck
}

// measure returns the loads of g, whose members own the given partitions.
func (p *Policy) measure(g assign.Group, owned assign.Assignment) *loads {
	declared := declaredCapacities(g.Members)
	var known [][]partition
	for _, t := range g.Topics {
		known = append(known, p.topics[t.Name])
	}
	s := newSpeeds(known, declared)

	l := &loads{topics: make(map[string][]demand, len(g.Topics)), members: make(map[string]*memberLoad, len(g.Members))}
	largest := p.measureMembers(l, g, owned, s, declared)

	costs, neutral := s.costs(known)
	l.cold = typicalCold(known)
	var burstyUtilization float64
	for i, t := range g.Topics {
		l.watched = l.watched || p.traffic[t.Name].watched()
		demands := make([]demand, max(t.Partitions, 0))
		rates, variances, persistence := p.traffic[t.Name].forecast(known[i])
		for n := range min(len(demands), len(known[i])) {
			part := &known[i][n]
			cost := costs[i][n]
			rate := rates[n]
			d := newDemand(part.report, rate, variances[n], cost, s.mostServed(part.report, largest))
			// Lag × cost is seconds of work. The backlog of a burst gets no room, because the average rate covers it.
			unusualLag := max(part.lag()-rate*p.usualLag, 0)
			d.catchUp = persistence * min(unusualLag*cost/catchUpTime, maxCatchUp*d.weight)
			d.cold = part.cold
			if p.waits(part) {
				d.backlog = p.backlog(part) * cost
			}
			demands[n] = d
		}
		fillUnknown(demands, known[i])
		for _, d := range demands {
			l.mean += d.weight / l.total
			burstyUtilization += (1 - persistence) * d.weight / l.total
		}
		l.topics[t.Name] = demands
	}
	if neutral == 0 {
		return l
	}
	l.bursty = burstyUtilization / cmp.Or(l.mean, 1)
	byName := make(map[string][]float64, len(g.Topics))
	for i, t := range g.Topics {
		byName[t.Name] = costs[i]
	}
	for _, member := range g.Members {
		id := member.ID
		m := l.members[member.ID]
		p.raiseWeightsForLag(l, m, owned[id], byName)
		p.sum(m, id, owned[id], l.topics, byName)
	}
	return l
}

// mostServed returns the weight that the largest member can serve of one partition. A partition cannot be
// split, so it uses no more than one member or one slot.
func (s *speeds) mostServed(r report, largest float64) float64 {
	usesOneSlot := r.cost > 0 && !r.keyed && r.limit != memberbytes.SuspectedLimit
	if usesOneSlot {
		return largest / s.slotsOf(r)
	}
	return largest
}

// newDemand returns the demand of a partition without its backlog. The weight is capped at most.
func newDemand(r report, rate, rateVariance, cost, most float64) demand {
	d := demand{weight: rate * cost, most: most}
	// For independent errors, Var(rate × cost) ≈ cost² Var(rate) + rate² Var(cost), and Var(cost) = (cost × relErr)².
	d.variance = rateVariance*square(cost) + square(d.weight*r.relErr)
	isBounded := !r.keyed || r.limit == memberbytes.KnownLimit
	if r.cost > 0 && isBounded {
		least := d.weight - excessCertainty*math.Sqrt(d.variance)
		d.excess = least / most
		if !r.keyed && r.limit == memberbytes.NoLimit { // then a slow owner keeps it
			leastRate := least / cost
			d.excess = leastRate * r.cost // at that owner's speed
		}
	}
	if d.weight > most {
		d.variance *= square(most / d.weight) // keeps the relative error
		d.weight = most
	}
	return d
}

// measureMembers adds the members and their capacities to l, and returns the largest capacity.
func (p *Policy) measureMembers(l *loads, g assign.Group, owned assign.Assignment, s *speeds, declared map[string]float64) float64 {
	largest := 0.0
	speeds := make(map[string]pastSpeed, len(g.Members))
	for i := range g.Members {
		id := g.Members[i].ID
		m := &memberLoad{capacity: s.capacity(id, declared[id]), declared: declared[id]}
		if w := s.writers[id]; w != nil {
			m.limit = w.newest.limit
			m.reports = true
			l.limited = l.limited || m.limit != memberbytes.NoLimit
		}
		if past, ok := p.speeds[id]; ok && owned.Count(id) == 0 && p.observed < past.at+linkLifetime {
			m.capacity = min(m.capacity, past.capacity)
			speeds[id] = pastSpeed{m.capacity, past.at}
		} else if m.reports && owned.Count(id) > 0 {
			speeds[id] = pastSpeed{m.capacity, p.observed}
		}
		l.members[id] = m
		if !g.Members[i].Draining {
			l.total += m.capacity
			largest = max(largest, m.capacity)
		}
	}
	l.total = cmp.Or(l.total, 1)
	p.speeds = speeds
	return cmp.Or(largest, 1)
}

// typicalCold returns the cold start with the median price.
func typicalCold(topics [][]partition) memberbytes.Cold {
	var all []memberbytes.Cold
	for _, parts := range topics {
		for i := range parts {
			if cold := parts[i].context.Cold; cold.Factor >= 1 {
				all = append(all, cold)
			}
		}
	}
	if len(all) == 0 {
		return unknownCold
	}
	slices.SortFunc(all, func(a, b memberbytes.Cold) int { return cmp.Compare(a.Price(), b.Price()) })
	return all[len(all)/2]
}

// costs returns the seconds for which one offset of each partition occupies a typical member. Partitions
// without a report have the mean of their topic, or else neutral, the mean of all. Deferred work has no cost.
func (s *speeds) costs(topics [][]partition) (costs [][]float64, neutral float64) {
	costs = make([][]float64, len(topics))
	means := make([]float64, len(topics))
	all := 0.0
	for i, parts := range topics {
		costs[i] = make([]float64, len(parts))
		reported := 0.0
		for n := range parts {
			if r := parts[n].report; r.cost > 0 {
				// A second of the writer is worth as many seconds of a typical member as its capacity.
				costs[i][n] = s.share(r) * s.capacity(r.writer, 1)
				reported++
				all++
				means[i] += (costs[i][n] - means[i]) / reported
				neutral += (costs[i][n] - neutral) / all
			}
		}
	}
	for i := range costs {
		for n := range costs[i] {
			if topics[i][n].context.Source != memberbytes.Unmeasured {
				costs[i][n] = cmp.Or(costs[i][n], means[i], neutral)
			}
		}
	}
	return costs, neutral
}

// fillUnknown gives partitions without a rate the mean weight of the others. That is a guess, so its
// standard error is as large as the weight.
func fillUnknown(demands []demand, parts []partition) {
	isKnown := func(n int) bool { return n < len(parts) && parts[n].rate.Known() }
	var mean, count float64
	for n, d := range demands {
		if isKnown(n) {
			count++
			mean += (d.weight - mean) / count
		}
	}
	for n := range demands {
		if !isKnown(n) {
			demands[n] = demand{weight: mean, variance: square(mean), most: math.Inf(1)}
		}
	}
}

// sum computes the load of a member from that of its partitions.
func (p *Policy) sum(m *memberLoad, id string, owned []assign.TopicPartitions, demands map[string][]demand, costs map[string][]float64) {
	var variance float64
	var current, settled float64 // the weight that the member has measured itself, at its latest and its average costs
	var noise float64            // the variance of current
	var active, troubled int
	for _, tp := range owned {
		parts := p.topics[tp.Topic]
		demands := demands[tp.Topic]
		costs := costs[tp.Topic]
		for _, n := range tp.Partitions {
			if n < 0 || int(n) >= min(len(parts), len(demands)) {
				continue
			}
			part := &parts[n]
			d := demands[n]
			cost := costs[n] / m.capacity
			m.utilization += d.weight / m.capacity
			variance += d.variance
			m.latest += part.latest * cost
			m.backlog += part.lag() * cost
			m.waiting += d.backlog / m.capacity

			switch {
			case part.delayed: // a retry topic collects the records that fail on any member
			case p.isStuck(part) || part.failing:
				active++
				troubled++
			case part.rate.Value()*p.commitWindow >= 1: // a commit is expected
				active++
			}
			if r := part.report; r.writer == id {
				current += d.weight
				// A weight is proportional to its cost, so scale it by settled / (cost / slots).
				settled += d.weight * part.settled * r.slots / r.cost
				noise += square(d.weight * r.relErr)
			}
		}
	}
	m.stdErr = math.Sqrt(variance) / m.capacity
	tolerance := max(driftOfLoad*min(current, settled), driftOfCapacity*m.capacity) + math.Sqrt(noise)
	m.drifts = m.limit != memberbytes.NoLimit && math.Abs(current-settled) > tolerance
	m.unhealthy = isMajority(troubled, active)
}

func isMajority(part, all int) bool { return 2*part > all }

// sharingBacklogs returns a copy of l whose weights leave room to clear all backlogs at the same time.
// The group needs backlog / spare seconds for that at best, and each partition gets the room to finish just then.
func (l *loads) sharingBacklogs() *loads {
	var backlog float64
	for _, name := range slices.Sorted(maps.Keys(l.topics)) {
		for _, d := range l.topics[name] {
			backlog += d.backlog
		}
	}
	spare := l.total * (1 - l.mean)
	seconds := max(backlog/spare, catchUpTime)
	shared := *l
	shared.topics = make(map[string][]demand, len(l.topics))
	for name, demands := range l.topics {
		demands = slices.Clone(demands)
		for n, d := range demands {
			demands[n].catchUp = min(d.backlog/seconds, d.most-d.weight)
		}
		shared.topics[name] = demands
	}
	return &shared
}

// apply returns a copy of g with weights and capacities.
func (l *loads) apply(g assign.Group, owned assign.Assignment) assign.Group {
	g.Members = slices.Clone(g.Members)
	g.Topics = slices.Clone(g.Topics)
	partitions := 0
	for _, t := range g.Topics {
		partitions += int(t.Partitions)
	}
	// Utilization × capacity is a weight, of which each partition gets an equal part.
	addedUtilization := max(minPlanned-l.mean, minPadding*l.mean)
	padding := addedUtilization * l.total / float64(max(partitions, 1))
	for i := range g.Topics {
		t := &g.Topics[i]
		t.Weights = weights(l.topics[t.Name], padding)
	}

	var unhealthy []int
	for i := range g.Members {
		m := &g.Members[i]
		if load := l.members[m.ID]; load != nil {
			m.Capacity = load.capacity
			if load.unhealthy {
				unhealthy = append(unhealthy, i)
			}
			if m.MaxWeight > 0 { // padding is not load, so allow for that of the member's share of the partitions
				m.MaxWeight += padding * math.Ceil(float64(partitions)*load.capacity/l.total)
			}
		}
	}
	if len(unhealthy) == 0 || isMajority(len(unhealthy), len(g.Members)) { // if most fail, the cause is not in the members
		return g
	}
	return spareUnhealthy(g, owned, unhealthy, partitions)
}

// spareUnhealthy returns g with constraints that keep the members at the given indexes from gaining partitions.
func spareUnhealthy(g assign.Group, owned assign.Assignment, unhealthy []int, partitions int) assign.Group {
	spared := g
	spared.Members = slices.Clone(g.Members)
	for _, i := range unhealthy {
		m := &spared.Members[i]
		if len(unhealthy)*partitions <= maxRefusals {
			m.Refused = append(slices.Clip(m.Refused), others(g.Topics, owned[m.ID])...)
		} else if count := int32(owned.Count(m.ID)); m.MaxPartitions == 0 || count < m.MaxPartitions {
			m.MaxPartitions = count
		}
	}
	if hasCaps(g) && exceedsCaps(spared) { // assignors rank refusals above caps
		return g
	}
	return spared
}

// exceedsCaps reports whether a balanced assignment of g exceeds the cap of a member.
func exceedsCaps(g assign.Group) bool {
	plan, _ := assign.NewReview(g).Assign(assign.Balanced{}) // the real assignment reports an invalid group
	return slices.ContainsFunc(plan.Unmet, func(u assign.Unmet) bool {
		return u.Constraint == assign.ConstraintMaxPartitions || u.Constraint == assign.ConstraintMaxWeight
	})
}

// weights returns the weights of a topic. They are equal if the measurement error explains their differences:
// if the true weights are equal, the squared deviations from the mean add up to about the sum of the variances.
func weights(demands []demand, padding float64) []float64 {
	var mean, scatter, noise float64
	for _, d := range demands {
		mean += d.weight / float64(len(demands))
	}
	for _, d := range demands {
		scatter += square(d.weight - mean)
		noise += noiseMargin * d.variance
	}
	list := make([]float64, len(demands))
	for n, d := range demands {
		list[n] = d.weight + padding
		if scatter <= noise {
			list[n] = mean + padding
		}
		list[n] += d.catchUp
	}
	return list
}

// others returns the partitions that are not in owned.
func others(topics []assign.Topic, owned []assign.TopicPartitions) (list []assign.TopicPartitions) {
	for _, t := range topics {
		var kept []int32
		if i := slices.IndexFunc(owned, func(tp assign.TopicPartitions) bool { return tp.Topic == t.Name }); i >= 0 {
			kept = owned[i].Partitions
		}
		tp := assign.TopicPartitions{Topic: t.Name}
		for n := range t.Partitions {
			if _, found := slices.BinarySearch(kept, n); !found {
				tp.Partitions = append(tp.Partitions, n)
			}
		}
		if len(tp.Partitions) > 0 {
			list = append(list, tp)
		}
	}
	return list
}
