package main

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

const (
	refreshInterval = time.Second
	maxRetryDelay   = 10 * time.Second
)

// A state is one copy of a partition's state. Its methods are never called concurrently.
type state interface {
	// Sync reads the changes in the store since the last call, so the first call loads everything. It must not
	// write, and must return when ctx is canceled. It is called again after an error, a panic or a cancellation.
	// ctx has no deadline, so give each request to the store a timeout.
	Sync(ctx context.Context) error

	// Start and Handle are those of a member.PartitionHandler: Start writes the fencing token, and then reads the
	// remaining changes. The state becomes a standby again when its partition leaves, so Handle must not keep
	// a change that the store has not accepted.
	Start(ctx context.Context, fence member.FencingToken) (offset int64, err error)
	Handle(ctx context.Context, records []*kgo.Record) error

	// Discard frees the copy's resources, and is the last call. A new copy of the partition may already exist.
	Discard()
}

type stage int

const (
	loading stage = iota // no Sync has succeeded yet
	loaded               // the state is up to date
	stale                // it was loaded, but the last Sync or Start failed
	active               // a handler has started
)

// A replica refreshes a state in the background, except while a handler uses it.
type replica struct {
	state  state
	logger *slog.Logger

	// stopRefresh cancels the background goroutine and waits for it. It belongs to the handler while the
	// replica is borrowed, and otherwise to the cache.
	stopRefresh func()

	mu     sync.Mutex
	stage  stage
	err    error         // of the last Sync or Start
	synced chan struct{} // closed and replaced when a result is recorded
}

func newReplica(s state, logger *slog.Logger) *replica {
	r := &replica{state: s, logger: logger, synced: make(chan struct{})}
	r.startRefresh()
	return r
}

func (r *replica) startRefresh() {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { r.refresh(ctx) })
	r.stopRefresh = func() {
		cancel()
		running.Wait()
	}
}

func (r *replica) refresh(ctx context.Context) {
	delay := refreshInterval
	for {
		err := r.syncState(ctx)
		if ctx.Err() != nil {
			return
		}
		before := r.record(loaded, err)
		if err != nil {
			delay = min(2*delay, maxRetryDelay)
			r.logger.Warn("cannot load the state; retrying", "err", err)
		} else if before != loaded {
			delay = refreshInterval
			r.logger.Info("state loaded")
		}
		if sleep(ctx, delay) != nil {
			return
		}
	}
}

// syncState returns a panic as an error, as RunPartitions does. Otherwise one partition's corrupt state would
// crash each member that loads it.
func (r *replica) syncState(ctx context.Context) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("panic in Sync: %v\n%s", value, debug.Stack())
		}
	}()
	return r.state.Sync(ctx)
}

// record applies the result of an attempt to reach a stage, and returns the previous stage.
func (r *replica) record(goal stage, err error) (before stage) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before = r.stage
	if err == nil {
		r.stage = goal
	} else if before != loading {
		r.stage = stale
	}
	r.err = err
	close(r.synced)
	r.synced = make(chan struct{})
	return before
}

func (r *replica) currentStage() stage {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.stage
}

// awaitLoad returns at once if the state is up to date, and otherwise with the result of the next Sync.
func (r *replica) awaitLoad(ctx context.Context) error {
	r.mu.Lock()
	current, synced := r.stage, r.synced
	r.mu.Unlock()
	if current == loaded {
		return nil
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-synced:
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err != nil {
		return fmt.Errorf("load the state: %w", r.err)
	}
	return nil
}

func (r *replica) discard() {
	r.stopRefresh()
	r.state.Discard()
	r.logger.Info("state dropped")
}

// A handler is the member.PartitionHandler of a borrowed replica.
type handler struct {
	replica *replica
	release func()
}

// Start ends the refresh, which has kept the state current during a warm-up.
func (h handler) Start(ctx context.Context, fence member.FencingToken) (int64, error) {
	h.replica.stopRefresh()
	offset, err := h.replica.state.Start(ctx, fence)
	h.replica.record(active, err)
	return offset, err
}

func (h handler) Handle(ctx context.Context, records []*kgo.Record) error {
	return h.replica.state.Handle(ctx, records)
}

// Close keeps the state, because the partition may return, or this member may become its standby.
func (h handler) Close(context.Context, error) error {
	h.replica.stopRefresh() // it still runs if Start was never called
	if h.replica.currentStage() == active {
		h.replica.record(loaded, nil)
	}
	h.replica.startRefresh()
	h.release()
	return nil
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
