package monitor

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/faults"
)

// A Set holds a member's monitors.
type Set struct {
	Funcs []Func
	// Panicked is called with the value of each recovered panic.
	Panicked func(value any)
	// Faults, if set, is told of each call, to detect hangs.
	Faults *faults.Board
}

// A Func is a member.Monitor. done may be nil.
type Func func(ctx context.Context, records []*kgo.Record) (values context.Context, done Reporter)

// A Reporter receives the outcome of a call. Unlike a closure, an interface adapts the user's function
// without an allocation per record.
type Reporter interface{ Report(Call) }

func (set *Set) guard(partition int32, call func()) {
	if set.Faults != nil {
		defer set.Faults.EnterFor(faults.Monitor, partition).Exit()
	}
	defer func() {
		if p := recover(); p != nil {
			set.Panicked(p)
		}
	}()
	call()
}

// A Call is a member.HandlerCall.
type Call struct {
	Outcome   Outcome
	Continued bool
	Handled   int
	Left      int
	Attempt   int
	Took      time.Duration
	Err       error
}

// An Outcome is a member.Outcome.
type Outcome string

// The outcomes.
const (
	Handled      Outcome = "handled"
	Retried      Outcome = "retried"
	Skipped      Outcome = "skipped"
	DeadLettered Outcome = "dead-lettered"
	Stopped      Outcome = "stopped"
	Interrupted  Outcome = "interrupted"
)

// A Span reports the consecutive handler calls for some records.
type Span struct {
	set  *Set
	each bool // member.Each reports record by record

	mu      sync.Mutex      // held by Handle
	running *callstate.Call // nil while no handler runs
	merged  merger          // for Handle

	report
	pending *Pending // nil unless the last call has deferred work
}

// A report is what the monitors have seen of a span's last call.
type report struct {
	open      bool // its outcome is not reported yet
	call      Call
	partition int32
	first     int64         // offset of its first record
	began     time.Duration // since epoch
	epoch     time.Time     // time.Since reads one clock, and time.Now two
	done      []Reporter
	values    context.Context // as the monitors returned it
}

// NewSpan returns a span, or nil if set is nil. each is true if member.Each created the handler.
func (set *Set) NewSpan(each bool) *Span {
	if set == nil {
		return nil
	}
	return &Span{set: set, each: each}
}

// ReportRetry reports failed work that is repeated without the handler, as a call of its own. set may be nil.
func (set *Set) ReportRetry(records []*kgo.Record, attempt int, err error) {
	s := set.NewSpan(false)
	if s == nil {
		return
	}
	s.begin(records)
	s.call.Attempt = attempt
	s.returned(err)
	s.end(Retried, false)
}

// Enter is called before the handler, and returns its arguments. snapshot may be nil. Exit must follow.
func (s *Span) Enter(ctx context.Context, call *callstate.Call, snapshot *callstate.Snapshot) (context.Context, []*kgo.Record) {
	defer s.setRunning(call)
	if s == nil || s.each {
		return ctx, call.Lend(ctx, snapshot)
	}
	s.begin(call.Records)
	ctx, loan := s.Lend(ctx, call.Records)
	return ctx, call.Deliver(loan)
}

// Exit is called when the handler has returned.
func (s *Span) Exit(err error) {
	s.setRunning(nil)
	s.returned(err)
}

func (s *Span) setRunning(call *callstate.Call) {
	if s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.running = call
	}
}

// begin reports a call.
func (s *Span) begin(records []*kgo.Record) {
	attempt := 1
	if s.open { // a retry; with Each, possibly of an earlier record whose output failed
		same := !s.each || s.first == records[0].Offset
		if same {
			attempt += s.call.Attempt
		}
		s.end(Retried, same)
	}
	given := s.values
	if given == nil {
		given = callstate.Values(records)
	}
	s.done = s.done[:0]
	s.partition = records[0].Partition
	for _, monitor := range s.set.Funcs {
		s.set.guard(s.partition, func() {
			values, done := monitor(given, lend(records))
			if values != nil {
				given = values
				s.values = values
			}
			if done != nil {
				s.done = append(s.done, done)
			}
		})
	}
	s.open = true
	s.call = Call{Left: len(records), Attempt: attempt}
	s.first = records[0].Offset
	if s.epoch.IsZero() {
		s.epoch = time.Now()
	}
	s.began = time.Since(s.epoch)
}

