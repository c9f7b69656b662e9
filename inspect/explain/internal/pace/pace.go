// Package pace gives a lagging partition one [State]. It does no I/O.
//
// Lag rises between any two commits, so its current value says little. This package uses the lag that
// each commit left behind, which does not depend on the commit interval or on the moment of asking.
package pace

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// State says how a group progresses in a partition.
type State int

const (
	Unknown    State = iota // too few commits were seen, or the next one is late
	Current                 // the last commit left no backlog, and the next one is not late
	CatchingUp              // a backlog shrinks
	Delayed                 // a backlog neither grows nor shrinks
	Behind                  // the group commits, but the backlog grows
	Stalled                 // records wait, and the committed offset does not move
	Abandoned               // records arrive, but the last subscriber has recently gone
)

func (s State) String() string {
	return [...]string{"unknown", "current", "catching up", "steadily delayed", "behind", "stalled", "abandoned"}[s]
}

// Standing is how many seconds' records make a backlog. Most clients commit every five.
const Standing = 15 * time.Second

const (
	// commitJitter is how late a commit may be without raising doubt.
	commitJitter = 5 * time.Second
	// recentlyConsumed is how long after its last commit a topic counts as abandoned, not as dropped.
	recentlyConsumed = 6 * time.Hour
	// rateTolerance is the relative difference up to which two rates count as equal.
	rateTolerance = 0.1
)

// Partition is the input of [Measure].
type Partition struct {
	// Commits come from __consumer_offsets, or else from polling. Committed is the current offset.
	Commits   Series
	Committed int64
	// CommittedAtFirstPoll is the committed offset at the time of the first of Ends, or nil if it is unknown.
	CommittedAtFirstPoll *int64
	// Ends are the polled log end offsets. EarlierEnds precede them, and come from timestamps.
	Ends, EarlierEnds Series
	// Gap is the usual time between commits, or 0 if it is unknown.
	Gap time.Duration
	// Waited is how long the oldest record has waited since the last advance, and StallAfter its limit.
	Waited, StallAfter time.Duration
	Unsubscribed       bool
}

// Result is a partition's state, with the figures that decided it.
type Result struct {
	State State
	// Arriving and Handled are recent rates in offsets per second, or nil if they were not measured.
	Arriving, Handled *float64
	// Growth is set for [Behind].
	Growth Growth
	// Rewind is set while it accounts for the backlog.
	Rewind *Rewind
	// AwaitsTurn is set for [CatchingUp] if the partition pauses while its owner works on others.
	AwaitsTurn bool
}

// A Rewind is a commit that moved the offset back.
type Rewind struct {
	At       time.Time
	From, To int64
}

// rewind returns the last rewind, or nil. If the earlier commit is past the log end, the topic was
// recreated, so there was no rewind.
func (p Partition) rewind() *Rewind {
	_, rewind := p.Commits.advances()
	if rewind != nil && len(p.Ends) > 0 && rewind.From > p.Ends.last().Offset {
		return nil
	}
	return rewind
}

// explains reports whether the group still repeats records, or has not made up for the time that took.
func (r *Rewind) explains(committed int64, since trend) bool {
	if committed < r.From {
		return true
	}
	neverCaughtUp := len(since) > 0 && len(since.sinceCaughtUp()) == len(since)
	return neverCaughtUp && since.last().lag() <= 2*(r.From-r.To)
}

// Measure returns the state of a partition.
func Measure(p Partition) Result {
	advances, _ := p.Commits.advances()
	r := Result{Arriving: p.Ends.rate()}
	t := p.trendOf(advances)
	if rewind := p.rewind(); rewind != nil && rewind.explains(p.Committed, t) {
		r.Rewind = rewind
	}
	if p.Unsubscribed || p.Waited >= p.StallAfter {
		r.State, r.Handled = p.stoppedState(), new(0.0)
		return r
	}
	r.Arriving, r.Handled = p.rates(t)
	growth, grows := t.growth()
	if !grows && len(p.EarlierEnds) == 0 {
		growth, grows = p.estimatedGrowth(advances)
	}
	switch {
	case grows:
		r.State, r.Growth = Behind, growth
		if growth.Span >= commitJitter { // a shorter growth may lie within one burst
			r.Arriving, r.Handled = &growth.arriving, &growth.handled
		}
	case p.isLate():
		r.Arriving, r.Handled = p.Ends.rate(), nil // the rates up to the last commit are outdated
	case p.hasOnlyNewRecords():
		r.State = Current
	default:
		r.State = t.steadyState()
	}
	return r
}

