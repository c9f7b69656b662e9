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
//
// A shrink is an experiment too, because a member under a CPU limit looks faster than it is:
//
//	settling after a shrink ─ a higher cost saturates the members ─► the previous size, as a floor
//	floor ─ the rate has fallen ─► no floor

const (
	// The size changes when the utilization leaves the band, and then aims for the target.
	lowUtilization    = 0.7
	targetUtilization = 0.75
	highUtilization   = 0.85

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

// A Scaler estimates how many members a group needs. The leader writes its state into its load entries,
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
	startedAt time.Time // when the state began without a predecessor's; the first costs are too rough to use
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

// Sizing returns the state for a load entry, which is zero if it is unknown or outdated.
func (s *Scaler) Sizing(now time.Time) memberbytes.Sizing {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.state
	state.Age = now.Sub(s.at)
	if state.Needed == 0 || state.Age > relayTime {
		return memberbytes.Sizing{}
	}
	return state
}

// Inherit adopts the state in a commit's metadata if it is the newest, unless this member has an estimate.
func (s *Scaler) Inherit(now time.Time, metadata memberbytes.OffsetMetadata) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.term.scale.Needed > 0 {
		return
	}
	entry, _ := metadata.Load()
	entryAge := max(now.Sub(entry.At), 0)
	at := now.Add(-entryAge).Add(-entry.Sizing.Age)
	if entry.Sizing.Needed > 0 && at.After(s.at) {
		s.state = entry.Sizing
		s.at = at
	}
}

// Update estimates the size of g, whose members own their current assignment, from the last reading of p.
func (s *Scaler) Update(now time.Time, p *Policy, g assign.Group) {
	s.update(now, p.workload(g, s.Concurrency), g.Ownership())
}

func (s *Scaler) update(now time.Time, w workload, owned assign.Assignment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	state, t := &s.state, &s.term
	if w.members == 0 {
		return
	}
	if w.cost == 0 {
		*t = scaleTerm{}
		return
	}
	s.advance(now, w, owned)
	s.checkShrink(w)
	settled := s.settle(now, w)
	believed := min(state.Cost/w.cost, 1) // load is proportional to cost, so this undoes a rise since the group settled
	n := newNeed(w, believed)
	if settled && n.steady <= highUtilization*float64(w.members) {
		t.usualCost = w.cost
	}

	// Until there is an estimate, the size of the group is a candidate, which the load has to confirm.
	size := cmp.Or(state.Needed, w.members)
	short := n.exceeds(size)
	s.followSurplus(now, w, n, size)
	measurable := w.limited || w.bounded
	switch {
	case !measurable || now.Sub(t.startedAt) < holdTime: // nothing to base a size on
	case short && w.limited:
		if grown := s.grow(w, n, size); grown > size || settled {
			state.Needed = grown
		}
	case short || !settled || w.incomplete: // the load neither confirms the size nor allows a shrink
	case t.lowSince.IsZero():
		state.Needed = size
	case now.Sub(t.lowSince) >= holdTime:
		state.Needed = t.lowWanted
		t.lowSince = time.Time{}
	}
	limit := s.applyLimits(w, n, short)

	t.lastRate = w.latest / w.cost
	t.scale = Scale{}
	mayBeTooFew := w.incomplete && state.Needed < w.members
	if state.Needed > 0 && measurable && !mayBeTooFew {
		t.scale = Scale{Needed: state.Needed, Work: n.work, Limit: limit}
	}
}

// advance brings the state up to now, and notes whether partitions have moved.
func (s *Scaler) advance(now time.Time, w workload, owned assign.Assignment) {
	state, t := &s.state, &s.term
	age := now.Sub(s.at)
	s.at = now
	nothingInherited := t.owned == nil && state.Needed == 0
	if nothingInherited || age > relayTime {
		*state = memberbytes.Sizing{}
		t.startedAt = now
	}
	if now.Sub(t.startedAt) < holdTime {
		state.Cost = w.cost
	}
	if state.Needed == 0 {
		state.Members = w.members
	}
	state.CeilingLeft = min(state.CeilingLeft, ceilingTime) - age
	if state.CeilingLeft <= 0 {
		state.Ceiling, state.CeilingLeft = 0, 0
	}
	if t.owned == nil || !t.owned.Equal(owned) {
		t.owned = owned
		t.movedAt = now
		t.settling = cmp.Or(t.settling, now)
	}
}

// checkShrink returns to the previous size if a shrink has saturated the members. Partitions with cold caches
// do not cause that, because they report their earlier cost.
func (s *Scaler) checkShrink(w workload) {
	state := &s.state
	shrunk := max(state.Needed, w.members) < state.Members
	saturated := w.waiting && w.steady > highUtilization*float64(w.members)
	if shrunk && saturated && w.cost > sameCost*state.Cost {
		state.Needed = state.Members
		state.Floor = state.Members
		state.FloorRate = w.rate()
		state.Ceiling, state.CeilingLeft = 0, 0
	}
}

