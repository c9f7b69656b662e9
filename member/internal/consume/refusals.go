package consume

import (
	"cmp"
	"sync"
	"time"
)

const (
	// refusalTime is how long a partition stays refused after its stalled call has returned. Such a call
	// usually returns as soon as it is canceled, which is before the partition has moved.
	refusalTime = 5 * time.Minute
	// maxRefusalTime limits the doubling of refusalTime.
	maxRefusalTime = 24 * time.Hour
	// refusalMemory is how long after the end of a refusal another stall doubles its duration.
	refusalMemory = time.Hour
)

// A stallState says what has become of a stalled call.
type stallState int

const (
	stallHanging  stallState = iota // it is still running
	stallReturned                   // the next call may stall too
	stallResolved                   // the partition has started on this member after all
)

// refusals tracks the partitions that other members should take, because of StallRelease.
//
// A record that stalls every member moves until all of them refuse it. Repeated refusals last longer, so
// that this also happens in a group where the first would expire before the last begins. The last owner
// then repeats its request with backoff, because the others may have recovered.
//
// A refusal lasts refusalTime after the stalled call has returned, and doubles with each stall within refusalMemory.
// An expiry triggers a rebalance only if the member got nothing in exchange, and would otherwise stay underused.
type refusals struct {
	owns    func(topicPartition) bool
	owned   func() int     // the number of owned partitions
	changed func(now bool) // see Config.RefusedChanged

	mu      sync.Mutex // held during owns, owned and refusal.state
	entries map[topicPartition]*refusal
}

type refusal struct {
	state    func() stallState // nil once the refusal has expired
	stalled  time.Time         // when the call was last seen hanging
	duration time.Duration     // from stalled to the expiry
	owned    int               // partitions that the member had when it first told the leader

	requested time.Time     // when the refusal last triggered a rebalance
	backoff   time.Duration // from requested to the next request
}

func (r *refusal) isActive() bool { return r.state != nil }

func newRefusals(owns func(topicPartition) bool, owned func() int, changed func(now bool)) *refusals {
	return &refusals{owns: owns, owned: owned, changed: changed, entries: make(map[topicPartition]*refusal)}
}

// add refuses a partition whose call has just stalled. The next update tells the leader.
func (rs *refusals) add(tp topicPartition, state func() stallState) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.entries[tp]
	switch {
	case r == nil:
		r = &refusal{duration: refusalTime}
	case !r.isActive():
		r = &refusal{duration: min(2*r.duration, maxRefusalTime)}
	}
	r.state = state
	r.stalled = time.Now()
	rs.entries[tp] = r
}

// update withdraws the refusals that have ended, and triggers one rebalance for all that need one.
func (rs *refusals) update() {
	var withdrawn, requested bool
	now := time.Now()
	rs.mu.Lock()
	for tp, r := range rs.entries {
		if !r.isActive() {
			if now.Sub(r.stalled) >= r.duration+refusalMemory {
				delete(rs.entries, tp)
			}
			continue
		}
		state := r.state()
		if state == stallHanging {
			r.stalled = now
		}
		keepsStalling := r.stalled.Sub(r.requested) >= r.backoff && rs.owns(tp)
		switch {
		case state == stallResolved:
			delete(rs.entries, tp)
			withdrawn = true
		case now.Sub(r.stalled) >= r.duration:
			r.state = nil
			requested = requested || rs.owned() < r.owned
			withdrawn = true
		case r.requested.IsZero() || keepsStalling:
			r.owned = cmp.Or(r.owned, rs.owned())
			r.requested = now
			r.backoff = min(2*max(r.backoff, r.duration), maxRefusalTime)
			requested = true
		}
	}
	rs.mu.Unlock()
	if withdrawn || requested {
		rs.changed(requested)
	}
}

// list returns the refused partitions by topic.
func (rs *refusals) list() map[string][]int32 {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	refused := make(map[string][]int32)
	for tp, r := range rs.entries {
		if r.isActive() {
			refused[tp.Topic] = append(refused[tp.Topic], tp.Partition)
		}
	}
	return refused
}
