package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/commit"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/safecall"
	"github.com/groupkit/groupkit/member/internal/shutdown"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// errShutDown is the cause of Close when the run ends.
var errShutDown = fmt.Errorf("%w: %w", ErrRevoked, shutdown.ErrClosed)

// A tenure is the time in which one PartitionHandler owns a partition under one lease, from before Start
// until after Close. The partition's lock guards started.
type tenure struct {
	handler PartitionHandler
	ctx     context.Context // Start's
	cancel  context.CancelCauseFunc
	started bool
}

// serve runs the partition with handlers of its own, beginning with that of o, until it is revoked or the
// run ends. If the lease is suspended and resumes, the handler is replaced, because it was told that it
// had lost the partition.
func (r *Run) serve(p *partition, o *opening) {
	defer r.consumer.emitHeldGap(p)
	for o != nil && r.serveOnce(p, o) {
		co := r.consumer
		co.mu.Lock()
		o = r.takeOpeningLocked(p.id)
		co.mu.Unlock()
	}
}

// serveOnce takes one handler from Start to Close, and reports whether the partition needs another.
func (r *Run) serveOnce(p *partition, o *opening) (again bool) {
	defer o.cancel()
	p.setOpening(o)
	var handler PartitionHandler
	select {
	case handler = <-o.handler:
		defer r.consumer.release(o)
	case <-p.over:
		return false
	case <-r.halted:
		return false
	}

	t := r.startWithRetries(p, o, handler)
	if t == nil {
		ctx, cancel := r.whileOwned(p)
		defer cancel()
		r.closeUnstarted(ctx, p.id, handler)
		return false
	}
	p.countFrom(time.Now())
	r.consumer.markRunning(t.ctx, o)
	worked := false
	defer func() {
		if !worked { // Handle has exited the goroutine, which stops the run
			t.cancel(errShutDown)
			r.endTenure(p, t)
		}
	}()
	r.work(p)
	worked = true
	r.endTenure(p, t)
	closing, _ := p.drainState()
	return !closing && !r.isHalted() && r.consumer.rewindToCommitted(p)
}

