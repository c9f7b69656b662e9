package autobalance

import (
	"cmp"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// A workload is the load of a whole group, in average members.
type workload struct {
	members int     // that are not draining
	useful  int     // the most members that can each own a partition
	steady  float64 // for new records
	latest  float64 // for new records, at the rate of the last reading alone
	backlog float64 // to catch up in drainTime
	err     float64 // the standard error of the rate, as a fraction of it
	cost    float64 // the seconds for which an average offset occupies a member; 0 if unknown

	limited   bool // a member has reached its capacity; otherwise its highest concurrency stands in for it
	oversized bool // a partition needs more than a member can give it
}

func (p *Policy) workload(g assign.Group) (w workload) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var known [][]partition
	for _, t := range g.Topics {
		known, w.useful = append(known, p.topics[t.Name]), w.useful+int(t.Partitions)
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
	for i, parts := range known {
		factor, err := p.traffic[g.Topics[i].Name].correction(parts)
		for n := range parts {
			part, r := &parts[n], parts[n].report
			rate, cost, most := factor*part.rate.Value(), costs[i][n]/average, 1.0
			if r.cost > 0 && !r.keyed && r.limit != memberbytes.SuspectedLimit {
				most /= s.slotsOf(r)
			}
			steady := min(rate*cost, most)
			w.latest += part.latest * cost
			behind := max(part.lag()-rate*p.usualLag, 0)
			if !part.failing && p.observed-part.movedAt <= p.patience {
				w.backlog += min(behind*cost/drainTime.Seconds(), most-steady)
			}
			w.steady, w.err, rates, demand = w.steady+steady, w.err+err*steady, rates+rate, demand+rate*cost
			w.limited = w.limited || r.limit != memberbytes.NoLimit
			if behind > 0 && (!r.keyed || r.limit == memberbytes.KnownLimit) {
				w.oversized = w.oversized || (part.rate.Value()-2*part.rate.Error())*cost > most
			}
		}
	}
	w.err, w.cost = w.err/cmp.Or(w.steady, 1), cmp.Or(demand/cmp.Or(rates, 1), neutral/average)
	return w
}

// correction returns the factor that makes the rates of parts add up to the topic's, which shows a change
// sooner, and the relative standard error of that rate.
func (t *traffic) correction(parts []partition) (factor, err float64) {
	var sum float64
	for i := range parts {
		if parts[i].endAt != parts[0].endAt { // the total is not updated while a partition is unavailable
			return 1, 0
		}
		sum += parts[i].rate.Value()
	}
	if sum == 0 || t.total.Value() == 0 {
		return 1, 0
	}
	return t.total.Value() / sum, t.total.Error() / t.total.Value()
}
