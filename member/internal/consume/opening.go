package consume

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/safecall"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// ErrNotStarted is member.ErrNotStarted.
var ErrNotStarted = errors.New("the partition's handler was not started")

// A PartitionHandler is a member.PartitionHandler. A negative offset means member.Committed.
type PartitionHandler interface {
	Start(ctx context.Context, member string, token int64) (offset int64, err error)
	Handle(ctx context.Context, records []*kgo.Record) error
	Close(ctx context.Context, cause error) error
}

// An OpenFunc creates the handler of a partition.
type OpenFunc func(ctx context.Context, tp kgox.TopicPartition) (PartitionHandler, error)

// An opening waits until the partition's previous handler is closed, and calls the open function until it
// succeeds. It then offers the handler to the partition's worker, and closes the handler itself if it is
// canceled first. No revocation waits for it, so a slow open function cannot delay a rebalance.
type opening struct {
	id      topicPartition
	ready   func()                // called once the handler exists; may be nil
	handler chan PartitionHandler // unbuffered
	cancel  context.CancelFunc    // nil until a run has started it; guarded by the consumer's lock
	proven  bool                  // the member had started another partition when it got this one

	lifecycle
	released chan struct{} // closed when the partition may be opened again
}

func newOpening(tp topicPartition, ready func()) *opening {
	return &opening{id: tp, ready: ready, handler: make(chan PartitionHandler), released: make(chan struct{})}
}

// Prepare implements warmup.Config.Prepare. Without a run, the partition is opened when one starts.
func (co *Consumer) Prepare(tp kgox.TopicPartition, done func()) {
	co.mu.Lock()
	defer co.mu.Unlock()
	co.dropOpeningLocked(tp)
	o := newOpening(tp, done)
	if co.prepared[tp] = o; co.run != nil {
		co.run.startOpening(o)
	}
}

// Retain implements warmup.Config.Retain.
func (co *Consumer) Retain(keep func(kgox.TopicPartition) bool) {
	co.mu.Lock()
	defer co.mu.Unlock()
	for tp := range co.prepared {
		if !keep(tp) {
			co.dropOpeningLocked(tp)
		}
	}
}

func (co *Consumer) dropOpeningLocked(tp topicPartition) {
	if o := co.prepared[tp]; o != nil && o.cancel != nil {
		o.cancel()
	}
	delete(co.prepared, tp)
}

// takeOpeningLocked returns the opening that was prepared for a partition, or a new one. It returns nil if
// the run has been stopped.
func (r *Run) takeOpeningLocked(tp topicPartition) *opening {
	o := r.consumer.prepared[tp]
	delete(r.consumer.prepared, tp)
	if o == nil {
		o = newOpening(tp, nil)
		o.proven = r.consumer.started
		r.startOpening(o)
	}
	if o.cancel == nil {
		return nil
	}
	return o
}

// startOpening starts o, unless the run has been stopped. The consumer's lock is held.
func (r *Run) startOpening(o *opening) {
	if r.isHalted() {
		return
	}
	if r.open == nil { // a plain handler has nothing to prepare
		r.openings.Go(o.ready)
		return
	}
	var ctx context.Context
	ctx, o.cancel = context.WithCancel(r.ctx)
	r.openings.Go(func() {
		if !r.consumer.acquire(ctx, o) {
			return
		}
		taken := false // then the worker releases it
		defer func() {
			if !taken {
				r.consumer.release(o)
			}
		}()
		handler := r.openWithRetries(ctx, o)
		if handler == nil {
			return
		}
		o.advance(stageStarting)
		if o.ready != nil {
			o.ready()
		}
		select {
		case o.handler <- handler:
			taken = true
		case <-ctx.Done():
			r.closeUnstarted(r.ctx, o.id, handler)
		}
	})
}

