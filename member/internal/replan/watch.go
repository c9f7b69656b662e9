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
