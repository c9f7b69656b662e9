package consume

import (
	"fmt"
	"time"

	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

// ErrStalled is member.ErrStalled.
var ErrStalled = lifecycle.ErrStalled

// These are reported like ErrStalled, but Config.OnStall does not apply: there is no handler to cancel.
var (
	errPredecessor = fmt.Errorf("an abandoned handler of the partition has not returned: %w", ErrStalled)
	errNoSlot      = fmt.Errorf("all Concurrency slots are in use: %w", ErrStalled)
)

// watchStalls detects stalled handlers until the run ends.
func (r *Run) watchStalls() {
	ticker := time.NewTicker(max(r.cfg.StallTimeout/8, time.Millisecond))
	defer ticker.Stop()
	var latest time.Time // the last progress of any handler
	for {
		select {
		case <-ticker.C:
		case <-r.halted:
			return
		}
		var lanes []*lane
		for _, p := range r.consumer.sorted() {
			lanes = p.appendLanes(lanes)
		}
		_, suspended := r.cfg.Session.Lease()
		now := time.Now()
		for _, l := range lanes {
			if at := l.lastProgress(now, suspended != nil); at.After(latest) {
				latest = at
			}
		}
		for _, l := range lanes {
			e, hangs := l.checkStall(now, r.cfg.StallTimeout, latest)
			if e.Kind != "" {
				r.consumer.emit(e)
			}
			if hangs {
				r.stalled(l, e.Err)
			}
		}
		r.consumer.refusals.update()
	}
}

// watchStarts applies Config.OnStall to stalled calls of the open function and Start, until the run ends.
func (r *Run) watchStarts() {
	ticker := time.NewTicker(max(r.cfg.StartTimeout/8, time.Millisecond))
	defer ticker.Stop()
	co := r.consumer
	for {
		select {
		case <-ticker.C:
		case <-r.halted:
			return
		}
		co.handlers.CheckStalls(r.cfg.StartTimeout, r.cfg.OnStall != StallReport, func(tp topicPartition, cause error) {
			switch r.cfg.OnStall {
			case StallLeave:
				r.cfg.Leave(cause)
			case StallRelease:
				co.refusals.add(tp, func() stallState { return startStallState(co.handlers.State(tp)) })
			}
		})
		co.refusals.update()
	}
}

// startStallState returns the state of a partition whose open function or Start has stalled.
func startStallState(s lifecycle.State) stallState {
	switch {
	case s.Stalled != nil:
		return stallHanging
	case s.Stage == lifecycle.Running:
		return stallResolved
	}
	return stallReturned
}

// stalled applies Config.OnStall.
func (r *Run) stalled(l *lane, cause error) {
	switch r.cfg.OnStall {
	case StallRelease:
		if c, first := l.evict(); first {
			c.end(cause)
			r.consumer.refusals.add(l.of.id, l.of.handlerStallState)
		}
	case StallLeave:
		c, _ := l.evict()
		r.cfg.Leave(cause) // first, so that the handler is not called again
		if c != nil {
			c.end(cause)
		}
	}
}

// handlerStallState returns the state of a partition whose handler has stalled.
func (p *partition) handlerStallState() stallState {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gate.evicted > 0 {
		return stallHanging
	}
	return stallReturned
}

// evict prevents further calls until the one in flight, which the caller cancels, has returned. It returns
// that call or nil, and whether it was not evicted before.
func (l *lane) evict() (c *call, first bool) {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	if first = l.call != nil && !l.call.evicted; first {
		l.call.evicted = true
		l.of.gate.evict()
	}
	return l.call, first
}

// isEvicted reports whether the watchdog has evicted all calls in flight.
func (p *partition) isEvicted() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.gate.evicted == 0 {
		return false
	}
	for l := range p.lanesLocked() {
		if l.call != nil && !l.call.evicted {
			return false
		}
	}
	return true
}

// lastProgress picks up the handler's Progress calls, and returns when the lane last made progress. It
// returns zero for a lane that waits for others.
func (l *lane) lastProgress(now time.Time, suspended bool) time.Time {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	if l.waitsForPendingLocked() {
		l.progress = now // the progress rule judges that wait
	} else if c := l.call; c != nil {
		if seen := c.Reports(); seen != c.seen {
			c.seen, l.progress = seen, now
		}
	} else if suspended && !l.of.isStartingLocked() && l.stalled == nil && now.After(l.progress) {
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

// checkStall returns an event when the lane starts to stall or the partition recovers, and whether the
// lane's handler hangs. A lane that waits for a slot does not stall while any handler makes progress;
// latest is when one last did.
func (l *lane) checkStall(now time.Time, timeout time.Duration, latest time.Time) (e events.Event, hangs bool) {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	c, since := l.call, l.progress
	if l.waits == errNoSlot && latest.After(since) {
		since = latest
	}
	waiting := l.waitingLocked()
	waits := c != nil || p.phase == open && !p.isBlockedLocked() && len(waiting) > 0
	silent := now.Sub(since)
	switch was := l.stalled; {
	case !waits || silent < timeout:
		if l.stalled = nil; was != nil && p.stalledLocked() == nil {
			e = events.Event{Kind: events.Recovered, Topic: p.id.Topic, Partition: p.id.Partition}
		}
		return e, false
	case was != nil:
		return events.Event{}, false // it was reported
	}
	switch {
	case l.unwritten != nil:
		l.stalled = l.unwritten
	case c == nil && l.waits != nil:
		l.stalled = l.waits
	default:
		l.stalled, hangs = ErrStalled, c != nil
	}
	if e = (events.Event{Kind: events.Stalled, Topic: p.id.Topic, Partition: p.id.Partition}); c != nil {
		e.Offset, e.Records = c.remaining()
	} else {
		e.Offset, e.Records = waiting[0].Offset, len(waiting)
	}
	e.Err = fmt.Errorf("%s[%d] at offset %d, for %s: %w", p.id.Topic, p.id.Partition, e.Offset, silent.Round(time.Millisecond), l.stalled)
	return e, hangs
}

// stalledLocked returns why a lane of the partition stalls, or nil.
func (p *partition) stalledLocked() error {
	for l := range p.lanesLocked() {
		if l.stalled != nil {
			return l.stalled
		}
	}
	return nil
}
