package autobalance

import (
	"cmp"
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A workload is the load of a whole group, in average members.
type workload struct {
	members    int // that are not draining
	partitions int
	useful     int     // the most members that add capacity
	steady     float64 // for new records
	latest     float64 // for new records, at the rate of the last reading alone
	backlog    float64 // to catch up in drainTime
	relErr     float64 // the standard error of the rate, as a fraction of it
	cost       float64 // the seconds for which an average offset occupies a member; 0 if unknown

	large []float64 // the steady load of the partitions that may not fit on a member, in descending order

	limited    bool // a member has reached its capacity; otherwise its highest concurrency stands in for it
	proven     bool // that capacity is more than a suspicion
	bounded    bool // the members have a configured limit, which they may not have reached
	waiting    bool // records wait for a saturated member
	oversized  bool // a partition needs more than a member can give it
	incomplete bool // some of the work is deferred, and not measured
}

// rate returns the offsets per second.
func (w workload) rate() float64 { return w.steady / w.cost }

// membersToFit returns how many members the large partitions need, if members that own several stay within
// a utilization. It packs by first fit.
func (w workload) membersToFit(utilization float64) int {
	var members []float64
	for _, load := range w.large {
		i := slices.IndexFunc(members, func(used float64) bool { return used+load <= utilization })
		if i < 0 {
			members = append(members, load)
		} else {
			members[i] += load
		}
	}
	return len(members)
}

// workload returns the load of g, whose members have the given Config.Concurrency.
func (p *Policy) workload(g assign.Group, concurrency int) (w workload) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var known [][]partition
	for _, t := range g.Topics {
		known = append(known, p.topics[t.Name])
		w.partitions += int(t.Partitions)
	}
	declared := declaredCapacities(g.Members)
	s := newSpeeds(known, declared)
	var average float64
	for i := range g.Members {
		if m := &g.Members[i]; !m.Draining {
			w.members++
			average += (s.capacity(m.ID, declared[m.ID]) - average) / float64(w.members)
		}
	}
	costs, neutral := s.costs(known)
	if w.members == 0 || neutral == 0 {
		return w
	}

	var rates, demand float64
	var stdErr float64 // of w.steady; a topic's partitions share one error, so errors add up, and not variances
	active := 0
	atOnce := max(concurrency, 1) // the partitions that a member serves at full speed
	w.bounded = concurrency > 0
	for i, parts := range known {
		relErr := p.traffic[g.Topics[i].Name].relativeError()
		for n := range parts {
			part := &parts[n]
			r := parts[n].report
			if part.context.Source == memberbytes.Unmeasured {
				w.incomplete = true
				continue
			}
			rate := part.rate.Value()
			cost := costs[i][n] / average // from typical to average members
			most := s.mostServed(r, 1)
			steady := min(rate*cost, most)
			w.latest += part.latest * cost
			behind := p.backlog(part)
			if !part.failing && !p.isStuck(part) {
				w.backlog += min(behind*cost/drainTime.Seconds(), most-steady)
			}
			w.steady += steady
			stdErr += relErr * steady
			rates += rate
			demand += rate * cost
			w.limited = w.limited || r.limit != memberbytes.NoLimit
			w.proven = w.proven || r.limit == memberbytes.KnownLimit
			w.waiting = w.waiting || (behind > 0 && p.waits(part))
			isSink := part.context.Source == memberbytes.SinkWrites
			w.bounded = w.bounded || isSink
			hasLowerLimit := r.limit == memberbytes.KnownLimit && r.slots < float64(concurrency)
			if r.keyed || isSink || hasLowerLimit {
				atOnce = 1
			}
			if rate > 0 || behind > 0 {
				active++
			}
			if steady > highUtilization-targetUtilization { // a smaller one fits on any member below the target
				w.large = append(w.large, steady)
			}
			if behind > 0 && (!r.keyed || r.limit == memberbytes.KnownLimit) {
				w.oversized = w.oversized || rate*cost > most
			}
		}
	}
	slices.Sort(w.large)
	slices.Reverse(w.large)
	atOnce = min(atOnce, max(active, 1)) // a huge limit would overflow
	// With ⌈active / atOnce⌉ members, every partition already runs at full speed.
	w.useful = (active + atOnce - 1) / atOnce
	w.relErr = stdErr / cmp.Or(w.steady, 1)
	// The mean cost is weighted by rate, unless there is no traffic.
	w.cost = cmp.Or(demand/cmp.Or(rates, 1), neutral/average)
	return w
}
