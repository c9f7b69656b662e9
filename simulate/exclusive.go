package simulate

import (
	"context"
	"slices"
	"sync"
	"time"
)

// exclusive checks that at most one host at a time holds a resource, such as a partition or the leadership.
type exclusive struct {
	t    reporter
	what string

	// allowed returns how long a host may overlap with its successor on a resource. If nil, it may not.
	allowed func(on, who, successor string) time.Duration

	mu        sync.Mutex
	active    map[string][]*turn     // by resource
	failed    map[string]bool        // resources with an overlap; only the first is reported
	excused   int                    // number of allowed overlaps
	last      map[string]string      // the latest holder of each resource
	takeovers map[takeover]time.Time // the latest time of each takeover
}

// A reporter is the part of [T] that a check needs.
type reporter interface {
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
}

// A takeover is a change of a resource's holder.
type takeover struct{ from, to string }

// A turn is a period in which a host holds a resource. It ends when its context is canceled.
type turn struct {
	who        string
	succeeded  time.Time // when the first successor began
	successors []*turn   // other hosts' turns that began during this one, until they are excused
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
	now := &turn{who: who}
	for _, other := range e.active[on] {
		if other.who == who {
			continue
		}
		other.successors = append(other.successors, now)
		if other.succeeded.IsZero() {
			other.succeeded = time.Now()
		}
	}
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
	// An allowed overlap also ends with the later turn, such as a former owner's last handler call.
	for _, other := range e.active[on] {
		if i := slices.Index(other.successors, ended); i >= 0 && e.excuse(on, other, ended) {
			other.successors = slices.Delete(other.successors, i, i+1)
		}
	}
	// Contexts that are canceled at the same instant are noticed in any order.
	over := time.Since(ended.succeeded)
	overlapped := len(ended.successors) > 0 && over > 0 && !e.excuse(on, ended, ended.successors[0]) && !e.failed[on]
	if overlapped {
		e.failed[on] = true
	}
	e.mu.Unlock()
	if overlapped {
		e.t.Errorf("%s continued %s %s for %s after %s began, want no overlap", ended.who, e.what, on, over, ended.successors[0].who)
	}
}

// excuse reports whether an overlap that ends now is allowed, and counts it if so.
func (e *exclusive) excuse(on string, earlier, later *turn) bool {
	if e.allowed == nil {
		return false
	}
	over, allowed := time.Since(earlier.succeeded), e.allowed(on, earlier.who, later.who)
	if allowed == 0 || over > allowed {
		return false
	}
	e.excused++
	e.t.Logf("excused: %s continued %s %s for %s after %s began", earlier.who, e.what, on, over, later.who)
	return true
}
