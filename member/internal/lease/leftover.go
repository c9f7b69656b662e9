package lease

import "time"

// A group with server-side assignment gives a classic member a rebalance timeout to rejoin, and another to sync
// (GroupMetadataManager.scheduleConsumerGroupJoinTimeoutIfAbsent and scheduleConsumerGroupSyncTimeout). Neither
// the conversion to a classic group nor a classic rebalance cancels those timers. If the group has been converted
// again when one fires, it evicts the member. That conversion may come too late for the member to notice, so no
// lease covers the time in which such a timer may fire.

// errLeftoverTimer is ErrExpired for a lease that ended before that time.
var errLeftoverTimer error = expiryError("the lease is interrupted, because the group left KIP-848 during a rebalance, whose timeout could still evict the member")

// leftoverTimers is the time in which the timers may fire. The zero value means that there are none.
type leftoverTimers struct{ from, until time.Time }

// add includes the timers of a rebalance that began after stable, and has just ended.
func (t *leftoverTimers) add(stable time.Time, timeout time.Duration) {
	now := time.Now()
	if now.After(t.until) {
		t.from = stable.Add(timeout)
	}
	t.until = now.Add(timeout)
}

// limit returns the limit of a lease that counts from the given time, or zero.
func (t leftoverTimers) limit(from time.Time) time.Time {
	if from.After(t.until) {
		return time.Time{}
	}
	return t.from
}
