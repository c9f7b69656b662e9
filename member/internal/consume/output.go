package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/goroutine"
	"github.com/groupkit/groupkit/member/internal/handling"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

var errUnacknowledged = errors.New("the handler's output is not acknowledged")

// output tracks the records that one call produced with the member's client. Its input is committed only
// after they are acknowledged.
type output struct {
	any    atomic.Bool // so that a call without output takes no lock
	broken atomic.Bool // failed is set

	mu       sync.Mutex
	spare    []outputContext // allocated in chunks
	open     int             // unacknowledged records
	safe     int64           // input records that are handled, with their output acknowledged
	returned bool            // the handler has returned
	over     bool            // the call has ended
	settled  chan struct{}   // closed when open drops to 0
	known    error           // the first failure that the handler could still deal with
	failed   error           // the first failure after that
}

// done records the outcome of one record. late means that the function of Each that produced it has returned.
func (s *output) done(err error, late bool) {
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

// pending is called when the handler has returned. It returns a channel that is closed once all records are
// settled, or nil if they already are.
func (s *output) pending() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.returned = true
	if s.open == 0 {
		return nil
	}
	return s.settled
}

// end stops tracking, and returns the errors so far.
func (s *output) end() (failed, known error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.over = true
	return s.failed, s.known
}

// An outputContext is the context of a produced record until it is acknowledged or has failed.
type outputContext struct {
	context.Context
	record *kgo.Record // nil once it is settled
	of     *call
	input  int64 // how many records of the call were handled when it was produced
}

type (
	outputKey struct{}
	callKey   = handling.CallKey
)

// Value implements context.Context.
func (c *outputContext) Value(key any) any {
	if key == (outputKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// outputHook is the kgo hook that attributes produced records to handler calls. It recognizes a handler by
// its context or by its goroutine, because many programs produce with context.Background so that the
// record outlives the call.
type outputHook struct {
	lanes sync.Map // goroutine.ID → *lane
}

// OnProduceRecordBuffered implements kgo.HookProduceRecordBuffered. It runs on the producing goroutine.
func (h *outputHook) OnProduceRecordBuffered(r *kgo.Record) {
	c, _ := r.Context.Value(callKey{}).(*call)
	if c != nil && c.track(r, r.Context) {
		return
	}
	earlier := c // a record that is produced again still has its first context
	c = nil
	if l, ok := h.lanes.Load(goroutine.ID()); ok {
		c = l.(*lane).inFlight()
	}
	if c == nil && earlier != nil {
		c = earlier.lane.inFlight()
	}
	switch {
	case c == nil:
	case earlier != nil && r.Context.Err() != nil:
		c.track(r, c) // or kgo would fail the record
	default:
		c.track(r, r.Context)
	}
}

// OnProduceRecordUnbuffered implements kgo.HookProduceRecordUnbuffered.
func (h *outputHook) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	// Other hooks may have wrapped the context.
	if result, ok := r.Context.Value(outputKey{}).(*outputContext); ok && result.record == r {
		result.record = nil
		if r.Context == result {
			r.Context = result.Context
		}
		c := result.of
		c.output.done(err, c.Single.Load() && c.Handled.Load() > result.input)
	}
}

// track counts a produced record, and gives it a context that wraps ctx. It returns false if the call has ended.
func (c *call) track(r *kgo.Record, ctx context.Context) bool {
	s := &c.output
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
			s.safe = handled
		}
	}
	if s.open++; len(s.spare) == 0 {
		s.spare = make([]outputContext, min(s.open, 128))
	}
	result := &s.spare[0]
	*result, s.spare = outputContext{Context: ctx, record: r, of: c, input: handled}, s.spare[1:]
	r.Context = result
	return true
}

// acknowledged returns how many of the call's records are handled, with their output acknowledged.
func (c *call) acknowledged() int64 {
	n := c.Handled.Load() // read first, so that the output of these records is already tracked
	if !c.output.any.Load() {
		return n
	}
	s := &c.output
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == 0 && s.failed == nil {
		s.safe = n
	}
	return s.safe
}

// settle waits for the output of a call that returned err. It returns how many records are handled, and
// the call's final error.
//
// Output that fails after the handler returned is a handler failure. kgo reports an earlier failure to the
// handler, through the promise or ProduceSync. The handler's result then stands, and known is that failure.
func (r *Run) settle(c *call, err error) (n int, known, _ error) {
	var ended error
	if pending := c.output.pending(); pending != nil {
		ended = r.awaitOutput(c, pending)
	}
	failed, known := c.output.end()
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

// awaitOutput waits until the output of a call is settled, or the call is canceled.
func (r *Run) awaitOutput(c *call, pending <-chan struct{}) error {
	c.lane.setUnwritten(errUnacknowledged)
	defer c.lane.setUnwritten(nil)
	c.releaseSlot() // the handler has returned, and others may run
	xsync.Signal(r.produced)
	select {
	case <-pending:
		return nil
	case <-c.Done():
		return context.Cause(c)
	}
}

// flushOutput ends the producer's linger whenever a call waits for its output, because the partition's next
// call waits too. One flush serves all calls that wait during it.
func (r *Run) flushOutput() {
	for {
		select {
		case <-r.produced:
			_ = r.consumer.client.Flush(r.ctx) // fails only when the run ends
		case <-r.ctx.Done():
			return
		}
	}
}
