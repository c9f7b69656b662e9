//go:build seeded

package simulate

import (
	"slices"
	"sync"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// conversions is the only exception to exclusive ownership. When a KIP-848 member converts a classic group, Kafka
// reassigns the partitions that the last assignment revoked from a cooperative member. That member may still be
// draining them, or may not have received the assignment: ConsumerGroup.fromClassicGroup uses what members were
// assigned, not what they own. The member finds out within its session, or loses the session. Until it has
// drained them it may also start another record, as ByKey does, and so look like the new owner's successor.
type conversions struct {
	c       *Cluster
	session time.Duration

	mu      sync.Mutex
	classic map[string]assignments // by host
}

// assignments holds when a classic member completed its first and its last assignment.
type assignments struct{ first, last time.Time }

// revokes reports whether the assignment next lacks a partition of previous.
func revokes(previous, next []assign.TopicPartitions) bool {
	return slices.ContainsFunc(previous, func(was assign.TopicPartitions) bool {
		i := slices.IndexFunc(next, func(is assign.TopicPartitions) bool { return is.Topic == was.Topic })
		return slices.ContainsFunc(was.Partitions, func(p int32) bool { return i < 0 || !slices.Contains(next[i].Partitions, p) })
	})
}

// settled records that a classic member has an assignment, and has revoked all other partitions.
func (v *conversions) settled(host string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	times := v.classic[host]
	if times.last = time.Now(); times.first.IsZero() {
		times.first = times.last
	}
	v.classic[host] = times
}

// overlap returns how long a member may still handle a partition after its successor started.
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
