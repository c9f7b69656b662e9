package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// newTerm returns a term of the member that a verdict names. It ends with the
// membership.
func (e *Election) newTerm(m *membership, generation int32, v verdict) *term {
	t := &term{
		Term:  Term{Group: e.settings.group, Member: m.id, Generation: generation, Protocol: memberbytes.ElectionProtocol, number: v.Number},
		lease: m.lease,

		resigned: make(chan struct{}), done: make(chan struct{}),
	}
	t.ctx, t.cancel = context.WithCancelCause(m.ctx)
	t.check = func(ctx context.Context) error { return e.check(ctx, m, t) }
	return t
}

// hold runs a term from its beginning until it has ended and its work has returned.
func (e *Election) hold(t *term, clean bool) {
	defer e.nudge()
	defer close(t.done)
	if t.before != nil {
		<-t.before.done // one Lead at a time
		t.before = nil
	}
	if !clean && e.cfg.TakeoverDelay > 0 {
		sleep(t.ctx, e.cfg.TakeoverDelay)
	}
	e.mu.Lock()
	t.begun = t.over() == nil
	if t.begun {
		e.me.ran = t.number
	}
	e.mu.Unlock()
	if !t.begun {
		<-t.ctx.Done()
		close(t.resigned)
		return
	}
	e.report(t, Event{Kind: EventLeading})
	go func() {
		defer close(t.resigned)
		<-t.ctx.Done()
		e.report(t, Event{Kind: EventResigned, Err: context.Cause(t.ctx)})
	}()
	if e.cfg.Lead != nil {
		t.work(e.cfg.Lead, func(event Event) { e.report(t, event) })
	}
	<-t.resigned
	e.report(t, Event{Kind: EventLeadReturned, Err: context.Cause(t.ctx)})
}

// returned waits until the work of t, if there is a t, has returned.
func (t *term) returned(ctx context.Context) error {
	if t == nil {
		return nil
	}
	select {
	case <-t.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the Lead function of group %q has not returned yet; it must return when its context is canceled: %w", t.Group, context.Cause(ctx))
	}
}

// check implements Term.Check.
func (e *Election) check(ctx context.Context, m *membership, t *term) error {
	return t.ask(ctx, e.settings.interval/10,
		func(ctx context.Context) error {
			return onceLoaded(ctx, e.client, e.settings.group, func(ctx context.Context, to kmsg.Requestor) error {
				return e.heartbeat(ctx, m, to)
			})
		},
		func(why error) { m.cancel(why) })
}

// report emits an event of a term.
func (e *Election) report(t *term, event Event) {
	event.Member, event.Generation = t.Member, t.Generation
	e.emit(event)
}

// emit takes note of what an event makes of the state of this process and reports it to the user
// of it. No lock of e may be held.
func (e *Election) emit(event Event) {
	e.events.Lock()
	defer e.events.Unlock()
	e.mu.Lock()
	event.From, event.State = e.machine.take(event.Kind, event.Leader)
	if event.Member == "" {
		event.Member = e.me.id
	}
	if event.Generation == 0 {
		event.Generation = e.generation
	}
	e.mu.Unlock()
	event.Time, event.Group, event.Protocol = time.Now(), e.settings.group, memberbytes.ElectionProtocol
	report(e.ctx, e.settings.named(e.cfg.Logger, event.Kind), event.level(true), "election", e.cfg.OnEvent, event)
}

// A membership is one stay in the group, from the first answer to SyncGroup until the
// coordinator may have put the member out. A goroutine sends its heartbeats.
type membership struct {
	id     string
	lease  *lease
	ctx    context.Context // ends with the membership
	cancel context.CancelCauseFunc
	done   chan struct{} // closed when the goroutine has ended
}

// over returns why the membership has ended, nil while it lasts.
func (m *membership) over() error {
	if m.ctx.Err() != nil {
		return context.Cause(m.ctx)
	}
	if m.lease.ended(time.Now()) {
		return ErrLeaseExpired
	}
	return nil
}

// keep keeps a membership with heartbeats for as long as it lasts.
func (e *Election) keep(m *membership) {
	defer close(m.done)
	err := m.lease.keep(m.ctx, e.settings.interval, func(ctx context.Context) error { return e.heartbeat(ctx, m, e.client) })
	m.cancel(err)
	if errors.Is(err, ErrLost) || errors.Is(err, ErrLeaseExpired) {
		e.mu.Lock()
		if errors.Is(err, ErrLost) {
			e.forgetLocked(m.id)
		}
		e.changedLocked()
		t := e.term
		begun := t != nil && t.lease == m.lease && t.begun
		e.mu.Unlock()
		if begun {
			<-t.resigned // reported in the order of cause
		}
		e.emit(Event{Kind: EventLost, Member: m.id, Err: err})
	}
	e.nudge()
}

// heartbeat asks the coordinator whether the member still is one, with answers as those
// of Hooks.heartbeat.
func (e *Election) heartbeat(ctx context.Context, m *membership, to kmsg.Requestor) error {
	e.mu.Lock()
	id, generation := e.me.id, e.generation
	e.mu.Unlock()
	if id != m.id {
		return ErrLost // the process has joined anew
	}
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group, req.MemberID, req.Generation = e.settings.group, id, generation
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return err
	}
	err = heartbeatError(resp.ErrorCode, generation)
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.between:
		if err == nil {
			// Between JoinGroup and SyncGroup the coordinator answers as if all
			// was settled, but still drops a member that does not sync in time.
			return rebalancingIn(generation)
		}
	case e.joining || generation != e.generation:
	case errors.Is(err, kerr.IllegalGeneration):
		// A round ended in which this member was counted though it did not join: an
		// old JoinGroup of it was sent again, and spoke for it.
		if t := e.term; t != nil && t.lease == m.lease {
			t.cancel(fmt.Errorf("%w: a rebalance completed without it", ErrLost))
		}
		fallthrough
	case errors.Is(err, errRebalancing):
		e.stale = true
		e.nudge()
	}
	return err
}
