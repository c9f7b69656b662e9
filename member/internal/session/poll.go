package session

import (
	"context"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

// pollsPerInterval is how many heartbeats a new KIP-848 member sends in each of the brokers' heartbeat intervals.
const pollsPerInterval = 10

// pollAfterJoins sends extra heartbeats after each KIP-848 join.
//
// The previous owners revoke a new member's partitions at their next heartbeats, and nobody consumes those
// partitions until the new member's own next heartbeat. Polling lasts for an interval and a half, because the
// coordinator needs time to compute the assignment, and the owners need time to commit.
func (s *Session) pollAfterJoins(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.admitted:
		}
		s.mu.Lock()
		interval := s.broker.interval
		s.mu.Unlock()
		for range pollsPerInterval * 3 / 2 {
			if !xsync.Sleep(ctx, interval/pollsPerInterval) {
				return
			}
			s.client.ForceRebalance() // with KIP-848, this only sends a heartbeat
		}
	}
}
