package autobalance

import (
	"math"
	"sync"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

const (
	// The size of a group changes when its utilization leaves the band, and then aims for the target.
	lowUtilization, targetUtilization, highUtilization = 0.7, 0.75, 0.85

	drainTime = 600 // seconds in which the members should clear a backlog
)

// A Scale mirrors member.Scale.
type Scale struct {
	Needed int
	Work   float64
	Limit  ScaleLimit
}

// A ScaleLimit mirrors member.ScaleLimit.
type ScaleLimit int

// The reasons why more members would not help.
const (
	NotLimited ScaleLimit = iota
	LimitedDownstream
	LimitedByPartitions
)

// A Scaler estimates how many members a group needs. Its zero value is ready for use.
type Scaler struct {
	mu    sync.Mutex
	scale Scale // zero without an estimate
}

// Scale returns the last estimate, if there is one.
func (s *Scaler) Scale() (Scale, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.scale, s.scale.Needed > 0
}

// Forget drops the estimate, because this member no longer leads.
func (s *Scaler) Forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scale = Scale{}
}

// Update estimates the size of g from the last reading of p.
func (s *Scaler) Update(p *Policy, g assign.Group) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var known [][]partition
	for _, t := range g.Topics {
		known = append(known, p.topics[t.Name])
	}
	speeds := newSpeeds(known, declaredCapacities(g.Members))
	costs, neutral := speeds.costs(known)
	if neutral == 0 {
		return
	}
	scale, limited := Scale{Needed: len(g.Members)}, false
	for i, parts := range known {
		for n := range parts {
			part, cost, most := &parts[n], costs[i][n], 1.0
			if r := part.report; r.cost > 0 && !r.keyed {
				most /= speeds.slotsOf(r)
			}
			work := part.rate.Value() * cost
			if work > most {
				scale.Limit = LimitedByPartitions
			}
			if !part.failing && p.observed-part.movedAt <= p.patience {
				work += max(part.lag()-part.rate.Value()*p.usualLag, 0) * cost / drainTime
			}
			scale.Work, limited = scale.Work+min(work, most), limited || part.report.limit == memberbytes.KnownLimit
		}
	}
	if n := float64(scale.Needed); limited && (scale.Work > highUtilization*n || scale.Work < lowUtilization*(n-1)) {
		scale.Needed = max(int(math.Ceil(scale.Work/targetUtilization)), 1)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.scale = scale
}
