package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A Term is one uninterrupted period of leadership. It starts when the group
// adopts the member's first plan, and lasts through rebalances until leadership
// is lost.
type Term struct {
	Group      string
	Member     string // this member's ID
	Generation int32  // the generation in which the term began
	Protocol   string

	number int64 // of the fence, if it is not the generation

	check func(context.Context) error // asks the coordinator; see Check
}

// Fence returns the term's fencing token, to include in writes to external
// stores. It is constant for the whole term.
func (t Term) Fence() Fence {
	return Fence{Group: t.Group, Member: t.Member, Number: cmp.Or(t.number, int64(t.Generation))}
}

// Check confirms with the coordinator that the member is still the leader. It
// returns nil if that was true when the coordinator responded and the lease has
// not expired. It takes three round trips, and also renews the lease. If the
// coordinator is loading the group, for example after a broker restart, Check
// waits.
//
// After the term has ended, Check returns the context.Cause of Lead's context,
// which wraps ErrLost, ErrLeaseExpired, ErrLeaderless, ErrSucceeded, ErrLeft,
// ErrClosed or, in an [Election], ErrResigned. Any other error means that the
// coordinator could not be reached before ctx was canceled. The term may then
// still be valid, and work can continue until Lead's context is canceled. ctx
// can be Lead's context, or one with an earlier deadline.
//
// Check is safe for concurrent use, but OnEvent must not call it: if the term
// is lost, Check ends it, which emits an event.
func (t Term) Check(ctx context.Context) error {
	if t.check == nil {
		return errors.New("cannot check a Term that this package did not create; use the Term passed to Lead")
	}
	return t.check(ctx)
}

// term is a Term that runs: one goroutine calls Lead, another keeps the lease. Before it
// begins it may have to wait, and already keeps its lease.
type term struct {
	Term
	began   time.Time // from when the lease counts
	members []string  // of the round in which it began
	lease   *lease
	before  *term // the term before, whose Lead may still be running
	ctx     context.Context
	cancel  context.CancelCauseFunc
	begun   bool // written once, with Hooks.mu held
	noted   bool // its number was committed before it began, see noteTerm

	announced chan struct{} // closed after EventLeading, or if there will be none
	resigned  chan struct{} // closed after EventResigned, or if there will be none
	done      chan struct{} // closed when Lead has returned and the lease is not kept any more
}

func (h *Hooks) newTerm(r *round) *term {
	t := &term{
		Term:  Term{Group: r.info.Group, Member: r.info.LeaderID, Generation: r.info.Generation, Protocol: r.protocol.name()},
		began: r.sentAt,

		announced: make(chan struct{}), resigned: make(chan struct{}), done: make(chan struct{}),
	}
	for i := range r.group.Members {
		t.members = append(t.members, r.group.Members[i].ID)
	}
	t.ctx, t.cancel = context.WithCancelCause(h.ctx)
	t.check = func(ctx context.Context) error { return h.check(ctx, t) }
	return t
}

// over returns why the term has ended, nil while it is on.
func (t *term) over() error {
	if t.ctx.Err() != nil {
		return context.Cause(t.ctx)
	}
	if t.lease.ended(time.Now()) {
		return ErrLeaseExpired // the goroutine that keeps the lease ends the term in a moment
	}
	return nil
}

// planned returns what the adopted plan gives this member during t, and its generation; -1 if
// another plan is about to come.
func (h *Hooks) planned(t *term) (generation int32, topics []kmsg.OffsetFetchRequestGroupTopic) {
	h.mu.Lock()
	r := h.adopted
	h.mu.Unlock()
	if r == nil || r.info.LeaderID != t.Member {
		return -1, nil
	}
	for _, tp := range r.sent.Assignment[t.Member] {
		topic := kmsg.NewOffsetFetchRequestGroupTopic()
		topic.Topic, topic.Partitions = tp.Topic, tp.Partitions
		topics = append(topics, topic)
	}
	return r.info.Generation, topics
}

