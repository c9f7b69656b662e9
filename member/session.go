package member

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrRevoked is the context.Cause of a handler that is still running
// Config.DrainTimeout after its partition was revoked.
var ErrRevoked = errors.New("the partition was revoked")

// ErrFenced means that another process has the member's instance ID. With the
// classic protocol the older process gets this error; with KIP-848, the newer
// process does.
var ErrFenced = errors.New("another process has this member's instance id")

// errUnconfirmed holds the handlers of a member that was just taken in: its lease begins with a
// heartbeat, see lease.
var errUnconfirmed = errors.New("the coordinator has not acknowledged the member since it joined")

// session keeps the lease under which handlers run: the same as a leader's, for a
// follower's partitions too are given to others when the coordinator does not hear of it.
type session struct {
	m       *Member
	changed chan struct{} // capacity 1
	hosted  chan struct{} // capacity 1; gets a value when the member begins to speak KIP-848

	mu       sync.Mutex
	settings settings // of the client; in KIP-848 the brokers' session timeout, once it is known
	broker   brokerTiming

	lease *lease // nil before the member is in the group, and in the classic protocol from its last partition given up to the end of the round
	held  error  // why no handler may run under the lease; nil when they may
	out   error  // why the member is out of the group; nil when it is in, or never was
	in    bool   // it was assigned something, if only nothing, and is not out since

	settled time.Time // when the last cooperative round ended; zero if another need not be expected

	refused    time.Time     // when the coordinator last rejected the instance id; zero if it does not
	refusedFor time.Duration // how long it has been seen to

	admitted string // the member id that last got an assignment

	synced atomic.Pointer[time.Time] // when the request was sent that the group last took this member in with; in KIP-848 the last successful heartbeat
}

// current returns the lease that handlers run under, and whether none may run.
func (s *session) current() (l *lease, held bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lease, s.held != nil
}

// ended returns why handlers under the lease must end, nil when they may go on.
func (s *session) ended(l *lease) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lease != l {
		return ErrLost
	}
	return s.held
}

// joined: a round ended, or brokers assigned something, if only nothing, and the member is
// in the group under id. It reports whether it was in before.
func (s *session) joined(id string) (was bool) {
	from := time.Now()
	if sent := s.synced.Load(); sent != nil {
		from = *sent
	}
	s.mu.Lock()
	was, s.in, s.out, s.refused, s.admitted = s.in, true, nil, time.Time{}, id
	classic := !s.m.speaksKIP848.Load()
	s.settled = time.Time{}
	s.settings.session, _ = s.timeoutBoundsLocked()
	if classic && !s.m.hooks.isEager() {
		s.settled = time.Now()
	}
	switch {
	case s.lease == nil:
		if s.lease, s.held = newLease(s.settings, from), nil; classic {
			s.held = errUnconfirmed
		}
	case classic:
		s.lease.settle(from)
	default:
		// kgo says so too, with nothing new, when the coordinator refused its
		// heartbeats for a while. Only heartbeatFinished renews the lease.
	}
	s.mu.Unlock()
	s.notify()
	return was
}

// lost: the member is out of the group. It reports whether it was in.
func (s *session) lost(why error) (was bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was = s.in
	if was || s.out == nil || why != ErrLost { // which is to lose partitions, and does not say why
		s.out = why
	}
	s.in, s.lease, s.held = false, nil, nil
	return was
}

