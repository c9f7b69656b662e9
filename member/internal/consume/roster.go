package consume

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	// turnInterval is how often a call that waits for its turn checks whether the running ones have stalled.
	turnInterval = time.Second
	// minOpenTime is long enough for the calls that a solo call held up to begin.
	minOpenTime = time.Millisecond
	// turnPatience is how long a call without progress holds up others, if there is no StallTimeout.
	turnPatience = time.Minute
)

// A roster lists the calls of user code, until their output is settled. If an unowned record fails, each of
// its suspects is retried in a solo call, which runs alone, so that a second failure has one suspect. Its
// output is written alone too, because brokers reject a producer batch as a whole.
//
// Solo calls leave at least half of the time to others. A stalled call holds up no other, but remains a suspect.
//
// Its lock is taken before that of a call's output.
type roster struct {
	mu      sync.Mutex
	calls   []*call
	solo    *call         // the latest solo call, while it runs
	queue   []*call       // solo calls that wait for their turn, oldest first
	changed chan struct{} // closed when they or others should check again; nil if none waits

	heldSince time.Time // when the first call began to wait for solo calls; zero if none does
	openUntil time.Time // before which solo calls let the others run
}

// A turn is a call's entry in the roster, whose lock guards it.
type turn struct {
	place    int // the index in calls plus 1, or 0
	queued   bool
	reports  int64 // the call's Reports at activeAt
	activeAt time.Time
}

// awaitTurn adds a call to the roster. If its lane stops waiting, the call runs out of turn, or not at all.
func (r *Run) awaitTurn(c *call) {
	ro, patience := &r.cfg.Hooks.outputs.running, cmp.Or(max(r.cfg.StallTimeout, 0), turnPatience)
	changed := ro.enter(c, patience)
	if changed == nil {
		return
	}
	defer c.lane.waitFor(errNoTurn)()
	r.slots.waiters.Add(1)
	defer r.slots.waiters.Add(-1)
	for ; changed != nil; changed = ro.enter(c, patience) {
		if !wait(r, c.lane, changed) {
			ro.force(c)
			return
		}
	}
}

// enter adds the call and returns nil, or returns a channel that says when to try again.
func (ro *roster) enter(c *call, patience time.Duration) <-chan struct{} {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if !ro.mustWaitLocked(c, patience) {
		if ro.addLocked(c); c.solo {
			ro.solo = c
		} else {
			ro.heldSince = time.Time{}
		}
		return nil
	}
	if c.solo && !c.turn.queued {
		c.turn.queued = true
		ro.queue = append(ro.queue, c)
	} else if !c.solo && ro.heldSince.IsZero() {
		ro.heldSince = time.Now()
	}
	if ro.changed == nil {
		ro.changed = make(chan struct{})
		time.AfterFunc(turnInterval, ro.wake)
	}
	return ro.changed
}

func (ro *roster) mustWaitLocked(c *call, patience time.Duration) bool {
	if time.Now().Before(ro.openUntil) {
		return c.solo
	}
	if !c.solo {
		return len(ro.queue) > 0 || ro.solo != nil && ro.solo.isActive(patience)
	}
	if len(ro.queue) > 0 && ro.queue[0] != c {
		return true
	}
	active := false
	for _, other := range ro.calls {
		active = other.isActive(patience) || active // each call's time starts now at the latest
	}
	return active
}

// isActive reports whether the call is neither abandoned nor stalled. The roster's lock is held.
func (c *call) isActive(patience time.Duration) bool {
	if reports := c.Reports(); reports != c.turn.reports || c.turn.activeAt.IsZero() {
		c.turn.reports, c.turn.activeAt = reports, time.Now()
	}
	return !c.abandoned.Load() && time.Since(c.turn.activeAt) < patience
}

// force adds the call out of turn.
func (ro *roster) force(c *call) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	ro.addLocked(c)
	ro.heldSince = time.Time{} // it may have been the only call that waited
}

func (ro *roster) addLocked(c *call) {
	if c.turn.queued {
		ro.queue = slices.DeleteFunc(ro.queue, func(other *call) bool { return other == c })
	}
	ro.calls = append(ro.calls, c)
	c.turn.place = len(ro.calls)
}

// leave removes the call, if it is listed.
func (ro *roster) leave(c *call) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if c.turn.place == 0 {
		return
	}
	n := len(ro.calls) - 1
	last := ro.calls[n]
	ro.calls[c.turn.place-1], last.turn.place = last, c.turn.place
	ro.calls[n], c.turn.place = nil, 0
	if ro.calls = ro.calls[:n]; ro.solo == c {
		ro.solo = nil
		if !ro.heldSince.IsZero() {
			held := max(time.Since(ro.heldSince), minOpenTime)
			ro.heldSince, ro.openUntil = time.Time{}, time.Now().Add(held)
			time.AfterFunc(held, ro.wake)
		}
	}
	ro.wakeLocked()
}

func (ro *roster) wake() {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	ro.wakeLocked()
}

func (ro *roster) wakeLocked() {
	if ro.changed != nil {
		close(ro.changed)
		ro.changed = nil
	}
}

// suspects counts a record for every running call. It returns nil if there is none.
func (ro *roster) suspects() *suspects {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	var tickets []ticket
	live := 0
	for _, c := range ro.calls {
		if t, running := c.ticket(); running {
			if tickets = append(tickets, t); !c.abandoned.Load() {
				live++
			}
		}
	}
	if tickets == nil {
		return nil
	}
	return &suspects{tickets, live > 1}
}
