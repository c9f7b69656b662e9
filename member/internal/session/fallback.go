package session

import (
	"context"
	"fmt"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/membership"
	"github.com/groupkit/groupkit/member/internal/request"
)

// When the last KIP-848 member leaves, Kafka stores a stable classic group with the target assignment, and starts
// a rebalance only in memory. After a coordinator failover, a partition can thus have two owners or none.
//
// A classic.Group prevents both in its balancer. A KIP-848 member that has fallen back to the classic protocol
// cannot, because kgo uses KIP-848 only with its own balancers.

var errLeftOver = fmt.Errorf("%w: the group returned to the classic protocol, and others may still own the assigned partitions", lease.ErrLost)

// CheckNewPartitions returns an error if a member that has fallen back must not start the partitions that it was
// just assigned. Returned from kgo.OnOffsetsFetched, the error makes kgo drop all partitions and rejoin.
func (s *Session) CheckNewPartitions(ctx context.Context) error {
	for s.isConvertedFallback() {
		serverSide, err := s.probeGroup(ctx)
		switch {
		case serverSide || request.IsRejected(err):
			return nil
		case err == nil:
			return errLeftOver
		case !xtime.Sleep(ctx, s.settings.Heartbeat):
			return ctx.Err()
		}
	}
	return nil
}

// rejoinAfterDowngrade triggers a rebalance if the group has returned to the classic protocol without one.
func (s *Session) rejoinAfterDowngrade(ctx context.Context) {
	for xtime.Sleep(ctx, s.settings.Session) {
		before := s.membership.State()
		if !s.isConvertedFallback() || before.Phase != membership.Settled {
			continue
		}
		serverSide, err := s.probeGroup(ctx)
		if err == nil && !serverSide && s.membership.State() == before {
			s.client.ForceRebalance()
		}
	}
}

// isConvertedFallback reports whether the member has fallen back, and has its assignment from the broker.
func (s *Session) isConvertedFallback() bool {
	return s.cfg.Classic == nil && s.membership.State().AssignedByBroker()
}
