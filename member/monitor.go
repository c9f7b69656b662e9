package member

import (
	"context"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/handling"
)

// A Monitor observes handler calls, for tracing and metrics. The packages
// plugin/otel and plugin/prom each provide one.
//
// It is called before each handler call, with the records of that call. With
// [Each], it is called once per record. Because the member detects Each only
// during a partition's first call, that call gets a single record.
//
// ctx carries the values of record.Context if the call has one record, and is
// never canceled. For a retry after Config.Backoff, ctx is the context that the
// Monitor returned for the previous attempt.
//
// The returned context, if not nil, supplies the values of the handler's
// context, of record.Context if the call has one record, and of any dead-letter
// write. It does not affect cancellation, [Progress] or [Halting].
//
// done, if not nil, is called once per handler call, as soon as the outcome is
// known. For a retry, that is just before the next attempt.
//
// Both functions run on the handler's goroutine, and must not block or modify
// the records. Panics are recovered and logged.
type Monitor func(ctx context.Context, records []*kgo.Record) (values context.Context, done func(HandlerCall))

// A HandlerCall describes a completed handler call to a [Monitor].
type HandlerCall struct {
	// Outcome is what happened to the unhandled records, or OutcomeHandled if
	// there were none.
	Outcome Outcome

	// Continued is true if another call follows for the remaining records, with
	// the context that the Monitor returned. Otherwise this was the last call
	// with that context.
	Continued bool

	Handled int           // the number of leading records that were handled
	Left    int           // the number of unhandled records
	Attempt int           // counts calls with the same first record from 1; restarts after each OnFailure decision
	Took    time.Duration // excludes waiting for produce acknowledgements and for OnFailure
	Err     error         // nil if the handler returned nil; a *PanicError if it panicked
}

// An Outcome is what happened to records after a handler call.
type Outcome string

const (
	// OutcomeHandled: all records were handled. The handler may still have
	// returned an error after marking them with Progress.
	OutcomeHandled Outcome = "handled"
	// OutcomeRetried: the remaining records are retried. They are retried one
	// by one if OnFailure returned Skip or DeadLetter for a batch, and through
	// a retry topic if Config.RetryDelays is set.
	OutcomeRetried Outcome = "retried"
	// OutcomeSkipped: OnFailure returned Skip.
	OutcomeSkipped Outcome = "skipped"
	// OutcomeDeadLettered: OnFailure returned DeadLetter, and the brokers
	// acknowledged the write.
	OutcomeDeadLettered Outcome = "dead-lettered"
	// OutcomeStopped: OnFailure returned StopPartition or StopMember.
	OutcomeStopped Outcome = "stopped"
	// OutcomeInterrupted: the partition was revoked, lost, paused or
	// repositioned by Seek, or the member stopped, before the records were
	// handled. They are redelivered to this member or the next owner, unless
	// Seek skipped them.
	OutcomeInterrupted Outcome = "interrupted"
)

// A monitoring informs the monitors of the calls that a worker makes for some records, one call
// after the other. It is nil without monitors, and its methods do nothing then.
type monitoring struct {
	m    *Member
	each bool // Each informs the monitors, record by record

	mu      sync.Mutex // held by Each for what follows
	running *call

	open   bool // the monitors do not know yet what became of the last call's records
	call   HandlerCall
	first  int64 // offset of its first record
	began  time.Time
	done   []func(HandlerCall)
	values context.Context // what the monitors returned
}

// monitoring returns the one for the next records of the partition.
func (r *run) monitoring(p *partition) *monitoring {
	if len(r.m.cfg.Monitors) == 0 {
		return nil
	}
	return &monitoring{m: r.m, each: p.each.Load()}
}

// batching returns the limits of the partition's next call.
func (r *run) batching(p *partition) batching {
	cfg := &r.m.cfg
	if len(cfg.Monitors) > 0 && !p.called.Load() {
		return batching{records: 1} // whether Each made the handler is not known, and makes no difference for one
	}
	return batching{records: cfg.MaxBatch, bytes: int64(r.m.sizes.initial.partition), wait: cfg.BatchWait}
}