// isLate reports whether the next commit is overdue.
func (p Partition) isLate() bool { return p.Waited > 2*cmp.Or(p.Gap, commitJitter)+commitJitter }

// stoppedState returns the state of a partition that nobody consumes.
func (p Partition) stoppedState() State {
	if !p.Unsubscribed {
		return Stalled
	}
	if len(p.Commits) < 2 || len(p.Ends) == 0 { // a single commit may be an offset reset
		return Unknown
	}
	now, lastCommit := p.Ends.last(), p.Commits.last()
	endAtCommit := p.allEnds().from(lastCommit.At)
	hasArrivals := len(endAtCommit) > 0 && now.Offset > endAtCommit[0].Offset
	isRecent := now.At.Sub(lastCommit.At) <= recentlyConsumed
	if hasArrivals && isRecent && p.Waited >= p.StallAfter {
		return Abandoned
	}
	return Unknown
}

// hasOnlyNewRecords reports whether polls prove that every waiting record has just arrived.
func (p Partition) hasOnlyNewRecords() bool {
	if len(p.Ends) == 0 {
		return false
	}
	recent := p.Ends.from(p.Ends.last().At.Add(-Standing / 2))
	return p.Committed >= recent[0].Offset
}

func (p Partition) allEnds() Series { return slices.Concat(p.EarlierEnds, p.Ends) }

// endAt returns the log end offset at a time, if it is known. Polls are close enough to interpolate.
func (p Partition) endAt(at time.Time) (end int64, isKnown bool) {
	if len(p.Ends) > 0 && !at.Before(p.Ends[0].At) {
		return p.Ends.interpolate(at)
	}
	return p.EarlierEnds.exactly(at)
}

// trendOf pairs commits with the log end offsets at their times, where those are known.
func (p Partition) trendOf(commits Series) trend {
	var t trend
	ends := p.allEnds()
	for _, c := range commits {
		if end, isKnown := p.endAt(c.At); isKnown {
			quiet := ends.staysUntil(Point{c.At, end}).Sub(c.At)
			t = append(t, position{at: c.At, committed: c.Offset, end: max(end, c.Offset), quiet: quiet})
		}
	}
	return t
}

// estimatedGrowth does without timestamps. It assumes a constant arrival rate: the polled one, less its
// statistical error, or else the rate at which the group consumed before it slowed down.
func (p Partition) estimatedGrowth(commits Series) (Growth, bool) {
	polled := p.Ends.rate()
	if polled == nil || len(commits) < minCommits {
		return Growth{}, false
	}
	polledFor := p.Ends.last().At.Sub(p.Ends[0].At)
	margin := 2 * math.Sqrt(*polled/polledFor.Seconds())
	if growth, grows := p.growthAt(*polled-margin, commits); grows {
		growth.arriving = *polled
		return growth, true
	}
	former := commits[:len(commits)/3].rate()
	if former == nil || *former > *polled+margin { // the traffic may have fallen too
		return Growth{}, false
	}
	growth, grows := p.growthAt(*former, commits)
	hasSlowed := growth.handled < *former*(1-rateTolerance)
	return growth, grows && hasSlowed
}

// growthAt reports whether the lag would have grown at a constant arrival rate. The rate of a burst
// yields no growth, because the lag would have been negative shortly before.
func (p Partition) growthAt(rate float64, commits Series) (Growth, bool) {
	now := p.Ends.last()
	var t trend
	for _, c := range commits {
		end := now.Offset - int64(rate*now.At.Sub(c.At).Seconds())
		t = append(t, position{at: c.At, committed: c.Offset, end: max(end, c.Offset)})
	}
	growth, grows := t.growth()
	growth.IsConfirmed = false
	return growth, grows && growth.Span >= 2*LastingGrowth
}
