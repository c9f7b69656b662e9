package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/goroutine"
	"github.com/groupkit/groupkit/member/internal/handling"
)

var errUnacknowledged = errors.New("the handler's output is not acknowledged")

// results are records that one call of a handler produced through [Member.Client].
type results struct {
	any    atomic.Bool // so that who produces nothing takes no lock
	broken atomic.Bool // failed is set

	mu       sync.Mutex
	spare    []resultContext // allocated in chunks, for the next records
	open     int             // records that are not acknowledged
	returned bool            // the handler has
	over     bool            // the call has ended, and nobody waits for more
	settled  chan struct{}   // closed when none is open
	known    error           // of the first that failed before the handler returned, which could deal with it
	failed   error           // of the first that failed after that
}

// done records the outcome of a result. late says that the function of Each that produced it has returned.
func (s *results) done(err error, late bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.returned || late {
		s.failed = cmp.Or(s.failed, err)
		s.broken.Store(s.failed != nil)
	} else {
		s.known = cmp.Or(s.known, err)
	}
	if s.open--; s.open == 0 {
		close(s.settled)
	}
}

// pending is called when the handler has returned. It returns a channel that is closed when no
// record is open; nil if none is.
func (s *results) pending() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.returned = true
	if s.open == 0 {
		return nil
	}
	return s.settled
}

// end has records that are produced later not counted, and returns the errors of the others.
func (s *results) end() (failed, known error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.over = true
	return s.failed, s.known
}

// A resultContext is the context of a record that a handler produced, until the record is
// acknowledged or has failed.
type resultContext struct {
	context.Context
	record *kgo.Record // nil once it is settled
	of     *call
	input  int64 // how many records of the call were handled when it was produced
}

type (
	resultKey struct{}
	callKey   = handling.CallKey
)

// Value implements context.Context.
func (c *resultContext) Value(key any) any {
	if key == (resultKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// OnProduceRecordBuffered implements kgo.HookProduceRecordBuffered. It runs on the goroutine
// that produces.
//
// A handler is known by its context or by its goroutine: many programs produce with
// context.Background, so that a record is not given up with the call.
func (h memberHook) OnProduceRecordBuffered(r *kgo.Record) {
	c, _ := r.Context.Value(callKey{}).(*call)
	if c != nil && c.trackResult(r, r.Context) {
		return
	}
	before := c // a record that is produced again has its context from the first time
	if c = h.m.callHere(); c == nil && before != nil {
		c = before.lane.underWay()
	}
	switch {
	case c == nil:
	case before != nil && r.Context.Err() != nil:
		c.trackResult(r, c) // else kgo gives the record up
	default:
		c.trackResult(r, r.Context)
	}
}

// OnProduceRecordUnbuffered implements kgo.HookProduceRecordUnbuffered.
func (h memberHook) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	// Other hooks may have wrapped the context.
	if result, ok := r.Context.Value(resultKey{}).(*resultContext); ok && result.record == r {
		result.record = nil
		if r.Context == result {
			r.Context = result.Context
		}
		c := result.of
		c.results.done(err, c.Single.Load() && c.Handled.Load() > result.input)
	}
}

// trackResult counts a record that the handler produces, and gives it a context that wraps ctx. It
// returns false if the call is over.
func (c *call) trackResult(r *kgo.Record, ctx context.Context) bool {
	s := &c.results
	if !s.any.Load() {
		s.any.Store(true)
	}
	handled := c.Handled.Load()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.over {
		return false
	}
	if s.open == 0 {
		if s.settled = make(chan struct{}); s.failed == nil {
			c.safe = handled
		}
	}
	if s.open++; len(s.spare) == 0 {
		s.spare = make([]resultContext, min(s.open, 128))
	}
	result := &s.spare[0]
	*result, s.spare = resultContext{Context: ctx, record: r, of: c, input: handled}, s.spare[1:]
	r.Context = result
	return true
}

// callHere returns the call of a handler that runs on this goroutine; nil if none does.
func (m *Member) callHere() *call {
	if l, ok := m.workers.Load(goroutine.ID()); ok {
		return l.(*lane).underWay()
	}
	return nil
}

// settle waits until everything is acknowledged that was produced during a call which
// returned err, and returns how many of its records are handled and what the call comes to.
//
// A result that fails after the handler returned is a failure of the handler. One that failed
// before was for the handler to deal with, as kgo reports it by the promise or by ProduceSync.
// Then what it returned stands, and known is the error.
func (r *run) settle(c *call, err error) (n int, known, _ error) {
	var ended error
	if pending := c.results.pending(); pending != nil {
		ended = r.awaitResults(c, pending)
	}
	failed, known := c.results.end()
	failed = cmp.Or(ended, failed)
	switch {
	case failed != nil && err == nil:
		return int(c.acknowledged()), known, fmt.Errorf("%w: %w", errUnacknowledged, failed)
	case failed != nil:
		return int(c.acknowledged()), known, err
	case err != nil || c.yielded:
		return int(c.Handled.Load()), known, err
	}
	return len(c.records), known, nil
}

// awaitResults waits until the results of a call are settled. It returns an error if the call's
// context ends first.
func (r *run) awaitResults(c *call, pending <-chan struct{}) error {
	c.lane.setUnwritten(errUnacknowledged)
	defer c.lane.setUnwritten(nil)
	c.leave() // the handler has returned, and others may run
	signal(r.produced)
	select {
	case <-pending:
		return nil
	case <-c.Done():
		return context.Cause(c)
	}
}

// flushResults ends the producer's linger whenever a call waits for its results, because the
// partition's next call waits too. One flush serves all calls that wait during it.
func (r *run) flushResults() {
	for {
		select {
		case <-r.produced:
			_ = r.m.client.Flush(r.ctx) // fails only when the run ends
		case <-r.ctx.Done():
			return
		}
	}
}

// flush writes what was produced and lingers, before the client is closed.
func (m *Member) flush(patience time.Duration) {
	if m.client.BufferedProduceRecords() == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := m.client.Flush(ctx); err != nil {
		m.cfg.Logger.Warn("records were not written before the client was closed", "group", m.cfg.Group, "records", m.client.BufferedProduceRecords(), "err", err)
	}
}

// acknowledged returns how many records of the call are handled, with their results.
func (c *call) acknowledged() int64 {
	n := c.Handled.Load() // first: what was produced for these is counted by now
	if !c.results.any.Load() {
		return n
	}
	s := &c.results
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == 0 && s.failed == nil {
		c.safe = n
	}
	return c.safe
}
