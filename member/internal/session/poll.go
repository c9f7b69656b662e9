package session

import (
	"context"
	"time"

	"github.com/groupkit/groupkit/member/internal/lease"
)

// pollsPerInterval is how many heartbeats a new KIP-848 member sends in each of the brokers' heartbeat intervals.
const pollsPerInterval = 10

// hurry has kgo send its next KIP-848 heartbeat in time for the lease. kgo waits a whole interval after each
// response, however long that took.
func (s *Session) hurry(ctx context.Context) {
	for due := (<-chan time.Time)(nil); ; {
		select {
		case <-ctx.Done():
			return
		case <-s.renewed:
			s.mu.Lock()
			settings, interval := s.settings, s.broker.interval
			settings.Session, _ = s.timeoutBoundsLocked()
			s.mu.Unlock()
			due = nil
			if wait := lease.New(settings, *s.synced.Load()).RenewIn(time.Now()); wait < interval {
				due = time.After(max(wait, interval/pollsPerInterval))
			}
		case <-due:
			if s.usesKIP848() {
				s.client.ForceRebalance() // with KIP-848, this only sends a heartbeat
			}
		}
	}
}

// pollAfterJoins sends extra heartbeats after each KIP-848 join.
//
// The previous owners revoke a new member's partitions at their next heartbeats, and nobody consumes those
// partitions until the new member's own next heartbeat. Polling lasts for an interval and a half, because the
// coordinator needs time to compute the assignment, and the owners need time to commit.
func (s *Session) pollAfterJoins(ctx context.Context) {
	for left := 0; ; {
		s.mu.Lock()
		interval := s.broker.interval
		s.mu.Unlock()
		var due <-chan time.Time
		if left > 0 && interval > 0 {
			due = time.After(interval / pollsPerInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-s.admitted:
			left = pollsPerInterval * 3 / 2
		case <-due:
			// In an outage, extra heartbeats would bypass kgo's backoff and use up its retries.
			left--
			if !s.heartbeats.Failing() {
				s.client.ForceRebalance() // with KIP-848, this only sends a heartbeat
			}
		}
	}
}
