package session

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/membership"
	"github.com/groupkit/groupkit/member/internal/request"
)

var (
	errConverted       = fmt.Errorf("%w: the group changed its protocol while the partition was being revoked", lease.ErrLost)
	errJoinInterrupted = fmt.Errorf("%w: a KIP-848 member interrupted a rebalance, and may have been assigned this member's partitions", lease.ErrLost)
)

// joinInterrupted handles a JoinGroup that got REBALANCE_IN_PROGRESS, which means that a KIP-848 member has tried to
// convert the group. kgo joins again and keeps its partitions, although their next owners may not wait for it.
//
// If the group was converted, beginSync then drops the partitions. Otherwise the handlers resume after the
// rebalance. A term has a lease of its own, and continues.
func (s *Session) joinInterrupted() {
	if s.membership.State().ConversionMayFreePartitions() {
		s.Suspend(errJoinInterrupted)
	}
}

// endJoin handles a successful JoinGroup. One that arrives after the conversion is not interrupted, but the member's
// partitions may be gone all the same.
func (s *Session) endJoin(serverSide bool) {
	before := s.membership.State()
	isNewlyConverted := serverSide && before.JoinedAs == membership.Classic
	if isNewlyConverted && before.MissedSync() {
		s.Suspend(errJoinInterrupted)
	}
	s.membership.EndJoin(serverSide)
}

// beginSync records a SyncGroup request, or rejects it if the member may have been evicted unnoticed.
//
// A group with server-side assignment evicts a member whose JoinGroup is late, but then silently admits
// it under the same ID. The client would keep partitions that others have owned since. The error makes it drop
// them without a commit, and rejoin. Leaving would not do: a delayed LeaveGroup could evict the member after it
// has rejoined.
func (s *Session) beginSync(as membership.Identity) error {
	l, suspended := s.keeper.Current()
	stopped := suspended != nil && suspended != lease.ErrUnconfirmed
	// An unconfirmed lease expires too. No handler has run under it, but the member has read its start offsets.
	leaseEnded := l != nil && (stopped || l.Expired(time.Now()))
	if leaseEnded && s.membership.State().MayBeReadmitted(as.Generation) {
		s.keeper.Suspend(l, fmt.Errorf("%w: %w", lease.ErrLost, lease.ErrReadmitted))
		return lease.ErrReadmitted
	}
	s.membership.BeginSync(as)
	return nil
}

// WatchRevocation probes the group's type once per heartbeat interval while a classic member revokes the
// partitions that its assignment omits. If the type changes before stop has returned, it calls lost.
//
// A conversion in either direction keeps what members are assigned, not what they own
// (ConsumerGroup.fromClassicGroup, ClassicGroup.fromConsumerGroup). The next owner then does not wait.
func (s *Session) WatchRevocation(lost func(cause error)) (stop func()) {
	state := s.membership.State()
	if state.Phase != membership.Revoking {
		return func() {}
	}
	ctx, cancel := context.WithCancel(s.ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for xtime.Sleep(ctx, s.settings.Pace()) {
			if converted, _ := s.probeConversion(ctx, state.JoinedAs); converted {
				s.membership.SetGroupType(!state.JoinedAs.ServerSide())
				lost(errConverted)
				return
			}
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

func (s *Session) probeConversion(ctx context.Context, from membership.Protocol) (converted bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.settings.Session/3)
	defer cancel()
	_, groupType, err := request.ProbeGroup(ctx, s.cfg.Channel.Coordinator(channel.Normal))
	if from.ServerSide() {
		return groupType == request.Classic, err
	}
	return groupType == request.ServerSide, err
}
