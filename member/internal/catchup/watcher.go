package catchup

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/groupkit/groupkit/internal/caughtup"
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

// Config configures a Watcher.
type Config struct {
	Channel *channel.Channel
	// Member returns the member's state, without sending a request.
	Member func() caughtup.Member
	caughtup.Config
}

// A Watcher serves the calls of one member. It is safe for concurrent use, and the lock mu is taken last.
type Watcher struct {
	cfg    Config
	wanted chan struct{} // capacity 1: next is set
	member sharedMember

	mu          sync.Mutex
	next        *pendingSnapshot // nil unless a call waits for a snapshot that has not begun
	calls       context.Context  // of the current calls; Interrupt replaces it
	cancelCalls context.CancelCauseFunc
}

// A pendingSnapshot is one that calls wait for.
type pendingSnapshot struct {
	query  caughtup.Query
	result caughtup.Snapshot // set before done is closed
	member caughtup.Member   // read after result, because a rewind during the snapshot must count
	done   chan struct{}
}

// A sharedMember lets calls share one reading of the member's state, which copies all its positions.
type sharedMember struct {
	read func() caughtup.Member

	mu     sync.Mutex // held during read, so that readings never go back in time
	latest caughtup.Member
	readAt time.Time
}

// get returns a reading that is younger than maxAge, or a new one. It is read-only.
func (s *sharedMember) get(maxAge time.Duration) caughtup.Member {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.readAt) >= maxAge {
		s.readAt = time.Now()
		s.latest = s.read()
	}
	return s.latest
}

// New returns a watcher. Calls of Wait make progress only during Run.
func New(cfg Config) *Watcher {
	w := &Watcher{cfg: cfg, wanted: make(chan struct{}, 1)}
	w.member.read = cfg.Member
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
		pending.member = w.member.get(0)
		close(pending.done)
		if !xtime.Sleep(ctx, snapshotInterval) {
			return
		}
	}
}

// schedule adds a goal's query to the next snapshot.
func (w *Watcher) schedule(g *caughtup.Goal, m caughtup.Member) *pendingSnapshot {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next == nil {
		w.next = &pendingSnapshot{query: caughtup.NewQuery(), done: make(chan struct{})}
		xsync.Signal(w.wanted)
	}
	g.AddQuery(&w.next.query, m)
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

	g := caughtup.NewGoal(&w.cfg.Config, w.member.get(0))
	var pending *pendingSnapshot
	for ctx.Err() == nil && calls.Err() == nil {
		m := w.member.get(checkInterval / 2) // younger than the previous tick
		if err := g.CheckStopped(m); err != nil {
			return err
		}
		if pending == nil && g.NeedsSnapshot(m) {
			pending = w.schedule(g, m)
		}
		var taken <-chan struct{}
		if pending != nil {
			taken = pending.done
		}

		select {
		case <-taken:
			m = pending.member
			if err := g.Observe(pending.result, m); err != nil {
				return err
			}
			if g.IsReached(m) {
				return nil
			}
			pending = nil
		case <-ticker.C:
		case <-ctx.Done():
		case <-calls.Done():
		}
	}
	if err := ctx.Err(); err != nil { // first, because the same context often closes the member too
		return g.Explain(err, w.cfg.Member())
	}
	return context.Cause(calls)
}
