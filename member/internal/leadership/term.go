package leadership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/faults"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/safecall"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

var (
	// ErrSuperseded is member.ErrSuperseded.
	ErrSuperseded = errors.New("the group has another leader, or none")
	// ErrDone is member.ErrTermDone.
	ErrDone = errors.New("the work is done for this term")

	// errReturnedEarly keeps work that ended by mistake from going unnoticed.
	errReturnedEarly = errors.New("the Lead function returned nil during its term; run until its context is canceled, or return member.ErrTermDone if its work is done")
)

// Info identifies a term.
type Info struct {
	Group      string
	Member     string
	Generation int32 // in which the term began
	Protocol   string
}

// A LeadFunc is the user's Lead function.
type LeadFunc func(ctx context.Context, t *Term) error

// A Binding connects a term to its group.
type Binding struct {
	Lease    *lease.Lease
	Previous *Term // whose Lead may still be running; nil if there is none
	Source   lease.Classic
	// Lost ends the term when Check finds that the member was evicted.
	Lost func(cause error)
	// Faults, if set, receives the failures of Lead.
	Faults *faults.Board
	Limit  FailureLimit
}

// A Term is one period of leadership.
type Term struct {
	info   Info
	emit   func(events.Event)
	ctx    context.Context
	cancel context.CancelCauseFunc
	token  atomic.Int64

	binding Binding // set before the term is shared

	mu    sync.Mutex
	begun bool

	announced chan struct{} // closed after the Leading event
	resigned  chan struct{} // closed after the Resigned event, or if there will be none
	done      chan struct{} // closed by Finish
}

// New returns a term that ends at the latest when parent is canceled. Its fencing token is the generation
// until SetToken is called.
func New(parent context.Context, info Info, emit func(events.Event)) *Term {
	t := &Term{info: info, emit: emit, announced: make(chan struct{}), resigned: make(chan struct{}), done: make(chan struct{})}
	t.ctx, t.cancel = context.WithCancelCause(parent)
	t.token.Store(int64(info.Generation))
	return t
}

// Bind connects t to its group. Only Info, Context and Cancel may be called earlier.
func (t *Term) Bind(b Binding) { t.binding = b }

// Info identifies t.
func (t *Term) Info() Info { return t.info }

// Token returns the fencing token.
func (t *Term) Token() int64 { return t.token.Load() }

// SetToken sets the fencing token, before Begin.
func (t *Term) SetToken(token int64) { t.token.Store(token) }

// Context returns a context that is canceled when t ends.
func (t *Term) Context() context.Context { return t.ctx }

// Lease returns the lease that t runs under.
func (t *Term) Lease() *lease.Lease { return t.binding.Lease }

// Resigned returns a channel that is closed when Resign has finished.
func (t *Term) Resigned() <-chan struct{} { return t.resigned }

// Done returns a channel that is closed when t has ended and its Lead has returned.
func (t *Term) Done() <-chan struct{} { return t.done }

// Err returns why t has ended, or nil.
func (t *Term) Err() error {
	if t.ctx.Err() != nil {
		return context.Cause(t.ctx)
	}
	return t.binding.Lease.Err(time.Now()) // the keeper may not have canceled the term yet
}

// Begun reports whether Begin has started t.
func (t *Term) Begun() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.begun
}

// Active reports whether t, which may be nil, has begun and not ended.
func (t *Term) Active() bool { return t != nil && t.Begun() && t.Err() == nil }

// Ready reports whether the previous term's Lead has returned.
func (t *Term) Ready() bool {
	return t.binding.Previous == nil || xsync.Closed(t.binding.Previous.done)
}

// Await waits for the previous term's Lead to return. It also waits until the delay has passed, unless t ends first.
func (t *Term) Await(delay time.Duration) {
	end := time.Now().Add(delay)
	if previous := t.binding.Previous; previous != nil {
		<-previous.done
		t.binding.Previous = nil // or the chain would keep all terms alive
	}
	if left := time.Until(end); left > 0 {
		xtime.Sleep(t.ctx, left)
	}
}

// Begin starts t and emits Leading, unless t has already ended. It reports whether it did.
func (t *Term) Begin() bool {
	t.mu.Lock()
	begun := t.Err() == nil
	t.begun = begun
	t.mu.Unlock()
	if begun {
		t.Emit(events.Event{Kind: events.Leading, Generation: t.info.Generation})
	}
	close(t.announced)
	return begun
}

