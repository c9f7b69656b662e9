package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/safecall"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// RunConfig describes one run of a member.
type RunConfig struct {
	Open     OpenFunc         // nil for a plain handler, whose warm-ups are done at once
	Halted   <-chan struct{}  // closed when the run begins to shut down
	HaltedAt func() time.Time // called only after that
}

// A Run opens and closes handlers during one run of a member.
type Run struct {
	manager  *Manager
	cfg      *Config
	ctx      context.Context
	open     OpenFunc
	halted   <-chan struct{}
	haltedAt func() time.Time
	launched sync.WaitGroup // added to with the Manager's lock held, before halted is closed
}

// NewDriver begins to open the partition's handler, unless a warm-up has. It returns nil if the run has been
// halted. Otherwise the caller must close the driver.
func (r *Run) NewDriver(p Partition) *Driver {
	in := r.manager.take(r, p.ID())
	if in == nil {
		return nil
	}
	p.SetStarting(in)
	return &Driver{run: r, partition: p, instance: in}
}

// Stop cancels the warm-ups of a halted run. It returns a channel that is closed once all open functions have
// returned, and the handlers that no driver took are closed.
func (r *Run) Stop() <-chan struct{} {
	r.manager.Retain(func(kgox.TopicPartition) bool { return false })
	done := make(chan struct{})
	go func() {
		r.launched.Wait()
		close(done)
	}()
	return done
}

func (r *Run) isHalted() bool { return xsync.Closed(r.halted) }

// launch opens an instance in the background, unless the run has been halted. The Manager's lock is held.
func (r *Run) launch(in *Instance) {
	if r.isHalted() {
		return
	}
	if r.open == nil {
		r.launched.Go(in.warmedUp)
		return
	}
	var ctx context.Context
	ctx, in.cancel = context.WithCancel(r.ctx)
	r.launched.Go(func() { r.openAndOffer(ctx, in) })
}

// openAndOffer waits until the partition's previous handler is closed, and opens another. It offers the handler to
// the partition's driver, and closes it if ctx is canceled first.
func (r *Run) openAndOffer(ctx context.Context, in *Instance) {
	if !r.manager.acquire(ctx, in) {
		return
	}
	taken := false // then the driver releases it
	defer func() {
		if !taken {
			r.manager.release(in)
		}
	}()
	handler := r.openWithRetries(ctx, in)
	if handler == nil {
		return
	}
	in.advance(Starting)
	if in.warmedUp != nil {
		in.warmedUp()
	}
	select {
	case in.opened <- handler:
		taken = true
	case <-ctx.Done():
		r.closeUnstarted(r.ctx, in.id, handler)
	}
}

// openWithRetries returns the handler, or nil if ctx is canceled before an attempt succeeds.
func (r *Run) openWithRetries(ctx context.Context, in *Instance) (handler Handler) {
	var calling context.Context
	var cancel context.CancelCauseFunc // for the watchdog
	for attempt := 1; ; attempt++ {
		if calling == nil || calling.Err() != nil {
			calling, cancel = context.WithCancelCause(ctx)
		}
		err := in.run(calling, cancel, func(ctx context.Context) error {
			return safecall.Run("the open function", r.cfg.Panicked, func() (err error) {
				handler, err = r.open(ctx, in.id)
				return err
			})
		})
		if wasStalled(calling) {
			if err == nil { // the handler may depend on its context
				r.closeUnstarted(r.ctx, in.id, handler)
			}
			err = context.Cause(calling)
		}
		if err == nil {
			return handler
		}
		if ctx.Err() != nil {
			return nil
		}
		r.startupFailed(in, attempt, fmt.Errorf("the open function failed: %w", err))
		if !xtime.Sleep(ctx, r.cfg.Backoff(attempt)) {
			return nil
		}
	}
}

// startupFailed reports a failure of open or Start.
func (r *Run) startupFailed(in *Instance, attempt int, err error) {
	in.noteFailure(err)
	r.cfg.Events.Emit(events.Event{Kind: events.HandlerFailed, Topic: in.id.Topic, Partition: in.id.Partition, Attempt: attempt, Err: err})
}

func (r *Run) closeUnstarted(ctx context.Context, tp kgox.TopicPartition, handler Handler) {
	from := time.Now()
	if r.isHalted() { // or the run could abandon Close before it is canceled
		from = r.haltedAt()
	}
	ctx, cancel := context.WithDeadline(ctx, from.Add(r.cfg.DrainTimeout))
	defer cancel()
	defer context.AfterFunc(r.cfg.Budget.Deadlines().Drain, cancel)() // a shutdown may leave less time
	_ = r.closeHandler(ctx, tp, handler, ErrNotStarted)               // there is nothing to commit
}

func (r *Run) closeHandler(ctx context.Context, tp kgox.TopicPartition, handler Handler, cause error) error {
	err := safecall.Run("Close", r.cfg.Panicked, func() error { return handler.Close(ctx, cause) })
	canceled := ctx.Err() != nil && errors.Is(err, context.Canceled)
	if err != nil && !canceled {
		r.cfg.Events.Emit(events.Event{Kind: events.HandlerFailed, Topic: tp.Topic, Partition: tp.Partition, Attempt: 1, Err: fmt.Errorf("the partition handler's Close failed: %w", err)})
	}
	return err
}