// openWithRetries returns the handler, or nil if ctx is canceled before an attempt succeeds.
func (r *Run) openWithRetries(ctx context.Context, o *opening) (handler PartitionHandler) {
	var calling context.Context
	var cancel context.CancelCauseFunc // for the watchdog
	for attempt := 1; ; attempt++ {
		if calling == nil || calling.Err() != nil {
			calling, cancel = context.WithCancelCause(ctx)
		}
		err := o.run(calling, cancel, func(ctx context.Context) error {
			return safecall.Run("the open function", r.cfg.Panicked, func() (err error) {
				handler, err = r.open(ctx, o.id)
				return err
			})
		})
		if wasStalled(calling) {
			if err == nil { // the handler may depend on its context
				r.closeUnstarted(r.ctx, o.id, handler)
			}
			err = context.Cause(calling)
		}
		if err == nil {
			return handler
		}
		if ctx.Err() != nil {
			return nil
		}
		r.startupFailed(o, attempt, fmt.Errorf("the open function failed: %w", err))
		if !xsync.Sleep(ctx, r.cfg.Backoff(attempt)) {
			return nil
		}
	}
}

// startupFailed reports a failure of open or Start.
func (r *Run) startupFailed(o *opening, attempt int, err error) {
	o.setBack(err)
	r.consumer.emit(events.Event{Kind: events.HandlerFailed, Topic: o.id.Topic, Partition: o.id.Partition, Attempt: attempt, Err: err})
}

func (r *Run) closeUnstarted(ctx context.Context, tp topicPartition, handler PartitionHandler) {
	from := time.Now()
	if r.isHalted() { // or stopOpenings could abandon Close before it is canceled
		from = r.haltedAt
	}
	ctx, cancel := context.WithDeadline(ctx, from.Add(r.cfg.DrainTimeout))
	defer cancel()
	defer context.AfterFunc(r.cfg.Budget.Deadlines().Drain, cancel)() // a shutdown may leave less time
	_ = r.closeHandler(ctx, tp, handler, ErrNotStarted)               // there is nothing to commit
}

func (r *Run) closeHandler(ctx context.Context, tp topicPartition, handler PartitionHandler, cause error) error {
	err := safecall.Run("Close", r.cfg.Panicked, func() error { return handler.Close(ctx, cause) })
	if err != nil && !(ctx.Err() != nil && errors.Is(err, context.Canceled)) {
		r.consumer.emit(events.Event{Kind: events.HandlerFailed, Topic: tp.Topic, Partition: tp.Partition, Attempt: 1, Err: fmt.Errorf("the partition handler's Close failed: %w", err)})
	}
	return err
}

// stopOpenings cancels all warm-ups at the end of a run. The returned function waits for every opening, and
// for the handlers of lost partitions, for as long as drain would.
func (r *Run) stopOpenings() (wait func() error) {
	r.consumer.Retain(func(topicPartition) bool { return false })
	ctx, cancel := context.WithTimeout(r.cfg.Budget.Deadlines().Abandon, r.cfg.DrainTimeout*3/2)
	done := make(chan struct{})
	go func() { // now, because the final commit may outlast ctx
		r.openings.Wait()
		close(done)
	}()
	return func() error {
		defer cancel()
		if r.open == nil {
			<-done
			return nil
		}
		select {
		case <-done:
		case <-ctx.Done():
		}
		late := func(w *worker) bool { return !w.endsBefore(ctx) }
		if xsync.Closed(done) && !slices.ContainsFunc(r.consumer.unfinishedWorkers(), late) {
			return nil
		}
		return fmt.Errorf("an open function, or a handler that was lost or never started, is still running: %w", ErrAbandoned)
	}
}

// unfinishedWorkers returns the workers that are still running, except those that were abandoned.
func (co *Consumer) unfinishedWorkers() (workers []*worker) {
	co.mu.Lock()
	defer co.mu.Unlock()
	latest := slices.Collect(maps.Values(co.lingering))
	for _, p := range co.partitions {
		latest = append(latest, p.worker())
	}
	for _, w := range latest {
		for w = w.running(); w != nil; w = w.before.running() {
			if !w.abandoned.Load() {
				workers = append(workers, w)
			}
		}
	}
	return workers
}
