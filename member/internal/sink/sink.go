package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/meter"
	"github.com/groupkit/groupkit/member/internal/safecall"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// pendingBatches is how many batches the member has to allow for: one in a write, one that fills, and the
// call that overfills it.
const pendingBatches = 3

// Limits are a member.SinkConfig with defaults.
type Limits struct {
	Records int
	Bytes   int64
	Wait    time.Duration
}

// fullBatch returns how many records like those of b fit in a write.
func (l Limits) fullBatch(b batch) int {
	if b.full {
		return b.records
	}
	recordBytes := max(b.bytes/int64(b.records), 1)
	return int(min(int64(l.Records), l.Bytes/recordBytes))
}

// A WriteFunc is the user's function.
type WriteFunc = func(context.Context, []*kgo.Record) error

// A Sink is safe for concurrent use.
type Sink struct {
	write    WriteFunc
	panicked safecall.PanicFunc
	meter    *meter.Sink

	mu       sync.Mutex
	queue    queue
	maxParts int           // in the next write
	alarm    *alarm        // of the goroutine that writes; nil if there is none
	wrote    chan struct{} // closed after the next write; nil unless a handler waits
}

// New returns an empty sink.
func New(limits Limits, write WriteFunc, panicked safecall.PanicFunc) *Sink {
	return &Sink{write: write, panicked: panicked, meter: meter.NewSink(time.Now()), queue: queue{limits: limits}, maxParts: limits.Records}
}

// Meter returns the measurements of the writes, for AutoBalance.
func (s *Sink) Meter() *meter.Sink { return s.meter }

// Add buffers the records of a handler call, at least one, and returns the handler's result. It waits while a
// full batch waits for its write.
func (s *Sink) Add(ctx context.Context, records []*kgo.Record, ack callstate.Ack) error {
	if cause := context.Cause(ack.Context()); errors.Is(cause, callstate.ErrNoRecords) {
		return fmt.Errorf("the sink cannot defer its records: %w", cause)
	}
	call := callstate.Of(ctx)
	p := &part{ack: ack, tracker: call.Tracker, arrived: time.Now(), admitted: make(chan struct{}), records: slices.Clone(records)}
	var memory int64
	for _, r := range records {
		p.bytes += buffer.PayloadOf(r)
		memory += buffer.SizeOf(r)
	}
	limits := s.queue.limits
	ack.DueIn(limits.Wait)
	count := int64(len(records))
	fitting := max(min(int64(limits.Records), limits.Bytes/max(p.bytes/count, 1)), 1) // such records, in a batch
	call.MaxBatch.Store(fitting)                                                      // or a revocation would wait for many writes
	needed := pendingBatches * float64(fitting) * float64(memory/count)
	ack.RaiseLimit(int64(min(needed, math.MaxInt64/2)))

	s.enqueue(p)
	return s.awaitRoom(ctx, p)
}

func (s *Sink) enqueue(p *part) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue.add(p)
	if s.alarm == nil {
		s.alarm = newAlarm()
		go s.writeAll(s.alarm) // the member waits for its acknowledgements and writes
	}
	s.alarm.watch(p.ack.Urgent())
	if s.queue.isFull() {
		s.alarm.ring()
	}
}

// awaitRoom returns nil once the part is buffered, or an error after it has withdrawn the part.
func (s *Sink) awaitRoom(ctx context.Context, p *part) error {
	call, urgent := callstate.Of(ctx), p.ack.Urgent()
	for !xsync.Closed(p.admitted) {
		select {
		case <-p.admitted:
		case <-ctx.Done():
		case <-urgent:
			urgent = nil
		case <-s.nextWrite():
			call.Progress(0) // the wait is a stall only if a write is
		}
		err := ctx.Err()
		if call.ShouldStop(ctx) {
			err = callstate.ErrInterrupted
		} else if err != nil { // such as a wrapper's timeout; the records were in no write
			err = callstate.Blameless(err)
		}
		if err != nil && s.withdraw(p) {
			return err
		}
	}
	return nil
}

func (s *Sink) nextWrite() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wrote == nil {
		s.wrote = make(chan struct{})
	}
	return s.wrote
}

func (s *Sink) withdraw(p *part) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queue.withdraw(p)
}

// writeAll writes batches as they become due, until no part is left.
func (s *Sink) writeAll(a *alarm) {
	defer a.stop()
	for {
		b, wait, more := s.next()
		switch {
		case !more:
			return
		case b.records == 0:
			a.sleep(wait)
		default:
			s.writeBatch(b)
		}
	}
}

// next returns the batch that is due, or how long to wait for one. If more is false, the caller must exit.
func (s *Sink) next() (b batch, wait time.Duration, more bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.queue.dropEnded() {
		s.alarm = nil
		return b, 0, false
	}
	wait = s.queue.untilDue()
	if wait <= 0 {
		b = s.queue.take(s.maxParts)
	}
	return b, wait, true
}

func (s *Sink) writeBatch(b batch) {
	timing := s.meter.Begin(time.Now(), b.records, s.queue.limits.fullBatch(b))
	err := s.callWrite(b)
	canceled := slices.ContainsFunc(b.pieces, func(p piece) bool { return p.of.hasEnded() })
	timing.End(time.Now(), meter.Result{Handled: b.records, Failed: err != nil, Interrupted: canceled})

	s.mu.Lock()
	switch {
	case err == nil:
		s.maxParts += min(s.maxParts, s.queue.limits.Records-s.maxParts)
	case !canceled:
		s.maxParts = max(len(b.pieces)/2, 1)
	}
	repeat := err != nil && len(b.pieces) > 1
	if repeat {
		s.queue.putBack(b)
	}
	if s.wrote != nil {
		close(s.wrote)
		s.wrote = nil
	}
	s.mu.Unlock()

	if repeat {
		return
	}
	for _, p := range b.pieces {
		if p.last || err != nil {
			p.of.ack.Done(err)
		}
	}
}

// callWrite calls the user's function, with a context that ends with any of the batch's acknowledgements.
func (s *Sink) callWrite(b batch) error {
	first := b.pieces[0].of.ack.Context()
	derived, cancel := context.WithCancelCause(first)
	defer cancel(nil)
	ctx := writeContext{Context: derived, ack: first}
	records := make([]*kgo.Record, 0, b.records)
	for _, p := range b.pieces {
		records = append(records, p.records...)
		acked := p.of.ack.Context()
		stop := context.AfterFunc(acked, func() { cancel(context.Cause(acked)) })
		defer stop()
		done := p.of.tracker.Busy()
		defer done()
		if err := acked.Err(); err != nil { // then the member may not have waited
			return err
		}
	}
	copies := callstate.Lend(ctx, records) // the originals may be needed for another write
	for i := range copies {
		records[i] = &copies[i]
	}
	return safecall.Run("the sink's write function", s.panicked, func() error { return s.write(ctx, records) })
}

// A writeContext is the context of a write.
type writeContext struct {
	context.Context
	ack context.Context
}

// Err implements context.Context. Unlike a derived context, that of an acknowledgement reads the lease's clock.
func (c writeContext) Err() error { return cmp.Or(c.Context.Err(), c.ack.Err()) }
