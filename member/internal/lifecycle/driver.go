package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/commit"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/safecall"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A Partition is one period of ownership, as its Driver sees it. The methods are listed in the order of their use.
type Partition interface {
	ID() kgox.TopicPartition
	// Revoked returns a channel that is closed when the partition is revoked or lost.
	Revoked() <-chan struct{}
	// Expired returns a channel that is closed when it is lost, or its drain has timed out.
	Expired() <-chan struct{}

	// SetStarting records that the partition's records wait for an instance to start.
	SetStarting(*Instance)
	// AwaitLease waits until the start offset is known and the lease is valid. It returns nil if the partition is
	// revoked or the run is halted first.
	AwaitLease() *lease.Lease
	// Bind sets the partition's handler. The partition cancels the binding when it is lost or the lease ends, and
	// until StartFrom returns also when it is revoked or the run is halted.
	Bind(Binding)
	// Claim stores a fencing token, unless the position is guessed.
	Claim(context.Context) (Claim, error)
	// Exceed makes the next token greater than the given one.
	Exceed(ctx context.Context, token int64)
	// ReplaceGuess moves from a guessed position to the offset that Start returned, and stores the result
	// with a fencing token.
	ReplaceGuess(ctx context.Context, offset int64) error
	// StartFrom moves to the offset that Start returned, and marks the handler as started.
	StartFrom(ctx context.Context, offset int64)
	// Work handles records until the partition is revoked, the run is halted or the binding is canceled.
	Work()
	// Unbind allows the commit that a revocation or a canceled binding holds back.
	Unbind()
	// Rewind drops the progress since the last commit. It returns false if the partition is closing.
	Rewind() bool
}

// A Binding lets one handler process a partition under one lease, from before Start until after Close.
type Binding struct {
	Handle  func(context.Context, []*kgo.Record) error
	Context context.Context // of Start; Handle may not be called once it is canceled
	Cancel  context.CancelCauseFunc
}

// A Claim holds the values for Start.
type Claim struct {
	Member  string
	Token   int64
	TopicID [16]byte // zero if unknown
	Guessed bool     // see callstate.GuessedKey
}

// A Driver takes the handlers of one partition from Start to Close, on the goroutine that calls Serve.
type Driver struct {
	run       *Run
	partition Partition
	instance  *Instance // the current one
}

// Serve runs the partition until it is revoked or the run is halted. If the lease is suspended and resumes, the
// handler is replaced, because it was told that it had lost the partition.
func (d *Driver) Serve() {
	for d.serveInstance() {
		next := d.run.manager.take(d.run, d.partition.ID())
		if next == nil {
			return
		}
		d.instance = next
	}
}

// Close cancels the open function, in case Serve was not called.
func (d *Driver) Close() { d.instance.cancel() }

// serveInstance takes one handler from Start to Close, and reports whether the partition needs another.
func (d *Driver) serveInstance() (again bool) {
	p, in := d.partition, d.instance
	defer in.cancel()
	p.SetStarting(in)
	var handler Handler
	select {
	case handler = <-in.opened:
		defer d.run.manager.release(in)
	case <-p.Revoked():
		return false
	case <-d.run.halted:
		return false
	}

	binding, started := d.startWithRetries(handler)
	if !started {
		ctx, cancel := d.whileOwned()
		defer cancel()
		d.run.closeUnstarted(ctx, in.id, handler)
		return false
	}
	d.run.manager.markRunning(binding.Context, in)
	d.workAndClose(handler, binding)
	if d.run.isHalted() || !p.Rewind() {
		return false
	}
	p.Unbind()
	return true
}

// startWithRetries calls Start until it succeeds, the partition is revoked or the run is halted.
func (d *Driver) startWithRetries(handler Handler) (_ Binding, started bool) {
	for attempt := 1; ; attempt++ {
		current := d.partition.AwaitLease()
		if current == nil {
			return Binding{}, false
		}
		binding := d.bind(handler, current)
		err := d.start(handler, binding)
		if err == nil {
			return binding, true
		}
		canceled := binding.Context.Err() != nil
		binding.Cancel(ErrNotStarted)
		if !canceled {
			d.run.startupFailed(d.instance, attempt, err)
		}
		select {
		case <-time.After(d.run.cfg.Backoff(attempt)):
		case <-d.partition.Revoked():
			return Binding{}, false
		case <-d.run.halted:
			return Binding{}, false
		}
	}
}