// during calls f with a context that ends with ctx, with the term and with its lease.
func (t *term) during(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, t.lease.left(time.Now()))
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	return f(ctx)
}

// check implements Term.Check.
func (h *Hooks) check(ctx context.Context, t *term) error {
	h.mu.Lock()
	client, s := h.client, h.settings
	h.mu.Unlock()
	return t.ask(ctx, s.interval/10,
		func(ctx context.Context) error {
			return onceLoaded(ctx, client, s.group, func(ctx context.Context, to kmsg.Requestor) error {
				return h.heartbeat(ctx, client, to, s, t.Member)
			})
		},
		func(why error) { h.lose(t, client, why) })
}

// ask asks the coordinator by a heartbeat whether the term is on, again after a pause
// if the answer proves nothing; lose ends a term that is lost.
func (t *term) ask(ctx context.Context, pause time.Duration, heartbeat func(context.Context) error, lose func(why error)) error {
	for {
		if err := t.over(); err != nil {
			return err
		}
		sent := time.Now()
		err := t.during(ctx, heartbeat)
		switch {
		case err == nil, errors.Is(err, errRebalancing):
			// While a round goes on this member still leads: a successor is
			// named when the round ends without it, and it is out then.
			t.lease.renew(sent, err)
			return t.over()
		case errors.Is(err, ErrLost):
			lose(err)
			return t.over()
		case t.over() != nil:
			return t.over()
		case !errors.Is(err, kerr.IllegalGeneration):
			return fmt.Errorf("cannot confirm with the coordinator of group %q that member %q still leads: %w", t.Group, t.Member, err)
		}
		// The answer to JoinGroup, with the new generation, is on its way.
		wait := time.NewTimer(pause)
		select {
		case <-wait.C:
		case <-t.ctx.Done():
			wait.Stop()
		case <-ctx.Done():
			wait.Stop()
			return fmt.Errorf("the coordinator of group %q did not confirm in time that member %q still leads: %w", t.Group, t.Member, context.Cause(ctx))
		}
	}
}

// lose ends t because of the answers to its heartbeats, unless it has ended by other means.
func (h *Hooks) lose(t *term, client *kgo.Client, why error) {
	if t.ctx.Err() != nil || !h.end(t, why) {
		return
	}
	// The coordinator may still take this member for the leader; a round of its making
	// brings a new term, or shows the successor. The client may have joined anew already.
	if id, _ := client.GroupMetadata(); id == t.Member {
		client.ForceRebalance()
	}
}

// installLocked makes t the current term. The caller then calls run without the lock.
func (h *Hooks) installLocked(t *term) {
	t.before = h.terms.last
	t.lease = newLease(h.settings, t.began)
	h.terms.current, h.terms.last = t, t
}

// run starts an installed term, and must be called for each. The term begins at once
// if nothing is in the way of that.
func (h *Hooks) run(t *term) {
	h.mu.Lock()
	client, s := h.client, h.settings
	h.mu.Unlock()
	delay := h.cfg.TakeoverDelay - time.Since(t.began)
	if before := t.before; before != nil {
		select {
		case <-before.done:
			t.before = nil
		default:
		}
	}
	numbered, held := h.number(t, client, s)
	select {
	case <-numbered:
	case <-held:
	case <-time.After(min(s.interval, hostedPatience)):
	}
	atOnce := t.before == nil && delay <= 0 && closed(numbered)
	if atOnce {
		h.begin(t)
	}
	var running sync.WaitGroup
	running.Go(func() {
		err := t.lease.keep(t.ctx, s.interval, func(ctx context.Context) error {
			return h.heartbeat(ctx, client, client, s, t.Member)
		})
		h.lose(t, client, err)
	})
	running.Go(func() {
		if !atOnce {
			h.await(t, delay)
			<-numbered
			h.begin(t)
		}
		if !t.begun {
			return
		}
		running.Go(func() { h.watchLoad(t) })
		if h.owner.termBegan != nil {
			running.Go(func() { h.owner.termBegan(t) })
		}
		if h.cfg.Lead != nil {
			t.work(h.cfg.Lead, func(e Event) {
				e.Member, e.Protocol = t.Member, t.Protocol
				h.emit(e)
			})
		}
	})
	go func() {
		running.Wait()
		<-t.resigned
		if t.begun {
			h.emit(Event{Kind: EventLeadReturned, Member: t.Member, Protocol: t.Protocol, Err: context.Cause(t.ctx)})
		}
		close(t.done)
	}()
}

