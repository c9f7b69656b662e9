package catchup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

const (
	// snapshotInterval is the minimum time between two snapshots.
	snapshotInterval = time.Second
	// checkInterval is how often a call reads the member's state, which needs no request.
	checkInterval = 250 * time.Millisecond
)

// A Member is a member's state at one moment.
type Member struct {
	NotJoined error    // why the member has no assignment; nil if it has one, even an empty one
	Topics    []string // its subscription; not used with patterns
	Owned     map[kgox.TopicPartition]Owned
}

// Owned is the state of a partition that the member owns. Unknown offsets are -1.
type Owned struct {
	Position      int64 // unknown while a handler's Start may still change it
	Committed     int64
	HighWatermark int64
	MayBeDeleted  bool  // its leader does not return its end, or its topic has another ID
	Stopped       error // why the member no longer consumes it, or nil
}

// Config configures a Watcher.
type Config struct {
	Channel *channel.Channel
	// Patterns is nil unless the member uses kgo.ConsumeRegex.
	Patterns []string
	// IsAuxiliary reports whether a topic is for retries or replays.
	IsAuxiliary func(topic string) bool
	// Member returns the member's state, without sending a request.
	Member func() Member
	// Obstacle returns why an owned partition makes no progress, or nil.
	Obstacle func(kgox.TopicPartition) error
}

// A Watcher serves the calls of one member. It is safe for concurrent use, and its lock is taken last.
type Watcher struct {
	cfg    Config
	wanted chan struct{} // capacity 1: next is set

	mu          sync.Mutex
	next        *pendingSnapshot // nil unless a call waits for a snapshot that has not begun
	calls       context.Context  // of the current calls; Interrupt replaces it
	cancelCalls context.CancelCauseFunc
}

// A pendingSnapshot is one that calls wait for.
type pendingSnapshot struct {
	query  query
	result snapshot // set before done is closed
	done   chan struct{}
}

// New returns a watcher. Calls of Wait make progress only during Run.
func New(cfg Config) *Watcher {
	w := &Watcher{cfg: cfg, wanted: make(chan struct{}, 1)}
	w.calls, w.cancelCalls = context.WithCancelCause(context.Background())
	return w
}

// Run takes the snapshots that calls need, until ctx is canceled.
func (w *Watcher) Run(ctx context.Context) {
	for {
		select {
		case <-w.wanted:
		case <-ctx.Done():
			return
		}
		w.mu.Lock()
		pending := w.next
		w.next = nil
		w.mu.Unlock()

		pending.result = takeSnapshot(ctx, &w.cfg, pending.query)
		close(pending.done)
		if !xtime.Sleep(ctx, snapshotInterval) {
			return
		}
	}
}

// schedule adds q to the next snapshot.
func (w *Watcher) schedule(q query) *pendingSnapshot {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next == nil {
		w.next = &pendingSnapshot{query: newQuery(), done: make(chan struct{})}
		xsync.Signal(w.wanted)
	}
	w.next.query.add(q)
	return w.next
}

// Interrupt makes the calls in progress fail with cause.
func (w *Watcher) Interrupt(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.calls.Err() == nil {
		w.cancelCalls(cause)
		w.calls, w.cancelCalls = context.WithCancelCause(context.Background())
	}
}

// Close makes all current and future calls fail. The first cause applies.
func (w *Watcher) Close(cause error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cancelCalls(cause)
}

// Wait implements member.Member.WaitCaughtUp.
func (w *Watcher) Wait(ctx context.Context) error {
	if err := w.await(ctx); err != nil {
		return fmt.Errorf("group %q has not caught up: %w", w.cfg.Channel.Settings().Group, err)
	}
	return nil
}

func (w *Watcher) await(ctx context.Context) error {
	w.mu.Lock()
	calls := w.calls
	w.mu.Unlock()
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()

	g := newGoal(&w.cfg, w.cfg.Member())
	var pending *pendingSnapshot
	for ctx.Err() == nil && calls.Err() == nil {
		m := w.cfg.Member()
		if err := g.checkStopped(m); err != nil {
			return err
		}
		if pending == nil && g.needsSnapshot(m) {
			pending = w.schedule(g.query(m))
		}
		var taken <-chan struct{}
		if pending != nil {
			taken = pending.done
		}

		select {
		case <-taken:
			m = w.cfg.Member() // a rewind during the snapshot must count
			if err := g.observe(pending.result, m); err != nil {
				return err
			}
			if g.isReached(m) {
				return nil
			}
			pending = nil
		case <-ticker.C:
		case <-ctx.Done():
		case <-calls.Done():
		}
	}
	if err := ctx.Err(); err != nil { // first, because the same context often closes the member too
		return g.explain(err, w.cfg.Member())
	}
	return context.Cause(calls)
}
