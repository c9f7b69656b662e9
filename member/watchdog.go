package member

import (
	"errors"
	"fmt"
	"time"
)

// A StallAction selects what happens when a handler makes no progress for
// Config.StallTimeout.
type StallAction int

const (
	// StallReport only reports the stall, through EventStalled and
	// [Member.Health].
	StallReport StallAction = iota
	// StallRelease cancels the handler's context, and asks the leader to assign
	// the partition to another member until the handler has returned.
	//
	// The partition does not move if the leader is not a [Member], if the
	// protocol is "sticky" (whose user data has no room for the request), or if
	// no other member subscribes to the topic. The constraints of
	// assign.Balanced still apply: co-partitioned partitions move together, and
	// a partition that is pinned to this member alone stays and is listed in
	// Plan.Unmet. OnPlan sees the request in assign.Member.Refused, and may
	// ignore it.
	StallRelease
	// StallLeave cancels the handler's context, leaves the group, and makes Run
	// return [ErrStalled]. Exit the process then, because the handler is hung.
	//
	// Before the member leaves, the other handlers get Config.DrainTimeout to
	// finish, and Lead, if it is running, gets a tenth of the session timeout
	// to return. A leader with [Hold] that can identify the member reserves its
	// partitions until it returns.
	StallLeave
)

// ErrStalled means that a handler made no progress for Config.StallTimeout.
var ErrStalled = errors.New("a handler made no progress")

// What is reported like ErrStalled, and nothing else is done: there is no handler to end, or
// another member would fare no better.
var (
	errBehind     = fmt.Errorf("an abandoned handler of the partition has not returned: %w", ErrStalled)
	errNoSlot     = fmt.Errorf("all Concurrency slots are in use: %w", ErrStalled)
	errNotWritten = errors.New("the dead-letter records are not acknowledged")
)

// watch looks after the handlers until the run ends.
func (r *run) watch() {
	m := r.m
	ticker := time.NewTicker(max(m.cfg.StallTimeout/8, time.Millisecond))
	defer ticker.Stop()
	var turn time.Time // when a handler of any partition last made progress
	for {
		select {
		case <-ticker.C:
		case <-r.halted:
			return
		}
		m.mu.Lock()
		parts := m.list()
		m.mu.Unlock()
		sortPartitions(parts)
		var lanes []*lane
		for _, p := range parts {
			lanes = p.appendLanes(lanes)
		}
		_, fenced := m.session.current()
		now := time.Now()
		for _, l := range lanes {
			if at := l.look(now, fenced); at.After(turn) {
				turn = at
			}
		}
		for _, l := range lanes {
			e, hangs := l.inspect(now, m.cfg.StallTimeout, turn)
			if e.Kind != "" {
				m.emit(e)
			}
			if hangs {
				r.stalled(l, e)
			}
		}
	}
}

func (r *run) stalled(l *lane, e Event) {
	switch r.m.cfg.OnStall {
	case StallRelease:
		r.m.release(l, e.Err)
	case StallLeave:
		r.m.mu.Lock()
		r.m.giveUp = true
		r.m.mu.Unlock()
		c := l.markReleased()
		r.m.fail(e.Err) // first, so that the handler is not called again
		if c != nil {
			c.end(e.Err)
		}
	}
}

// look takes note of what the handler reported by Progress, and returns when the lane
// last made progress; zero if it waits for others.
func (l *lane) look(now time.Time, fenced bool) time.Time {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	if c := l.call; c != nil {
		if seen := c.Handled.Load() + c.Beats.Load(); seen != c.seen {
			c.seen, l.progress = seen, now
		}
	} else if fenced && l.stalled == nil && now.After(l.progress) {
		l.progress = now // no handler may be called
	}
	switch {
	case l.waits != nil:
		return time.Time{}
	case l.progress.After(now):
		return now
	}
	return l.progress
}

// inspect returns when the lane begins to stall, whether that is because its handler
// hangs, and when no lane of the partition stalls any more. Who waits for a slot has to be patient
// for as long as the handlers of others make progress: turn is when one last did.
func (l *lane) inspect(now time.Time, timeout time.Duration, turn time.Time) (e Event, hangs bool) {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	c, since := l.call, l.progress
	if l.waits == errNoSlot && turn.After(since) {
		since = turn
	}
	waiting := l.waitingLocked()
	waits := c != nil || p.phase == open && p.stopped == nil && !p.suspended && len(waiting) > 0
	silent := now.Sub(since)
	switch was := l.stalled; {
	case !waits || silent < timeout:
		if l.stalled = nil; was != nil && p.stalledLocked() == nil {
			e = Event{Kind: EventRecovered, Topic: p.topic, Partition: p.partition}
		}
		return e, false
	case was != nil:
		return Event{}, false // it was reported
	}
	switch {
	case l.unwritten != nil:
		l.stalled = l.unwritten
	case c == nil && l.waits != nil:
		l.stalled = l.waits
	default:
		l.stalled, hangs = ErrStalled, c != nil
	}
	if e = (Event{Kind: EventStalled, Topic: p.topic, Partition: p.partition}); c != nil {
		e.Offset, e.Records = c.remaining()
	} else {
		e.Offset, e.Records = waiting[0].Offset, len(waiting)
	}
	e.Err = fmt.Errorf("%s[%d] at offset %d, for %s: %w", p.topic, p.partition, e.Offset, silent.Round(time.Millisecond), l.stalled)
	return e, hangs
}

// progressLocked: the handler is called, or returned. What it produced, and dead letters, are
// no progress before they are acknowledged.
func (l *lane) progressLocked() {
	if l.unwritten == nil {
		l.progress = time.Now()
	}
}

// countFrom has the watchdog count from a time on.
func (l *lane) countFrom(at time.Time) {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.progress = at
}

// setUnwritten notes why dead letters, or results of the handler, wait to be acknowledged; nil if
// none do.
func (l *lane) setUnwritten(unwritten error) {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.unwritten = unwritten
	l.progressLocked()
}

// waitFor informs the watchdog what the lane waits for, until the function returned is
// called.
func (l *lane) waitFor(what error) (over func()) {
	set := func(what error) {
		l.of.mu.Lock()
		defer l.of.mu.Unlock()
		l.waits = what
	}
	set(what)
	return func() { set(nil) }
}