// await returns when t may begin, or has ended, and in any case not before the work of
// the term before has returned.
func (h *Hooks) await(t *term, delay time.Duration) {
	if t.before != nil {
		<-t.before.done
		t.before = nil
	}
	sleep(t.ctx, delay)
}

// begin begins t, unless it has ended by now.
func (h *Hooks) begin(t *term) {
	h.mu.Lock()
	t.begun = t.over() == nil
	h.mu.Unlock()
	if t.begun {
		h.emit(Event{Kind: EventLeading, Member: t.Member, Generation: t.Generation, Protocol: t.Protocol})
	}
	close(t.announced)
}

// endTerm ends the current term, if there is one, and reports whether there was.
func (h *Hooks) endTerm(why error) bool {
	h.mu.Lock()
	t := h.terms.current
	if h.terms.pending != nil {
		t, h.terms.pending = h.terms.pending, nil
	}
	h.forgetLocked() // another leader's plans may come before this one's next
	h.mu.Unlock()
	return t != nil && h.end(t, why)
}

// forgetLocked drops what this member knows of the plans that it made.
func (h *Hooks) forgetLocked() {
	h.adopted = nil
}

// end ends t for the reason given, once, and reports whether it was this call that did.
func (h *Hooks) end(t *term, why error) bool {
	h.mu.Lock()
	current := h.terms.current == t
	if current {
		h.terms.current = nil
		h.forgetLocked()
	}
	t.cancel(why)
	begun := t.begun
	h.mu.Unlock()
	if current {
		if begun {
			<-t.announced
			h.emit(Event{Kind: EventResigned, Member: t.Member, Protocol: t.Protocol, Err: context.Cause(t.ctx)})
		}
		close(t.resigned)
	}
	return current
}

// ErrTermDone is returned by Lead, possibly wrapped, when its work for this
// term is finished. The member emits EventLeadDone, and does not call Lead
// again in this term. It remains the leader, so Lead does not run on any other
// member either. Lead runs again in the next term, on whichever member leads
// then.
var ErrTermDone = errors.New("the work is done for this term")

// errTermStillOn is what is wrong with a Lead that returns nil while its term is on. It
// may be work that ended by mistake, of which nobody would hear if nil were taken for done.
var errTermStillOn = errors.New("the Lead function returned nil during its term; run until its context is canceled, or return member.ErrTermDone if its work is done")

// work calls lead, again whenever it returns, until the term ends or lead says that it is
// done for it. What it returns is reported, but for the return that the end of the term
// brings about.
func (t *term) work(lead func(context.Context, Term) error, tell func(Event)) {
	ctx := leadContext{t.ctx, t.lease}
	var done error
	restarting(ctx, "Lead", func() error {
		err := lead(ctx, t.Term)
		switch {
		case errors.Is(err, ErrTermDone):
			done = err
			return nil
		case err == nil:
			return errTermStillOn
		}
		return err
	}, func(err error, wait time.Duration) {
		tell(Event{Kind: EventLeadFailed, Err: err, Reason: fmt.Sprintf("restarting Lead in %s", wait)})
	})
	if done != nil && ctx.Err() == nil {
		tell(Event{Kind: EventLeadDone, Err: done})
	}
}
