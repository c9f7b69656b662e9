package autobalance

import (
	"cmp"
	"math"
	"sync"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
)

// The size of a group follows its work: the rate of its records times their cost. A higher rate is
// believed once two readings show it. A higher cost is not, because scaling causes it too. Partitions that move
// have cold caches, and members that share a saturated database only slow each other down:
//
//	settled ─ partitions move ─► settling: no cost above the earlier one counts, and the group does not shrink
//	settling ─ the cost is back, or warmTime is over ─► settled; if growth added little throughput, with a ceiling
//	ceiling ─ ceilingTime is over, or the throughput has changed ─► no ceiling

const (
	// The size changes when the utilization leaves the band, and then aims for the target.
	lowUtilization, targetUtilization, highUtilization = 0.7, 0.75, 0.85

	sameCost       = 1.1 // the ratio up to which a cost counts as unchanged
	sameThroughput = 1.25

	drainTime   = 10 * time.Minute // in which the members should clear a backlog
	holdTime    = 2 * time.Minute  // after a move, until the new owners have reported their costs; and before shrinking
	warmTime    = 6 * time.Minute  // after a move, until caches count as warm
	maxSettling = 15 * time.Minute // if partitions keep moving
	ceilingTime = 15 * time.Minute
	relayTime   = 15 * time.Minute // for which a leader's state is valid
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

// A Scaler estimates how many members a group needs. The leader writes its state into its load notes,
// and members that take over its partitions repeat it, so that the next leader finds it. The zero value
// is ready for use, also concurrently.
type Scaler struct {
	// Concurrency is Config.Concurrency. If it is set, the group may shrink before a member has reached
	// its capacity. Otherwise calls that wait for an undetected pool could pass for spare capacity.
	Concurrency int

	mu    sync.Mutex
	state memberbytes.Sizing
	at    time.Time // when a leader last updated state
	term  scaleTerm
}

// A scaleTerm is the part of a Scaler's state that ends with the leader's term.
type scaleTerm struct {
	scale     Scale     // zero without an estimate
	guessedAt time.Time // when the state began without a predecessor's; the first costs are too rough to grow by
	owned     assign.Assignment
	movedAt   time.Time
	settling  time.Time // since when; zero if the group is settled
	lowSince  time.Time // since when fewer members would do; zero otherwise
	lowWanted int       // the most that were wanted since the rates have adapted
	usualCost float64   // when the group last had enough members; 0 if unknown
	lastRate  float64   // offsets per second, at the previous reading
}

// Scale returns the last estimate, if there is one.
func (s *Scaler) Scale() (Scale, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term.scale, s.term.scale.Needed > 0
}

// Resign drops the estimate, because this member no longer leads.
func (s *Scaler) Resign() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.term = scaleTerm{}
}

// Sizing returns the state for a load note, which is zero if it is unknown or outdated.
func (s *Scaler) Sizing(now time.Time) memberbytes.Sizing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sizingLocked(now)
}

func (s *Scaler) sizingLocked(now time.Time) memberbytes.Sizing {
	state := s.state
	if state.Age = now.Sub(s.at); state.Needed == 0 || state.Age > relayTime {
		return memberbytes.Sizing{}
	}
	return state
}

// Inherit adopts the state in a commit's metadata if it is the newest, unless this member has an estimate.
func (s *Scaler) Inherit(now time.Time, metadata string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.term.scale.Needed > 0 {
		return
	}
	note, _ := memberbytes.ReadLoad(metadata)
	if at := now.Add(-max(now.Sub(note.At), 0)).Add(-note.Sizing.Age); note.Sizing.Needed > 0 && at.After(s.at) {
		s.state, s.at = note.Sizing, at
	}
}

// Update estimates the size of g, whose members own their current assignment, from the last reading of p.
func (s *Scaler) Update(now time.Time, p *Policy, g assign.Group) {
	if w := p.workload(g); w.members > 0 && w.cost > 0 {
		s.update(now, w, g.Ownership())
	}
}

