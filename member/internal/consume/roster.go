package consume

import (
	"cmp"
	"sync"
	"time"
)

const (
	// turnInterval is how often a call that waits for its turn checks whether the running ones have stalled.
	turnInterval = time.Second
	// turnPatience is how long a call without progress holds up others, if there is no StallTimeout.
	turnPatience = time.Minute
)

// A roster lists the calls whose user code is running. If an unowned record fails, each of its suspects is
// retried in a solo call, which runs alone, so that a second failure has one suspect. A stalled call holds
// up no other, but remains a suspect.
//
// Its lock is taken before that of a call's output.
type roster struct {
	mu      sync.Mutex
	calls   []*call
	solo    *call         // the latest solo call, while it runs
	waiting int           // solo calls that wait for their turn
	changed chan struct{} // closed when they or others should check again; nil if none waits
}

// A turn is a call's entry in the roster, whose lock guards it.
type turn struct {
	place    int // the index in calls plus 1, or 0
	queued   bool
	reports  int64 // the call's Reports at activeAt
	activeAt time.Time
}

// awaitTurn adds a call to the roster. If its lane stops waiting, the call runs out of turn, or not at all.
func (r *Run) awaitTurn(c *call, solo bool) {
	ro, patience := &r.cfg.Hooks.outputs.running, cmp.Or(max(r.cfg.StallTimeout, 0), turnPatience)
	changed := ro.enter(c, solo, patience)
	if changed == nil {
		return
	}
	defer c.lane.waitFor(errNoTurn)()
	r.waiters.Add(1)
	defer r.waiters.Add(-1)
	for ; changed != nil; changed = ro.enter(c, solo, patience) {
		if !wait(r, c.lane, changed) {
			ro.force(c)
			return
		}
	}
}

// enter adds the call and returns nil, or returns a channel that says when to try again.
func (ro *roster) enter(c *call, solo bool, patience time.Duration) <-chan struct{} {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	if !ro.mustWaitLocked(solo, patience) {
		if ro.addLocked(c); solo {
			ro.solo = c
		}
		return nil
	}
	if solo && !c.turn.queued {
		c.turn.queued = true
		ro.waiting++
	}
	if ro.changed == nil {
		ro.changed = make(chan struct{})
		time.AfterFunc(turnInterval, func() {
			ro.mu.Lock()
			defer ro.mu.Unlock()
			ro.wakeLocked()
		})
	}
	return ro.changed
}

func (ro *roster) mustWaitLocked(solo bool, patience time.Duration) bool {
	if !solo {
		return ro.waiting > 0 || ro.solo != nil && ro.solo.isActive(patience)
	}
	active := false
	for _, c := range ro.calls {
		active = c.isActive(patience) || active // each call's time starts now at the latest
	}
	return active
}

// isActive reports whether the call is neither abandoned nor stalled. The roster's lock is held.
func (c *call) isActive(patience time.Duration) bool {
	if reports := c.Reports(); reports != c.turn.reports || c.turn.activeAt.IsZero() {
		c.turn.reports, c.turn.activeAt = reports, time.Now()
	}
	return !c.slotReleased.Load() && time.Since(c.turn.activeAt) < patience
}

// force adds the call out of turn.
func (ro *roster) force(c *call) {
	ro.mu.Lock()
	defer ro.mu.Unlock()
	ro.addLocked(c)
}

func (ro *roster) addLocked(c *call) {
	if c.turn.queued {
		ro.waiting--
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
	}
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
	if len(ro.calls) == 0 {
		return nil
	}
	s, live := &suspects{tickets: make([]ticket, len(ro.calls))}, 0
	for i, c := range ro.calls {
		if s.tickets[i] = c.ticket(); !c.slotReleased.Load() {
			live++
		}
	}
	s.ambiguous = live > 1
	return s
}