// begin informs the monitors of a call, and returns what to call the handler with.
func (w *monitoring) begin(ctx context.Context, records []*kgo.Record) (context.Context, []*kgo.Record) {
	attempt := 1
	if w.open { // its records are tried again, by Each perhaps after an earlier one whose result failed
		same := !w.each || w.first == records[0].Offset
		if same {
			attempt += w.call.Attempt
		}
		w.end(OutcomeRetried, same)
	}
	given := w.values
	if given == nil {
		given = handling.Values(records)
	}
	w.done = w.done[:0]
	for _, monitor := range w.m.cfg.Monitors {
		w.guard(func() {
			values, done := monitor(given, records)
			if values != nil {
				given, w.values = values, values
			}
			if done != nil {
				w.done = append(w.done, done)
			}
		})
	}
	w.open, w.call, w.first, w.began = true, HandlerCall{Left: len(records), Attempt: attempt}, records[0].Offset, time.Now()
	return w.lend(ctx, records)
}

// lend returns ctx with the values of the monitors, and records for it.
func (w *monitoring) lend(ctx context.Context, records []*kgo.Record) (context.Context, []*kgo.Record) {
	if w == nil || w.values == nil {
		return ctx, handling.Lend(ctx, records)
	}
	return handling.LendWith(ctx, w.values, records)
}

// returned takes note that the handler has returned.
func (w *monitoring) returned(err error) {
	if w != nil && w.open && w.call.Took == 0 {
		w.call.Took, w.call.Err = time.Since(w.began), err
	}
}

// settled takes note of how many records a call has handled, with their results.
func (w *monitoring) settled(c *call, n int, err error) {
	switch {
	case w == nil || w.each && c.Single.Load():
		return
	case w.each: // this time Each did not make the handler, and the monitors do not know of the call
		w.begin(c, c.records)
	}
	w.call.Handled, w.call.Left, w.call.Err = n, len(c.records)-n, err
	switch n {
	case 0:
	case len(c.records):
		w.end(OutcomeHandled, false)
	default:
		w.call.Attempt = 1 // with the record that is the first now
	}
}

// end informs the monitors of what became of the last call's records.
func (w *monitoring) end(outcome Outcome, continued bool) {
	if w == nil || !w.open {
		return
	}
	w.open = false
	w.call.Outcome, w.call.Continued = outcome, continued
	for _, done := range slices.Backward(w.done) {
		w.guard(func() { done(w.call) })
	}
	if !continued {
		w.values = nil
	}
}

// handle calls the function that Each was given. Each may run on a goroutine that the handler does
// not wait for, and monitors hear no more of it once the handler has returned.
func (c *call) handle(ctx context.Context, record *kgo.Record, handle func(context.Context, *kgo.Record) error) error {
	if c == nil || c.monitoring == nil || !c.monitoring.each {
		return handle(ctx, record)
	}
	w, records := c.monitoring, []*kgo.Record{record}
	w.during(c, func() { ctx, records = w.begin(ctx, records) })
	err := handle(ctx, records[0])
	w.during(c, func() {
		w.returned(err)
		if err == nil {
			w.call.Handled, w.call.Left = 1, 0
			w.end(OutcomeHandled, false)
		}
	})
	return err
}

// during calls f unless the handler of c has returned.
func (w *monitoring) during(c *call, f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.running == c {
		f()
	}
}

// runs takes note of the call whose handler runs, nil if none does. Everything but what Each does is
// done on the worker's goroutine, while none runs.
func (w *monitoring) runs(c *call) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running = c
}

// guard calls a monitor and logs its panic.
func (w *monitoring) guard(call func()) {
	defer func() {
		if p := recover(); p != nil {
			err := &PanicError{"a Monitor", p, debug.Stack()}
			w.m.cfg.Logger.LogAttrs(context.Background(), slog.LevelError, "a Monitor failed; record processing continues", append(errAttrs(err), slog.String("group", w.m.cfg.Group))...)
		}
	}()
	call()
}

// decided informs the monitors of what was decided.
func (f *Failure) decided(outcome Outcome) {
	w := f.monitoring
	if w != nil && w.open && w.call.Left > len(f.Records) && (outcome == OutcomeSkipped || outcome == OutcomeDeadLettered) {
		w.end(OutcomeRetried, false) // Each made a part of the handler, and this is for the first record that is left
	}
	if w != nil && !w.open && outcome != OutcomeRetried { // or its result failed after Each had gone on
		w.begin(context.Background(), f.Records)
		w.returned(f.Err)
	}
	w.end(outcome, false)
}