// isDuplicate reports whether err, with which the member of the given id lost or was refused its
// membership, proves that another live process has the instance id.
//
// The coordinator may hold the id for a dead process until its session expires. On KIP-848 it then
// returns UNRELEASED_INSTANCE_ID. On the classic protocol it returns FENCED_INSTANCE_ID if it took
// over before the member's first SyncGroup, which is what stores the new member id. Both errors
// prove a duplicate only if they outlast that session, because no request shows whether a member is
// alive. Each failover restarts the session; moved is when the member last noticed one.
func (s *session) isDuplicate(err error, id string, moved time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	fenced := errors.Is(err, kerr.FencedInstanceID)
	switch {
	case fenced && id == s.admitted:
		return true
	// Kafka also rejects a member whose own join was stored but not acknowledged. Only the message says so.
	case !fenced && (!errors.Is(err, kerr.UnreleasedInstanceID) || id != "" && strings.Contains(err.Error(), "owned by "+id)):
		s.refused = time.Time{}
		return false
	case s.refused.IsZero() || s.refused.Before(moved):
		s.refused, s.refusedFor = time.Now(), 0
	}
	_, session := s.timeoutBoundsLocked()
	// A late response says nothing about the time that it took to arrive.
	s.refused, s.refusedFor = time.Now(), s.refusedFor+min(time.Since(s.refused), session/4)
	return s.refusedFor > (1+unnoticedFailovers)*session+session/4
}

// unnoticedFailovers is how many failovers a member allows for when it waits for its instance id. One
// that returns to the same broker between two requests leaves no trace in their responses.
const unnoticedFailovers = 2

// idle: the member has no partition. After the round it gets a new lease. In KIP-848, where
// nothing says as much, the lease stays.
func (s *session) idle() {
	if s.m.speaksKIP848.Load() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lease, s.held = nil, nil
}

// state returns whether the member is in the group, why it is out, and why its handlers
// are held.
func (s *session) state() (in bool, out, held error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.in, s.out, s.held
}

func (s *session) notify() { signal(s.changed) }

// keep sends heartbeats while the member has partitions, and ends the contexts of
// handlers when the coordinator does not acknowledge them. It goes on, and lets the
// handlers go on, when it does again.
func (s *session) keep(ctx context.Context, heartbeat func(context.Context) (sent time.Time, err error)) {
	m := s.m
	var asked *lease      // the last one for which a heartbeat was sent
	var pausing time.Time // since when the next is waited for, which no assignment puts off
	for {
		l, held := s.current()
		var due <-chan time.Time
		if l != nil {
			if pausing.IsZero() {
				pausing = time.Now()
			}
			wait := min(l.pause(m.settings.interval)-time.Since(pausing), s.untilAsked(time.Now()))
			switch {
			case l != asked && s.ended(l) == errUnconfirmed:
				wait = 0 // handlers wait for it
			case !held:
				wait = min(wait, l.left(time.Now()))
			}
			due = time.After(wait)
		}
		select {
		case <-ctx.Done():
			return
		case <-s.changed:
			continue
		case <-due:
			pausing = time.Time{}
		}
		limit := min(m.settings.session, 3*m.settings.interval)
		switch now := time.Now(); {
		case held:
		case l.ended(now):
			s.hold(l, ErrLeaseExpired)
			continue
		default:
			limit = l.left(now)
		}
		asked = l
		call, cancel := context.WithTimeout(ctx, limit)
		sent, err := prompt(call, heartbeat)
		cancel()
		switch {
		case errors.Is(err, ErrLost):
			s.hold(l, err)
		case held && (err == nil || errors.Is(err, errRebalancing)):
			s.release(l, sent, err)
		default: // which does nothing if err is another one
			l.renew(sent, err)
		}
	}
}

// hold ends the contexts of all handlers.
func (s *session) hold(l *lease, why error) {
	s.mu.Lock()
	if s.lease != l || s.held != nil {
		if s.lease == l && errors.Is(why, ErrLost) {
			s.held = why // which proves more than that the lease expired
		}
		s.mu.Unlock()
		return
	}
	s.held = why
	s.mu.Unlock()
	m := s.m
	m.mu.Lock()
	parts := m.list()
	m.mu.Unlock()
	for _, p := range parts {
		p.endCalls(why)
	}
	m.emit(Event{Kind: EventFenced, Err: why})
}

