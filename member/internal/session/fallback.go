package session

import (
	"context"
	"errors"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/membership"
	"github.com/groupkit/groupkit/member/internal/request"
)

// When the last KIP-848 member leaves, Kafka stores a stable classic group with the target assignment, and starts
// a rebalance only in memory. After a coordinator failover, a partition can thus have two owners or none.
//
// A classic.Group prevents both in its balancer. A KIP-848 member that has fallen back to the classic protocol
// cannot, because kgo uses KIP-848 only with its own balancers.

var errLeftOver = errors.New("the group returned to the classic protocol, and others may still own the assigned partitions")

// NoteNewPartitions records that an assignment has added partitions. A rebalance can interrupt their check,
// which then has to follow that rebalance.
func (s *Session) NoteNewPartitions() {
	if s.isConvertedFallback() {
		s.unchecked.Store(true)
	}
}

// CheckNewPartitions returns an error if a member that has fallen back must not start the partitions that it was
// just assigned. Returned from kgo.OnOffsetsFetched, the error makes kgo drop all partitions and rejoin.
func (s *Session) CheckNewPartitions(ctx context.Context) error {
	for s.unchecked.Load() {
		state := s.membership.State()
		if last := s.leftOver.Load(); last != nil && last.Synced == state.Synced {
			break // rejoining has changed nothing, so the probe is wrong about this broker
		}
		downgraded, err := s.probeConversion(ctx, membership.Converted)
		switch {
		case downgraded:
			s.leftOver.Store(&state)
			return errLeftOver
		case err == nil || request.IsRejected(err):
			s.unchecked.Store(false)
		case !xtime.Sleep(ctx, s.settings.Pace()):
			return ctx.Err()
		}
	}
	return nil
}

// HasRejectedAssignment reports whether CheckNewPartitions has failed for the current assignment. kgo then reports
// a loss, but the member is still in its group and can commit.
func (s *Session) HasRejectedAssignment() bool {
	rejected := s.leftOver.Load()
	return rejected != nil && *rejected == s.membership.State()
}

// rejoinAfterDowngrade triggers a rebalance if the group has returned to the classic protocol without one.
func (s *Session) rejoinAfterDowngrade(ctx context.Context) {
	for xtime.Sleep(ctx, s.settings.Session) {
		before := s.membership.State()
		if !s.isConvertedFallback() || before.Phase != membership.Settled {
			continue
		}
		downgraded, _ := s.probeConversion(ctx, membership.Converted)
		if downgraded && s.membership.State() == before {
			s.client.ForceRebalance()
		}
	}
}

// isConvertedFallback reports whether the member has fallen back, and has its assignment from the broker.
func (s *Session) isConvertedFallback() bool {
	return s.cfg.Classic == nil && s.membership.State().AssignedByBroker()
}
