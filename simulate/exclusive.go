package simulate

import (
	"context"
	"slices"
	"sync"
	"time"
)

// exclusive checks that whoever does a thing stops before another one begins.
type exclusive struct {
	t    *T
	what string

	// allowed is how long one may go on after another began, 0 if nil.
	allowed func(who, successor string) time.Duration

	mu        sync.Mutex
	active    map[string][]*turn     // by what it is done to
	failed    map[string]bool        // what two did it to, of which the first time is reported
	excused   int                    // overlaps that were allowed
	last      map[string]string      // who began last, by what it is done to
	takeovers map[takeover]time.Time // when each last happened
}

// A takeover is that one host begins what another did before it.
type takeover struct{ from, to string }

// A turn is the time in which one does the thing: until its context ends.
type turn struct {
	who       string
	successor string
	succeeded time.Time // when another one began
}

// begin notes that somebody acts on something until ctx ends.
func (e *exclusive) begin(ctx context.Context, on, who string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.active == nil {
		e.active, e.failed = map[string][]*turn{}, map[string]bool{}
		e.last, e.takeovers = map[string]string{}, map[takeover]time.Time{}
	}
	if from := e.last[on]; from != who {
		e.last[on], e.takeovers[takeover{from, who}] = who, time.Now()
	}
	for _, other := range e.active[on] {
		if other.who != who && other.successor == "" {
			other.successor, other.succeeded = who, time.Now()
		}
	}
	now := &turn{who: who}
	e.active[on] = append(e.active[on], now)
	context.AfterFunc(ctx, func() { e.end(on, now) })
}

// wantTakeover fails the scenario unless one host has taken over from another since the given time. A
// scenario in which nobody does any work has no overlap either.
func (e *exclusive) wantTakeover(from, to string, since time.Time) {
	e.mu.Lock()
	at, happened := e.takeovers[takeover{from, to}]
	e.mu.Unlock()
	if !happened || at.Before(since) {
		e.t.Errorf("%s has not taken over %s from %s in the last %s, want a takeover", to, e.what, from, time.Since(since))
	}
}

func (e *exclusive) end(on string, ended *turn) {
	e.mu.Lock()
	i := slices.Index(e.active[on], ended)
	e.active[on] = slices.Delete(e.active[on], i, i+1)
	over := time.Since(ended.succeeded)
	// Contexts that end in the same moment are noticed one after another.
	allowed := time.Duration(0)
	if e.allowed != nil && ended.successor != "" && over > 0 {
		if allowed = e.allowed(ended.who, ended.successor); over <= allowed {
			e.excused++
		}
	}
	overlapped := ended.successor != "" && over > allowed && !e.failed[on]
	if overlapped {
		e.failed[on] = true
	}
	e.mu.Unlock()
	if overlapped {
		e.t.Errorf("%s went on %s %s for %s after %s had begun to", ended.who, e.what, on, over, ended.successor)
	}
}