// Lead calls lead, which may be nil, and restarts it with backoff until t ends or lead returns ErrDone.
func (t *Term) Lead(lead LeadFunc, panicked safecall.PanicFunc) {
	if lead == nil {
		return
	}
	ctx := t.binding.Lease.Context(t.ctx)
	board := cmp.Or(t.binding.Faults, new(faults.Board))
	returned := t.watchEnd(board)
	defer returned()

	failures := failureCount{limit: t.binding.Limit, termBegan: time.Now()}
	var done error
	var lasted time.Duration // the last call
	safecall.Restart(ctx, "Lead", panicked, func() error {
		board.Retrying(faults.Lead, lasted)
		began := time.Now()
		defer func() { lasted = time.Since(began) }()
		err := lead(&callstate.Untracked{Context: ctx}, t)
		if errors.Is(err, ErrDone) {
			done = err
			return nil
		}
		return cmp.Or(err, errReturnedEarly)
	}, func(err error, delay time.Duration) {
		board.Set(faults.Lead, fmt.Errorf("HooksConfig.Lead failed: %w", err))
		mustStepDown := failures.add(lasted)
		if mustStepDown {
			t.Emit(events.Event{Kind: events.LeadFailed, Err: err, Reason: "stepping down"})
			t.binding.Limit.StepDown(failures.inARow, err)
			return
		}
		t.Emit(events.Event{Kind: events.LeadFailed, Err: err, Reason: fmt.Sprintf("restarting Lead in %s", delay)})
	})
	if done != nil && ctx.Err() == nil {
		t.Emit(events.Event{Kind: events.LeadDone, Err: done})
	}
}

// watchEnd reports a Lead that outlasts t. The result clears all faults of Lead.
func (t *Term) watchEnd(board *faults.Board) (returned func()) {
	outlasting := make(chan *faults.Calls, 1)
	stop := context.AfterFunc(t.ctx, func() { outlasting <- board.Enter(faults.Lead) })
	return func() {
		board.Set(faults.Lead, nil)
		if !stop() {
			call := <-outlasting
			call.Exit()
		}
	}
}

// Cancel ends t. It does not block or emit an event, so the caller may hold a lock.
func (t *Term) Cancel(cause error) { t.cancel(cause) }

// Resign emits Resigned if t had begun. Call it exactly once, after t's context was canceled.
func (t *Term) Resign() {
	if t.Begun() {
		<-t.announced
		t.Emit(events.Event{Kind: events.Resigned, Err: context.Cause(t.ctx)})
	}
	close(t.resigned)
}

// Finish waits for Resign, emits LeadReturned if t had begun, and lets the next term start. Call it
// exactly once, after all work of the term has returned.
func (t *Term) Finish() {
	<-t.resigned
	if t.Begun() {
		t.Emit(events.Event{Kind: events.LeadReturned, Err: context.Cause(t.ctx)})
	}
	close(t.done)
}

// Emit emits an event that names t's member and protocol.
func (t *Term) Emit(e events.Event) {
	e.Member, e.Protocol = t.info.Member, t.info.Protocol
	t.emit(e)
}

// Check implements member.Term.Check.
func (t *Term) Check(ctx context.Context) error {
	for {
		if err := t.Err(); err != nil {
			return err
		}
		switch sent, err := t.confirm(ctx); {
		case lease.Accepted(err):
			// The member still leads during a rebalance. A successor is elected only if the
			// rebalance completes without it.
			t.binding.Lease.Renew(sent, err)
			return t.Err()
		case errors.Is(err, lease.ErrLost):
			t.binding.Lost(err)
			return t.Err()
		case t.Err() != nil:
			return t.Err()
		case !errors.Is(err, kerr.IllegalGeneration):
			return fmt.Errorf("cannot confirm with the coordinator of group %q that member %q still leads: %w", t.info.Group, t.info.Member, err)
		}
		// The JoinGroup response with the new generation is in flight.
		select {
		case <-time.After(t.binding.Source.Settings.Pace() / 10):
		case <-t.ctx.Done():
		case <-ctx.Done():
			return fmt.Errorf("the coordinator of group %q did not confirm in time that member %q still leads: %w", t.info.Group, t.info.Member, context.Cause(ctx))
		}
	}
}

// confirm sends a heartbeat that is canceled with ctx, the term or its lease. The user may call Check at any
// rate, so the heartbeats that renew the lease go first.
func (t *Term) confirm(ctx context.Context) (sent time.Time, result error) {
	ctx, cancel := context.WithTimeout(ctx, t.binding.Lease.Left(time.Now()))
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	source := t.binding.Source
	source.Route.Priority = channel.Normal
	return source.Confirm(ctx, t.info.Member)
}