// Lend returns ctx with the monitors' values, and the records to use with it.
func (s *Span) Lend(ctx context.Context, records []*kgo.Record) (context.Context, callstate.Loan) {
	if s == nil || s.values == nil {
		return ctx, callstate.Lend(ctx, records)
	}
	return callstate.LendWith(ctx, s.values, records)
}

func (s *Span) returned(err error) {
	if s != nil && s.open && s.call.Took == 0 {
		s.call.Took = time.Since(s.epoch) - s.began
		s.call.Err = err
	}
}

// Handle calls the function of member.Each for one record of call.
func (s *Span) Handle(ctx context.Context, call *callstate.Call, record *kgo.Record, handle func(context.Context, *kgo.Record) error) error {
	if s == nil || !s.each {
		return handle(ctx, record)
	}
	s.during(call, func() {
		records := []*kgo.Record{record}
		s.begin(records)
		switch {
		case s.values == nil:
		case call.Style.MarksEachRecord(): // the record is a copy already, which no wrapper has
			ctx = s.merged.of(ctx, s.values)
			record.Context = ctx
		default:
			var loan callstate.Loan
			ctx, loan = s.Lend(ctx, records)
			record = &loan[0]
		}
	})
	err := handle(ctx, record)
	s.during(call, func() {
		s.returned(err)
		if err == nil {
			s.call.Handled, s.call.Left = 1, 0
			s.end(Handled, false)
		}
	})
	return err
}

// during calls f unless the handler has returned. Each may run on a goroutine that the handler does not wait for.
func (s *Span) during(call *callstate.Call, f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running == call {
		f()
	}
}

// Settled records that n of a call's records are handled, and their output is acknowledged.
func (s *Span) Settled(call *callstate.Call, n int, err error) {
	records := call.Records
	if s == nil {
		return
	}
	if s.each {
		if call.Single.Load() {
			return
		}
		// This call did not use Each, so the monitors have not seen it.
		s.begin(records)
	}
	s.call.Handled = n
	s.call.Left = len(records) - n
	s.call.Err = err
	switch n {
	case 0:
	case len(records):
		s.end(Handled, false)
	default:
		s.call.Attempt = 1 // for the record that is now the first
	}
}

// Decided reports the outcome of records that failed with err.
func (s *Span) Decided(outcome Outcome, records []*kgo.Record, err error) {
	if s == nil {
		return
	}
	if s.open && s.call.Left > len(records) && (outcome == Skipped || outcome == DeadLettered) {
		s.end(Retried, false) // the handler wraps Each, and the outcome is only for the first remaining record
	}
	if !s.open && outcome != Retried { // or the record's output failed after Each had moved on
		s.begin(records)
		s.returned(err)
	}
	s.end(outcome, false)
}

// Close reports a call that has no outcome yet as interrupted.
func (s *Span) Close() { s.end(Interrupted, false) }

func (s *Span) end(outcome Outcome, continued bool) {
	if s == nil || !s.open {
		return
	}
	if pending := s.pending; pending != nil {
		s.pending = nil
		if outcome == Handled {
			pending.adopt(s)
			return
		}
	}
	s.send(s.set, outcome, continued)
}

// send tells the monitors the outcome of the call.
func (r *report) send(set *Set, outcome Outcome, continued bool) {
	r.open = false
	r.call.Outcome, r.call.Continued = outcome, continued
	for _, done := range slices.Backward(r.done) {
		set.guard(r.partition, func() { done.Report(r.call) })
	}
	if !continued {
		r.values = nil
	}
}

// unhandle notes that the work of a call that returned nil has not succeeded.
func (r *report) unhandle() {
	r.call.Left += r.call.Handled
	r.call.Handled = 0
}