func (s *Scaler) update(now time.Time, w workload, owned assign.Assignment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state, t := &s.state, &s.term
	if *state = s.sizingLocked(now); state.Needed == 0 {
		*state, t.guessedAt = memberbytes.Sizing{Needed: w.members, Members: w.members, Cost: w.cost}, now
	}
	if state.CeilingLeft = min(state.CeilingLeft, ceilingTime) - state.Age; state.CeilingLeft <= 0 {
		state.Ceiling, state.CeilingLeft = 0, 0
	}
	if now.Sub(t.guessedAt) < holdTime && w.members > state.Needed { // the first members are still starting
		state.Needed, state.Members = w.members, w.members
	}
	s.at = now
	if t.owned == nil || !t.owned.Equal(owned) {
		t.owned, t.movedAt, t.settling = owned, now, cmp.Or(t.settling, now)
	}
	settled := s.settle(now, w)

	believed := min(state.Cost/w.cost, 1)
	steady, work := believed*w.steady, believed*(w.steady+w.backlog)
	if settled && steady <= highUtilization*float64(w.members) {
		t.usualCost = w.cost
	}
	wanted, size := membersFor(work), float64(state.Needed)
	margin := 1 + certainty*w.err
	tooFew := func(n int) bool { return steady > margin*highUtilization*float64(n) || work > margin*float64(n) }
	short := tooFew(state.Needed)
	if margin*work >= lowUtilization*(size-1) {
		t.lowSince = time.Time{}
	} else if t.lowSince = cmp.Or(t.lowSince, now); now.Sub(t.lowSince) <= holdTime/2 || wanted > t.lowWanted {
		t.lowWanted = wanted
	}
	limit, mayGrow := NotLimited, short && w.limited && now.Sub(t.guessedAt) >= holdTime
	switch {
	case mayGrow && !tooFew(w.members): // the autoscaler has not removed them yet
		state.Needed = max(state.Needed, min(wanted, w.members))
	case mayGrow:
		step := state.Members + max(2, state.Members/2)
		demand := min(w.steady, w.latest, t.lastRate*w.cost) // a burst shows in only one reading
		if w.cost <= sameCost*t.usualCost {                  // a saturated database builds a backlog too
			demand += w.backlog
		}
		byRate := membersFor(demand * t.usualCost / w.cost)
		state.Needed = max(state.Needed, min(wanted, max(step, byRate)))
	case settled && (w.limited || s.Concurrency > 0) && !t.lowSince.IsZero() && now.Sub(t.lowSince) >= holdTime:
		state.Needed, t.lowSince = t.lowWanted, time.Time{}
	}
	state.Needed = min(state.Needed, max(w.useful, 1))
	if w.oversized && w.cost <= sameCost*state.Cost || short && state.Needed >= w.useful {
		limit = LimitedByPartitions
	}
	if state.Ceiling > 0 && state.Needed >= state.Ceiling {
		if state.Needed = state.Ceiling; wanted > state.Ceiling {
			limit = LimitedDownstream
		}
	}
	t.scale, t.lastRate = Scale{Needed: state.Needed, Work: work, Limit: limit}, w.latest/w.cost
}

func membersFor(work float64) int {
	return int(min(max(math.Ceil(work/targetUtilization), 1), math.MaxUint16))
}

// settle reports whether the cost of w can be believed. It then sets or lifts the ceiling, and makes w the
// base of the next comparison.
func (s *Scaler) settle(now time.Time, w workload) bool {
	state, t := &s.state, &s.term
	wait := holdTime
	if w.cost > sameCost*state.Cost {
		wait = warmTime
	}
	if !t.settling.IsZero() && now.Sub(t.movedAt) < wait && now.Sub(t.settling) < maxSettling {
		return false
	}
	throughput := float64(w.members) / w.cost
	if state.Ceiling > 0 && max(throughput/state.Throughput, state.Throughput/throughput) > sameThroughput {
		state.Ceiling, state.CeilingLeft = 0, 0 // the bottleneck is gone, or the members that left were useful after all
	}
	added, useful := float64(w.members-state.Members), throughput*state.Cost-float64(state.Members)
	if added > 0 && state.Needed > state.Members && useful < added/2 {
		state.Ceiling, state.CeilingLeft, state.Throughput = state.Members+int(max(math.Round(useful), 0)), ceilingTime, throughput
	}
	t.settling, state.Members, state.Cost = time.Time{}, w.members, w.cost
	return true
}