// whileOwned returns a context that is canceled once the partition is lost or its drain has timed out.
func (r *Run) whileOwned(p *partition) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(r.ctx)
	current, suspended := r.cfg.Session.Lease()
	p.mu.Lock() // a loss closes over and expired together
	expired := p.drain.isExpired()
	p.mu.Unlock()
	if expired || current == nil || suspended != nil {
		cancel()
	}
	go func() {
		select {
		case <-p.drain.expired:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}

// endTenure calls Close, and allows the final commit if that succeeds with a live context.
func (r *Run) endTenure(p *partition, t *tenure) {
	cause, live := ErrRevoked, t.ctx.Err() == nil
	switch ended := context.Cause(t.ctx); {
	case !live && (ended == nil || errors.Is(ended, lease.ErrExpired)): // Err reads the clock before the cause is set
		cause = fmt.Errorf("%w: %w", lease.ErrLost, cmp.Or(ended, lease.ErrExpired))
	case errors.Is(ended, lease.ErrLost):
		cause = ended
	case errors.Is(ended, ErrStalled): // Start succeeded although the watchdog had canceled it
		cause = fmt.Errorf("%w: %w", ErrRevoked, ended)
	case !xsync.Closed(p.over):
		cause = errShutDown
	}
	if !live {
		t.cancel(cause)
	}
	saved := r.closeHandler(t.ctx, p.id, t.handler, cause) == nil && live
	t.cancel(cause)
	if saved {
		p.setTenure(nil)
	}
}

// startWithRetries calls Start until it succeeds. It returns nil if the partition is revoked or the run ends first.
func (r *Run) startWithRetries(p *partition, o *opening, handler PartitionHandler) *tenure {
	for attempt := 1; ; attempt++ {
		t := r.beginTenure(p, handler)
		if t == nil {
			return nil
		}
		err := r.startTenure(p, o, t)
		if err == nil {
			return t
		}
		canceled := t.ctx.Err() != nil
		t.cancel(ErrNotStarted)
		if !canceled {
			r.startupFailed(o, attempt, err)
		}
		select {
		case <-time.After(r.cfg.Backoff(attempt)):
		case <-p.over:
			return nil
		case <-r.halted:
			return nil
		}
	}
}

// beginTenure waits until kgo has the partition's offset and the lease is valid. It returns nil if the
// partition is revoked or the run ends first.
func (r *Run) beginTenure(p *partition, handler PartitionHandler) *tenure {
	for !r.isHalted() && !xsync.Closed(p.over) {
		current, suspended := r.cfg.Session.Lease()
		if current == nil || suspended != nil || !p.isFetching() {
			select {
			case <-p.wake:
			case <-r.halted:
			}
			continue
		}
		ctx, cancel := context.WithCancelCause(r.ctx)
		t := &tenure{handler: handler, ctx: current.Context(ctx), cancel: cancel}
		p.setTenure(t)
		// Any of these may have happened just before the tenure became visible.
		if cause := r.cfg.Session.CheckLease(current); cause != nil {
			cancel(cause)
		} else if r.isHalted() || xsync.Closed(p.over) {
			cancel(ErrRevoked)
		}
		return t
	}
	return nil
}

// startTenure stores a fencing token, calls Start, and moves the partition to the offset that Start returns.
func (r *Run) startTenure(p *partition, o *opening, t *tenure) error {
	co := r.consumer
	resolvedLate := co.resolveLate(t.ctx, []*partition{p}, false)
	if position := p.Offsets().Position.Offset; resolvedLate && position >= 0 {
		co.seek(p, position) // kgo may resolve another offset
	}
	if gap, o := p.isOutOfRange(), p.Offsets(); gap != nil && o.Position.Offset < 0 && o.Committed.Offset < 0 {
		r.Stop(gap) // there is no offset to store a token with
		return gap
	}
	token, err := r.cfg.Commits.Claim(t.ctx, p)
	if err = cmp.Or(err, t.ctx.Err()); err != nil {
		return fmt.Errorf("cannot store the partition's fencing token: %w", err)
	}
	member, _ := co.client.GroupMetadata()
	var offset int64
	err = o.run(t.ctx, t.cancel, func(ctx context.Context) error {
		return safecall.Run("Start", r.cfg.Panicked, func() (err error) {
			offset, err = t.handler.Start(p.startContext(ctx), member, token)
			return err
		})
	})
	if stale, ok := errors.AsType[*commit.StaleTokenError](err); ok {
		r.cfg.Commits.Exceed(t.ctx, p, stale.Stored)
	}
	if err != nil {
		return fmt.Errorf("the partition handler's Start failed: %w", err)
	}

	// A revocation makes the seek fail. Until started is set, it also cancels the tenure, so that the
	// handler gets no last batch from the wrong offset.
	co.startFrom(t.ctx, p, offset)
	defer co.emitHeldGap(p)
	p.mu.Lock()
	defer p.mu.Unlock()
	t.started = true
	return nil
}

// startContext adds the values that Start may read.
func (p *partition) startContext(ctx context.Context) context.Context {
	p.mu.Lock()
	defer p.mu.Unlock()
	return context.WithValue(context.WithValue(ctx, topicIDKey{}, p.offsets.topicID), callstate.GuessedKey{}, p.offsets.guessed)
}

// rewindToCommitted drops the progress of a handler that could not save its state. It returns false if the
// partition is being revoked.
func (co *Consumer) rewindToCommitted(p *partition) bool {
	p.mu.Lock()
	offset := p.seeks.restart(p.offsets.committed.Offset, p.offsets.position.Offset)
	p.mu.Unlock()
	if !co.seek(p, offset) {
		return false
	}
	p.setTenure(nil)
	return true
}

func (p *partition) setTenure(t *tenure) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tenure = t
}

// setOpening records that the partition waits for the handler of o to start.
func (p *partition) setOpening(o *opening) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.opening, p.progress = o, time.Now()
}

// isFetching reports whether kgo has the partition's start offset.
func (p *partition) isFetching() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.watched.stage == blocked.Started
}

// cancelTenureLocked cancels the context of Start. If onlyStarting is true, a started handler keeps it for
// its last calls.
func (p *partition) cancelTenureLocked(cause error, onlyStarting bool) {
	if t := p.tenure; t != nil && !(onlyStarting && t.started) {
		t.cancel(cause)
		p.notify()
	}
}

// tenureEndedLocked reports whether the partition's own handler may not be called any more.
func (p *partition) tenureEndedLocked() bool { return p.tenure != nil && p.tenure.ctx.Err() != nil }

// tenureDone returns a channel that is closed when the tenure ends, or nil if there is none.
func (p *partition) tenureDone() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tenure == nil {
		return nil
	}
	return p.tenure.ctx.Done()
}

func (p *partition) tenureEnded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.tenureEndedLocked()
}

// awaitsCloseLocked reports whether the position may be committed only after a successful Close.
func (p *partition) awaitsCloseLocked() bool {
	return p.tenure != nil && p.tenure.started && (p.drain.closing || p.tenureEndedLocked())
}