// release lets handlers begin, or go on, because of the answer to a heartbeat that was sent at
// the given time: the coordinator knows the member, which still has what it had.
func (s *session) release(l *lease, sent time.Time, answer error) {
	s.mu.Lock()
	begins := s.held == errUnconfirmed
	if s.lease != l || s.held == nil || s.held == errPutOut || answer != nil && !begins {
		s.mu.Unlock()
		return // a member that was fenced may be left out of the round that is on
	}
	if begins {
		l.restart(sent, answer)
	} else {
		l = newLease(s.settings, sent)
	}
	if l.ended(time.Now()) {
		s.mu.Unlock()
		return // by KIP-848, where an earlier request was acknowledged
	}
	s.lease, s.held = l, nil
	s.mu.Unlock()
	m := s.m
	m.mu.Lock()
	parts, r := m.list(), m.run
	m.mu.Unlock()
	for _, p := range parts {
		p.notify()
	}
	if r != nil {
		r.toCommit()
	}
	if !begins {
		m.emit(Event{Kind: EventAcknowledged})
	}
}

// heartbeat asks the coordinator whether the member is in the group: nil, errRebalancing
// when it is and a round is on, ErrLost when it is not, or an error that proves nothing.
// sent is when the request was sent that was answered so.
func (m *Member) heartbeat(ctx context.Context) (sent time.Time, err error) {
	if m.speaksKIP848.Load() {
		return m.confirm(ctx)
	}
	id, _ := m.client.GroupMetadata()
	sent = time.Now()
	ask := func(ctx context.Context, to kmsg.Requestor) error {
		return m.hooks.heartbeat(ctx, m.client, to, m.settings, id)
	}
	if _, held := m.session.current(); held { // it may be out of the group
		err = onceLoaded(ctx, m.client, m.cfg.Group, ask)
	} else {
		err = ask(ctx, m.client)
	}
	if err == nil && m.rejoins.Load() {
		err = errRebalancing // see Hooks.heartbeat, which a member without assignors does not inform
	}
	return sent, err
}

// memberHook is what a Member learns from its client outside of callbacks.
type memberHook struct{ m *Member }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h memberHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err == nil {
		h.m.refusedConnection.Store(nil)
		return
	}
	h.m.refusedConnection.Store(&err)
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (h memberHook) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	switch {
	case e2e.Err() == nil:
	case kmsg.Key(key) == kmsg.OffsetCommit && e2e.BytesWritten > 0:
		h.m.lastStray.Store(new(time.Now()))
	case kmsg.Key(key) == kmsg.ConsumerGroupHeartbeat:
		h.m.answered.fail() // kgo drops the responses that it has buffered when a connection fails
	}
}

// OnClientClosed implements kgo.HookClientClosed.
func (h memberHook) OnClientClosed(client *kgo.Client) {
	if <-h.m.ready; h.m.client == nil || client != h.m.client {
		return // New failed, or it is another client with the same options
	}
	_ = h.m.clientClosed() // Run returns it
	h.m.session.lost(ErrLeft)
	h.m.quit()
	h.m.hooks.closed(ErrLeft)
}

// OnGroupManageError implements kgo.HookGroupManageError.
func (h memberHook) OnGroupManageError(err error) {
	<-h.m.ready
	h.m.managed.Store(&err)
	wasIn := h.m.lostAs.Swap(nil) != nil
	if wasIn {
		err = fmt.Errorf("%w: %w", ErrLost, err)
	}
	h.m.session.lost(h.m.hooks.explain(err))
	// In the classic protocol the hooks report it.
	reports := h.m.cfg.GroupProtocol == ConsumerProtocol && (wasIn || h.m.hooks.isRefusalDue(err))
	if reports {
		h.m.emit(Event{Kind: EventLost, Err: err})
	}
	var id string
	if h.m.client != nil {
		id, _ = h.m.client.GroupMetadata()
	}
	switch {
	case h.m.session.isDuplicate(err, id, h.m.hooks.coordinator.lastMove()):
		h.m.fenced(err)
	case wasIn:
		h.m.emit(Event{Kind: EventJoining, Reason: "removed from the group by the coordinator"})
	case reports:
		h.m.emit(Event{Kind: EventJoining, Reason: "the coordinator rejected the join"})
	}
}
