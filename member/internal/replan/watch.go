package replan

import (
	"cmp"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// Policy is a member.LoadPolicy.
type Policy struct {
	Every     time.Duration
	Imbalance float64
	Looks     int
}

const (
	defaultImbalance = 1.25
	defaultChecks    = 3
	maxBackoff       = 32
)

// A Watch applies a Policy to a series of checks.
type Watch struct {
	policy    Policy
	uneven    int               // consecutive checks
	backoff   int               // multiplies the required number of checks
	triggered assign.Assignment // at the time of the last trigger
}

// NewWatch returns a watch for p.
func NewWatch(p Policy) *Watch {
	p.Imbalance, p.Looks = cmp.Or(p.Imbalance, defaultImbalance), cmp.Or(p.Looks, defaultChecks)
	return &Watch{policy: p, backoff: 1}
}

// Check records the imbalance of the current assignment, and reports whether to rebalance.
func (w *Watch) Check(imbalance float64, current assign.Assignment) bool {
	if imbalance <= w.policy.Imbalance {
		w.uneven = 0
		w.backoff = 1
		w.triggered = nil
		return false
	}
	w.uneven++
	if w.uneven < w.policy.Looks*w.backoff {
		return false
	}
	if w.triggered != nil && w.triggered.Equal(current) {
		w.backoff = min(2*w.backoff, maxBackoff)
	} else {
		w.backoff = 1
	}
	w.uneven = 0
	w.triggered = current
	return true
}

// Imbalance returns the highest member load divided by the lower bound for any plan.
func Imbalance(g assign.Group, plan assign.Plan) float64 {
	stats := assign.Measure(g, plan)
	if stats.LowerBound == 0 {
		return 1
	}
	return stats.MaxLoad / stats.LowerBound
}

// Relief returns the largest factor by which next lowers a member's load, or 1. Load that only changes places is
// no relief, so the member's new load counts as at least that of each member that takes a partition from it.
//
// It replaces Imbalance under a placement rule, which can put the lower bound out of reach.
func Relief(g assign.Group, current, next assign.Assignment) float64 {
	before := memberLoads(g, current)
	after := memberLoads(g, next)
	peaks := make(map[string]float64)
	for _, move := range assign.Diff(current, next) {
		peaks[move.From] = max(peaks[move.From], after[move.From], after[move.To])
	}
	relief := 1.0
	for id, peak := range peaks {
		if peak > 0 && before[id] > peak {
			relief = max(relief, before[id]/peak)
		}
	}
	return relief
}

func memberLoads(g assign.Group, a assign.Assignment) map[string]float64 {
	weights := make(map[string][]float64, len(g.Topics))
	for _, t := range g.Topics {
		weights[t.Name] = t.EffectiveWeights()
	}
	loads := make(map[string]float64, len(g.Members))
	for _, m := range g.Members {
		total := 0.0
		for _, tp := range a[m.ID] {
			for _, p := range tp.Partitions {
				total += weights[tp.Topic][p]
			}
		}
		loads[m.ID] = total / m.EffectiveCapacity()
	}
	return loads
}
