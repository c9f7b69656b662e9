package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

var errUnacknowledged = errors.New("the handler's output is not acknowledged")

// output tracks the records that one call may have produced with the member's client. Its input is
// committed only after they are acknowledged.
type output struct {
	any    atomic.Bool // so that a call without output takes no lock
	broken atomic.Bool // failed is set

	mu       sync.Mutex
	spare    []outputContext // allocated in chunks
	steps    []outputStep    // from the oldest with an unacknowledged or failed record
	first    int             // the number of steps[0]
	open     int             // unacknowledged records
	returned bool            // the handler has returned
	over     bool            // the call has ended
	settled  chan struct{}   // closed when open drops to 0
	known    error           // the first failure that the handler could still deal with
	failed   error           // the first failure after that
}

// An outputStep is the output between two finished records.
type outputStep struct {
	number  int64 // the call's Steps at the time
	input   int64 // how many records of the call were handled
	missing int   // records that are unacknowledged, or have failed the call
}

// A ticket makes a call wait for one produced record.
type ticket struct {
	call *call
	step int
}

// track gives a produced record a context that holds its ticket. It returns false if the call has ended.
func (c *call) track(r *kgo.Record) bool {
	s := &c.output
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.over {
		return false
	}
	t := c.ticketLocked()
	if len(s.spare) == 0 {
		s.spare = make([]outputContext, min(s.open, 128))
	}
	s.spare[0] = outputContext{Context: r.Context, record: r, owner: t}
	r.Context, s.spare = &s.spare[0], s.spare[1:]
	return true
}

// ticket counts a produced record for the call, unless its handler has returned.
func (c *call) ticket() (t ticket, running bool) {
	c.output.mu.Lock()
	defer c.output.mu.Unlock()
	if c.output.returned {
		return t, false
	}
	return c.ticketLocked(), true
}

func (c *call) ticketLocked() ticket {
	s := &c.output
	if !s.any.Load() {
		s.any.Store(true) // before Handled is read; see acknowledged
	}
	if s.open++; s.open == 1 {
		s.settled = make(chan struct{})
	}
	if number := c.Steps(); len(s.steps) == 0 || s.steps[len(s.steps)-1].number != number {
		s.steps = append(s.steps, outputStep{number: number, input: c.Handled.Load()})
	}
	s.steps[len(s.steps)-1].missing++
	return ticket{c, s.first + len(s.steps) - 1}
}

// done records the outcome of the record. If retry is true, a failure fails the call even if the handler
// could still deal with it.
func (t ticket) done(err error, retry bool) {
	c, s := t.call, &t.call.output
	s.mu.Lock()
	defer s.mu.Unlock()
	step := &s.steps[t.step-s.first]
	// With Each, the function that produced the record cannot react once it has returned.
	if err != nil && (retry || s.returned || c.Single.Load() && c.Steps() > step.number) {
		s.failed = cmp.Or(s.failed, err)
		s.broken.Store(true)
	} else {
		s.known = cmp.Or(s.known, err)
		step.missing--
	}
	for len(s.steps) > 0 && s.steps[0].missing == 0 {
		s.steps, s.first = s.steps[1:], s.first+1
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

// acknowledged returns how many of the call's records are handled, with their output acknowledged.
func (c *call) acknowledged() int64 {
	n := c.Handled.Load() // read first, so that the output of these records is already tracked
	if !c.output.any.Load() {
		return n
	}
	s := &c.output
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.steps) > 0 {
		return min(n, s.steps[0].input)
	}
	return n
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
		return c.result.Handled, known, err
	}
	return len(c.Records), known, nil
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
