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

// heartbeat is the lease.Source for the protocol in use.
func (s *Session) heartbeat(ctx context.Context, suspended error) (sent time.Time, result error) {
	defer func() { s.noteConfirmation(ctx, suspended, sent, result) }()
	if s.usesKIP848() {
		return s.heartbeats.Confirm(ctx, s.cfg.Channel)
	}
	source := lease.Classic{Route: s.cfg.Channel.Coordinator(channel.Urgent), Settings: s.settings, Identity: s.client.GroupMetadata, Interpret: s.interpret}
	id, _ := s.client.GroupMetadata()
	if suspended == nil {
		return source.Heartbeat(ctx, id)
	}
	// Retries can take much longer than a session, and must not hide that handlers are waiting.
	overdue := time.AfterFunc(s.settings.Session, func() { s.noteConfirmation(ctx, suspended, time.Time{}, context.DeadlineExceeded) })
	defer overdue.Stop()
	if sent, result = s.confirm(ctx, source, id, suspended); lease.Accepted(result) {
		s.mu.Lock()
		defer s.mu.Unlock()
		sent = s.recent.Extend(s.settings, id, sent)
	}
	return sent, result
}

func (s *Session) confirm(ctx context.Context, source lease.Classic, id string, suspended error) (sent time.Time, result error) {
	if synced := s.synced.Load(); suspended == lease.ErrUnconfirmed && synced != nil {
		ctx, cancel := context.WithDeadline(ctx, synced.Add(s.settings.Rebalance))
		defer cancel()
		sent, result = source.ConfirmSynced(ctx, id)
		if ctx.Err() == nil {
			return sent, result
		}
	}
	return source.Confirm(ctx, id)
}

// acknowledged applies a classic heartbeat of kgo that the coordinator has accepted. It travels on another
// connection than ours, so together they keep a lease that either alone would lose.
func (s *Session) acknowledged(req *kmsg.HeartbeatRequest, sent time.Time, stable bool) {
	if id, _ := s.cfg.Channel.Client().GroupMetadata(); id != req.MemberID {
		return
	}
	result := lease.ErrRebalancing
	if stable && s.interpret(req.Generation, nil) == nil {
		s.mu.Lock()
		s.recent.Add(req.MemberID, sent)
		s.mu.Unlock()
		result = nil
	}
	if l, suspended := s.keeper.Current(); l != nil && suspended == nil {
		l.Renew(sent, result)
	}
	if s.cfg.Classic != nil {
		s.cfg.Classic.Acknowledged(req.MemberID, sent, result)
	}
}

// noteConfirmation records and logs why a heartbeat leaves the handlers suspended.
func (s *Session) noteConfirmation(ctx context.Context, suspended error, sent time.Time, result error) {
	var err error
	unreachable := s.cfg.Channel.CoordinatorErr()
	switch l, _ := s.keeper.Current(); {
	case suspended == nil || l == nil || errors.Is(ctx.Err(), context.Canceled) || errors.Is(result, lease.ErrLost):
	case !lease.Accepted(result) && kgox.IsRefusal(unreachable):
		err = fmt.Errorf("cannot confirm the lease with the coordinator: %w", unreachable)
	case !lease.Accepted(result):
		if !errors.Is(result, kerr.IllegalGeneration) { // a JoinGroup response is in flight
			err = fmt.Errorf("cannot confirm the lease with the coordinator; if it is slow, raise kgo.SessionTimeout: %w", result)
		}
	case !s.usesKIP848() && time.Since(sent) >= l.Length():
		err = fmt.Errorf("cannot confirm the lease, because the coordinator responds too slowly for a session timeout of %s; raise kgo.SessionTimeout", s.settings.Session)
	}
	s.mu.Lock()
	s.unconfirmed = err
	warn := err != nil && s.warnings.Allow(err)
	s.mu.Unlock()
	if warn {
		s.cfg.Logger.Warn("handlers wait for the coordinator", "group", s.cfg.Group, "err", err)
	}
}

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