// followSurplus tracks for how long fewer members than size would have sufficed, and how many.
func (s *Scaler) followSurplus(now time.Time, w workload, n need, size int) {
	t := &s.term
	wanted := n.wanted
	if sameThroughput*w.rate() >= s.state.FloorRate {
		wanted = max(wanted, s.state.Floor)
	}
	// Even one member fewer must stay below the band, so that noise cannot reverse a shrink.
	needsAll := n.margin*n.work >= lowUtilization*float64(size-1)
	if wanted >= size || needsAll {
		t.lowSince = time.Time{}
		return
	}
	t.lowSince = cmp.Or(t.lowSince, now)
	ratesAreAdapting := now.Sub(t.lowSince) <= holdTime/2
	if ratesAreAdapting || wanted > t.lowWanted {
		t.lowWanted = wanted
	}
}

// grow returns the next size of a group for which size members are too few. More members may not help, so a step
// adds at most half of the settled size, or two members if that is more, and settle judges the result. Only load
// that a higher rate explains at the usual cost justifies a larger step.
func (s *Scaler) grow(w workload, n need, size int) int {
	t := &s.term
	most := s.state.Members + max(2, s.state.Members/2)
	switch {
	case !n.exceeds(w.members): // the autoscaler has not removed them yet
		most = w.members
	case w.proven:
		demand := min(w.steady, w.latest, t.lastRate*w.cost) // a burst shows in only one reading

		// The fraction of the load that is due neither to a burst nor to a higher cost.
		confirmed := demand / cmp.Or(w.steady, 1) * t.usualCost / w.cost
		most = max(most, w.membersToFit(highUtilization/confirmed))
		if w.cost <= sameCost*t.usualCost { // a saturated database builds a backlog too
			demand += w.backlog
		}
		most = max(most, membersFor(demand*t.usualCost/w.cost))
	}
	return max(size, min(n.wanted, most, w.useful))
}

// applyLimits caps the estimate, and returns why more members would not help.
func (s *Scaler) applyLimits(w workload, n need, short bool) ScaleLimit {
	state := &s.state
	state.Needed = min(state.Needed, max(w.partitions, 1))
	if state.Needed < state.Floor {
		state.Floor, state.FloorRate = 0, 0
	}
	if state.Ceiling > 0 && state.Needed >= state.Ceiling {
		state.Needed = state.Ceiling
		if n.wanted > state.Ceiling {
			return LimitedDownstream
		}
	}
	oversized := w.oversized && w.cost <= sameCost*state.Cost
	exhausted := short && w.limited && state.Needed >= w.useful
	if oversized || exhausted {
		return LimitedByPartitions
	}
	return NotLimited
}

// A need is the part of a workload that is believed, in members.
type need struct {
	steady, work float64 // without and with the backlog
	margin       float64 // the factor that the measurement error could explain
	least        int     // below which whole partitions overload a member
	wanted       int
}

// newNeed scales the loads of w by believed. Scaled loads fit within a utilization u if the unscaled ones fit
// within u / believed.
func newNeed(w workload, believed float64) need {
	n := need{steady: believed * w.steady, work: believed * (w.steady + w.backlog), margin: 1 + certainty*w.relErr}
	n.least = w.membersToFit(n.margin / believed)
	n.wanted = max(membersFor(n.work), w.membersToFit(highUtilization/believed))
	return n
}

// exceeds reports whether that many members are too few, beyond the measurement error. New records must stay
// within the band, whereas a backlog may use all of the capacity.
func (n need) exceeds(members int) bool {
	capacity := n.margin * float64(members)
	return n.steady > highUtilization*capacity || n.work > capacity || n.least > members
}

// membersFor solves work / members = targetUtilization, and rounds up.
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
	throughput := float64(w.members) / w.cost // a busy member handles 1 / cost offsets per second
	if state.Ceiling > 0 && max(throughput/state.Throughput, state.Throughput/throughput) > sameThroughput {
		state.Ceiling, state.CeilingLeft = 0, 0 // the bottleneck is gone, or the members that left were useful after all
	}
	// At the earlier cost, this throughput would take throughput × cost members. Any others only slow the rest down.
	// For example, if 4 members become 6 and the cost rises by half, 6 / 1.5 − 4 = 0 of the new ones are useful.
	added := float64(w.members - state.Members)
	useful := throughput*state.Cost - float64(state.Members)
	if added > 0 && state.Needed > state.Members && useful < added/2 {
		state.Ceiling = state.Members + int(max(math.Round(useful), 0))
		state.CeilingLeft = ceilingTime
		state.Throughput = throughput
	}
	t.settling = time.Time{}
	state.Members = w.members
	state.Cost = w.cost
	return true
}
