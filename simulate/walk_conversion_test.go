//go:build seeded

package simulate

import (
	"sync"
	"time"
)

// conversions is the only exception to exclusive ownership. When a KIP-848 member converts a classic
// group, Kafka gives away the partitions that the last assignment took from a cooperative member, which may
// still drain them, or not have received that assignment: ConsumerGroup.fromClassicGroup goes by what
// members were assigned, not by what they own. Such a member is told within its session, or loses it.
// Until then it may also begin another record, and so looks like the successor of the new owner.
type conversions struct {
	c       *Cluster
	session time.Duration

	mu      sync.Mutex
	classic map[string]assignments // by host
}

// assignments are the times at which a classic member was first and last told its partitions.
type assignments struct{ first, last time.Time }

// assigned notes that a classic member was told its partitions.
func (v *conversions) assigned(host string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	times := v.classic[host]
	if times.last = time.Now(); times.first.IsZero() {
		times.first = times.last
	}
	v.classic[host] = times
}

// overlap returns how long a member may still handle a partition after its successor began to.
func (v *conversions) overlap(who, successor string) time.Duration {
	_, converted := v.c.conversions()
	if time.Since(converted) >= 2*v.session {
		return 0
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	before := func(at time.Time) bool { return !at.IsZero() && at.Before(converted) }
	if before(v.classic[who].first) || before(v.classic[successor].last) {
		return v.session + longestWork
	}
	return 0
}

// rewind reports whether a member may commit below the offset of another: either may commit last.
func (v *conversions) rewind(who, other string) bool {
	return v.overlap(who, other) > 0 || v.overlap(other, who) > 0
}