func (d *Driver) bind(handler Handler, current *lease.Lease) Binding {
	ctx, cancel := context.WithCancelCause(d.run.ctx)
	binding := Binding{Handle: handler.Handle, Context: current.Context(ctx), Cancel: cancel}
	d.partition.Bind(binding)
	// Any of these may have happened just before the binding became visible.
	if cause := d.run.cfg.Session.CheckLease(current); cause != nil {
		cancel(cause)
	} else if d.run.isHalted() || xsync.Closed(d.partition.Revoked()) {
		cancel(ErrRevoked)
	}
	return binding
}

// start stores a fencing token, calls Start, and moves the partition to the offset that Start returns.
func (d *Driver) start(handler Handler, binding Binding) error {
	ctx := binding.Context
	claim, err := d.partition.Claim(ctx)
	if err != nil {
		return err
	}
	var offset int64
	err = d.instance.run(ctx, binding.Cancel, func(ctx context.Context) error {
		ctx = callstate.WithTopicID(ctx, claim.TopicID)
		ctx = context.WithValue(ctx, callstate.GuessedKey{}, claim.Guessed)
		return safecall.Run("Start", d.run.cfg.Panicked, func() (err error) {
			offset, err = handler.Start(ctx, claim.Member, claim.Token)
			return err
		})
	})
	if stale, ok := errors.AsType[*commit.StaleTokenError](err); ok {
		d.partition.Exceed(ctx, stale.Stored)
	}
	if err != nil {
		return fmt.Errorf("the partition handler's Start failed: %w", err)
	}
	if claim.Guessed {
		if err := d.partition.ReplaceGuess(ctx, offset); err != nil {
			return err
		}
		offset = -1 // the committed offset
	}
	d.partition.StartFrom(ctx, offset)
	return nil
}

func (d *Driver) workAndClose(handler Handler, binding Binding) {
	returned := false
	defer func() {
		if !returned { // Handle has exited the goroutine, which stops the run
			binding.Cancel(ErrShutDown)
		}
		d.closeStarted(handler, binding)
	}()
	d.partition.Work()
	returned = true
}

// closeStarted calls Close, and allows the final commit if that succeeds with a live context.
func (d *Driver) closeStarted(handler Handler, binding Binding) {
	live := binding.Context.Err() == nil
	cause := d.closeCause(live, context.Cause(binding.Context))
	if !live {
		binding.Cancel(cause)
	}
	err := d.run.closeHandler(binding.Context, d.instance.id, handler, cause)
	binding.Cancel(cause)
	if err == nil && live {
		d.partition.Unbind()
	}
}

// closeCause returns the argument of Close. ended is the cause of the binding's context.
func (d *Driver) closeCause(live bool, ended error) error {
	switch {
	case !live && (ended == nil || errors.Is(ended, lease.ErrExpired)): // Err reads the clock before the cause is set
		return fmt.Errorf("%w: %w", lease.ErrLost, cmp.Or(ended, lease.ErrExpired))
	case errors.Is(ended, lease.ErrLost):
		return ended
	case errors.Is(ended, ErrStalled): // Start succeeded although the watchdog had canceled it
		return fmt.Errorf("%w: %w", ErrRevoked, ended)
	case xsync.Closed(d.partition.Revoked()):
		return ErrRevoked
	}
	return ErrShutDown
}

// whileOwned returns a context that is canceled once the partition is lost or its drain has timed out.
func (d *Driver) whileOwned() (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(d.run.ctx)
	current, suspended := d.run.cfg.Session.Lease()
	expired := d.partition.Expired()
	if xsync.Closed(expired) || current == nil || suspended != nil {
		cancel()
	}
	go func() {
		select {
		case <-expired:
			cancel()
		case <-ctx.Done():
		}
	}()
	return ctx, cancel
}
