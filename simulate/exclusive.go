package simulate

import (
	"context"
	"slices"
	"sync"
	"time"
)

// exclusive checks that at most one host at a time holds a resource, such as a partition or the leadership.
type exclusive struct {
	t    *T
	what string

	// allowed returns how long a host may overlap with its successor. If nil, it may not.
	allowed func(who, successor string) time.Duration

	mu        sync.Mutex
	active    map[string][]*turn     // by resource
	failed    map[string]bool        // resources with an overlap; only the first is reported
	excused   int                    // number of allowed overlaps
	last      map[string]string      // the latest holder of each resource
	takeovers map[takeover]time.Time // the latest time of each takeover
}

// A takeover is a change of a resource's holder.
type takeover struct{ from, to string }

// A turn is a period in which a host holds a resource. It ends when its context is canceled.
type turn struct {
	who       string
	successor string
	succeeded time.Time // when the successor began
}

// begin records that a host holds a resource until ctx is canceled.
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

// wantTakeover fails the scenario unless one host has taken over from another since the given time. The overlap
// check alone also passes if no work is done.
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
	// Contexts that are canceled at the same instant are noticed in any order.
	allowed := time.Duration(0)
	if e.allowed != nil && ended.successor != "" && over > 0 {
		if allowed = e.allowed(ended.who, ended.successor); over <= allowed {
			e.excused++
			e.t.Logf("excused: %s continued %s %s for %s after %s began", ended.who, e.what, on, over, ended.successor)
		}
	}
	overlapped := ended.successor != "" && over > allowed && !e.failed[on]
	if overlapped {
		e.failed[on] = true
	}
	e.mu.Unlock()
	if overlapped {
		e.t.Errorf("%s continued %s %s for %s after %s began, want no overlap", ended.who, e.what, on, over, ended.successor)
	}
}
