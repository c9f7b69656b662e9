package consume

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

var errTransacted = errors.New("transact.Run commits a record with its transaction, so a transform cannot use Defer or Member.Produce: return the output, and finish other work first")

// An ack implements callstate.Ack.
type ack struct {
	work   *pendingWork
	ctx    context.Context
	cancel context.CancelCauseFunc
	urgent <-chan struct{}

	// Guarded by the partition's lock.
	due   time.Time
	ended bool
}

// newAck implements member.Defer.
func newAck(ctx context.Context, c *call) callstate.Ack {
	if c.Transacted.Load() {
		c.Reject(errTransacted)
		return callstate.EndedAck(ctx, errTransacted)
	}
	scope := c.ScopeOf(ctx)
	if c.returned.Load() || scope.From >= scope.To {
		return callstate.EndedAck(ctx, callstate.ErrNoRecords)
	}
	c.deferTiming(scope)
	a := &ack{work: newExplicitWork(c, deferred, scope), urgent: alreadyClosed}

	p := c.executor.partition
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.returned.Load() { // meanwhile, so the run may be over
		a.work.Cancel(callstate.ErrNoRecords)
		return callstate.EndedAck(ctx, callstate.ErrNoRecords)
	}
	a.work.ack = a
	a.ctx, a.cancel = context.WithCancelCause(p.pending.contextLocked(c.run))
	if c.lease != nil {
		a.ctx = c.lease.Context(a.ctx)
	}
	a.ctx = callstate.WithValues(a.ctx, ctx)

	draining := p.drain.closing || c.run.isHalted()
	redelivered := c.chain.WasWithdrawn(c.from + int64(scope.From)) // it has waited once
	if !draining && !redelivered && !c.isolated {
		a.urgent = p.pending.urgentLocked()
	}
	if a.work.isAwaited() {
		c.awaitedAcks++
	}
	a.work.beginLocked(scope)
	return a
}

// Done implements callstate.Ack.
func (a *ack) Done(err error) {
	w := a.work
	w.call.run.consumer.complete(w.partition(), func() {
		switch {
		case a.ctx.Err() != nil: // the user may have dropped the records
			w.abortLocked(cmp.Or(context.Cause(a.ctx), context.Canceled))
		case err == nil:
			w.succeedLocked()
		default:
			w.failLocked(err)
		}
	})
}

// Context implements callstate.Ack.
func (a *ack) Context() context.Context { return a.ctx }

// Urgent implements callstate.Ack.
func (a *ack) Urgent() <-chan struct{} { return a.urgent }

// DueIn implements callstate.Ack.
func (a *ack) DueIn(d time.Duration) {
	p := a.work.partition()
	p.mu.Lock()
	defer p.mu.Unlock()
	a.due = time.Now().Add(d)
}

// RaiseLimit implements callstate.Ack.
func (a *ack) RaiseLimit(bytes int64) {
	co := a.work.call.run.consumer
	if co.buffer.RaisePendingLimit(bytes) {
		co.Wake()
	}
}

// endLocked is called once the result is known, or no longer needed. a may be nil.
func (a *ack) endLocked(cause error) {
	if a == nil || a.ended {
		return
	}
	a.ended = true
	a.cancel(cause)
	if c := a.work.call; a.work.isAwaited() {
		c.awaitedAcks--
		c.checkSettledLocked()
	}
}
