package session

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/lease"
)

// A leaseState says what a heartbeat has to prove. Handlers run only under a valid lease, which any accepted
// heartbeat renews. In the other states the member may have been evicted, so handlers wait for a confirmation: a
// heartbeat that proves that it was not.
type leaseState int

const (
	leaseValid     leaseState = iota
	leaseNew                  // a classic member has joined, and awaits its first confirmation
	leaseSuspended            // for any other cause, such as an expiry or a rejected commit
)

// leaseStateOf takes the keeper's reason why no work may run, which is nil under a valid lease.
func leaseStateOf(suspended error) leaseState {
	switch suspended {
	case nil:
		return leaseValid
	case lease.ErrUnconfirmed:
		return leaseNew
	}
	return leaseSuspended
}

// heartbeat is the lease.Source for the protocol in use. lease.Accepted tells whether the result shows that the
// member is in the group: that includes lease.ErrRebalancing as well as nil.
func (s *Session) heartbeat(ctx context.Context, suspended error) (sent time.Time, result error) {
	state := leaseStateOf(suspended)
	defer func() { s.noteConfirmation(ctx, state, sent, result) }()
	if s.usesKIP848() {
		return s.heartbeats.Confirm(ctx, s.cfg.Channel)
	}
	return s.classicHeartbeat(ctx, state)
}

// classicHeartbeat renews a valid lease, and confirms any other.
func (s *Session) classicHeartbeat(ctx context.Context, state leaseState) (sent time.Time, result error) {
	source := lease.Classic{
		Route:     s.cfg.Channel.Coordinator(channel.Urgent),
		Settings:  s.settings,
		Identity:  s.client.GroupMetadata,
		Interpret: s.interpret,
	}
	id, _ := s.client.GroupMetadata()
	if state == leaseValid {
		sent, result = source.Heartbeat(ctx, id)
		if s.cfg.Classic != nil { // so that a leader's term need not send its own
			s.cfg.Classic.Acknowledged(id, sent, result)
		}
		return sent, result
	}

	// Retries can take much longer than a session, and must not hide that handlers are waiting.
	overdue := time.AfterFunc(s.settings.Session, func() {
		s.noteConfirmation(ctx, state, time.Time{}, context.DeadlineExceeded)
	})
	defer overdue.Stop()
	sent, result = s.confirm(ctx, source, id, state)
	if !lease.Accepted(result) {
		return sent, result
	}

	// A slow confirmation alone would give an expired lease, so kgo's heartbeats since then count too.
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.recent.Extend(s.settings, id, sent), result
}

// confirm sends a classic confirmation. For a rebalance timeout after its SyncGroup, a new member cannot have
// missed a rebalance, so it need not probe for a loading coordinator first.
func (s *Session) confirm(ctx context.Context, source lease.Classic, id string, state leaseState) (sent time.Time, result error) {
	synced := s.synced.Load()
	if state == leaseNew && synced != nil {
		justSynced, cancel := context.WithDeadline(ctx, synced.Add(s.settings.Rebalance))
		defer cancel()
		sent, result = source.ConfirmSynced(justSynced, id)
		if justSynced.Err() == nil {
			return sent, result
		}
	}
	return source.Confirm(ctx, id)
}

// acknowledged applies a classic heartbeat of kgo that the coordinator has accepted. It travels on another
// connection than ours, so together they keep a lease that either alone would lose.
func (s *Session) acknowledged(req *kmsg.HeartbeatRequest, sent time.Time, stable bool) {
	id, _ := s.cfg.Channel.Client().GroupMetadata()
	if id != req.MemberID {
		return
	}
	result := lease.ErrRebalancing
	if stable && s.interpret(req.Generation, nil) == nil {
		s.mu.Lock()
		s.recent.Add(req.MemberID, sent)
		s.mu.Unlock()
		result = nil
	}
	l, suspended := s.keeper.Current()
	if l != nil && suspended == nil { // only a confirmation ends a suspension
		l.Renew(sent, result)
	}
	if s.cfg.Classic != nil {
		s.cfg.Classic.Acknowledged(req.MemberID, sent, result)
	}
}

// noteConfirmation records and logs why a heartbeat leaves the handlers suspended.
func (s *Session) noteConfirmation(ctx context.Context, state leaseState, sent time.Time, result error) {
	err := s.whyUnconfirmed(ctx, state, sent, result)
	s.mu.Lock()
	s.unconfirmed = err
	warn := err != nil && s.warnings.Allow(err)
	s.mu.Unlock()
	if warn {
		s.cfg.Logger.Warn("handlers wait for the coordinator", "group", s.cfg.Group, "err", err)
	}
}

// whyUnconfirmed explains why a heartbeat did not confirm the lease. It returns nil if the user has nothing to fix.
func (s *Session) whyUnconfirmed(ctx context.Context, state leaseState, sent time.Time, result error) error {
	unreachable := s.cfg.Channel.CoordinatorErr()
	l, _ := s.keeper.Current()
	accepted := lease.Accepted(result)
	switch {
	case state == leaseValid || l == nil:
		return nil // there is no lease to confirm
	case errors.Is(ctx.Err(), context.Canceled):
		return nil // the result says nothing about the coordinator
	case errors.Is(result, lease.ErrLost):
		return nil // the keeper reports a loss as the cause of the suspension
	case !accepted && kgox.IsRefusal(unreachable):
		return fmt.Errorf("cannot confirm the lease with the coordinator: %w", unreachable)
	case !accepted && errors.Is(result, kerr.IllegalGeneration):
		return nil // a JoinGroup response is in flight
	case !accepted:
		return fmt.Errorf("cannot confirm the lease with the coordinator; if it is slow, raise kgo.SessionTimeout: %w", result)
	case !s.usesKIP848() && time.Since(sent) >= l.Length(): // accepted, but its lease has already expired
		return fmt.Errorf("cannot confirm the lease, because the coordinator responds too slowly for a session timeout of %s; raise kgo.SessionTimeout", s.settings.Session)
	}
	return nil
}

// interpret is lease.Classic.Interpret: a heartbeat that succeeds while the member rejoins counts as a rebalance.
func (s *Session) interpret(generation int32, result error) error {
	switch {
	case s.cfg.Classic != nil:
		return s.cfg.Classic.InterpretHeartbeat(generation, result)
	case result == nil && s.Rejoining():
		return lease.RebalancingIn(generation)
	}
	return result
}

// WhileInContact returns a context that is canceled once a classic member has no lease, and kgo's heartbeats have
// failed for as long as a lease lasts. kgo retries them for longer, but a shutdown should not wait for that.
func (s *Session) WhileInContact(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		defer cancel()
		for s.isInContact() && xtime.Sleep(ctx, s.settings.Pace()/10) {
		}
	})
	return ctx, func() {
		cancel()
		watching.Wait()
	}
}

func (s *Session) isInContact() bool {
	heard := s.heard.Load()
	sendsHeartbeats := heard != nil && !s.Rejoining()
	if !sendsHeartbeats || s.Status().Lease > 0 {
		return true
	}
	return time.Since(*heard) < lease.New(s.settings, *heard).Length()
}
