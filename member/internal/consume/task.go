package consume

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/monitor"
)

// A task takes consecutive records of a lane through their attempts, until they are handled, or disposed of
// as in task_failure.go. Only the lane's goroutine uses it.
type task struct {
	run     *Run
	lane    *lane
	from    int64         // the ledger's number of the first record
	records []*kgo.Record // those that are left
	span    *monitor.Span

	batch     *batchDecision // for the failed batch that the record came from, or nil
	attempts  int            // failed calls for the first record
	uncounted int            // likewise, but not through its fault
}

// part returns a task for the first n records.
func (t *task) part(n int) *task {
	return &task{run: t.run, lane: t.lane, from: t.from, records: t.records[:n]}
}

// pass continues after the first n records.
func (t *task) pass(n int) {
	if n == 0 {
		return
	}
	t.from += int64(n)
	t.records = t.records[n:]
	t.attempts, t.uncounted = 0, 0
}

// process returns false if it stopped early, and the worker should wait to be woken.
func (t *task) process() bool {
	t.span = t.run.cfg.Monitors.NewSpan(t.lane.of.each.Load())
	defer t.span.Close()
	for len(t.records) > 0 {
		end := t.records[len(t.records)-1].Offset + 1
		result := t.attempt()
		t.pass(result.handled)
		switch {
		case result.interrupted:
			return false
		case result.err == nil:
		case len(t.records) == 0: // Progress marked all of them, so there is nothing to retry
			t.emit(events.Event{Kind: events.HandlerFailed, Offset: end, Attempt: 1, Err: result.err})
		case !t.fail(result):
			return false
		}
	}
	return true
}

// emit emits an event for the task's partition.
func (t *task) emit(e events.Event) {
	e.Topic, e.Partition = t.lane.of.id.Topic, t.lane.of.id.Partition
	t.run.consumer.emit(e)
}

// An attemptResult is the result of one handler call.
type attemptResult struct {
	handled     int // leading records
	err         error
	single      bool // err concerns only the first remaining record
	blameless   bool // err is not the records' fault, or that of output that may not be this call's
	interrupted bool // the call was cut short or not made, through no fault of the handler
}

// attempt calls the handler once.
func (t *task) attempt() attemptResult {
	r, l := t.run, t.lane
	kind := userCall
	if l.solo {
		kind = soloCall
	}
	c := t.beginCall(t.records, kind)
	if c == nil {
		return attemptResult{interrupted: true}
	}
	defer c.finish()

	c.span = t.span
	returned := c.invoke()
	n, dropped, err := r.settle(c, returned)
	unowned, _ := errors.AsType[*unownedError](err)
	l.solo = unowned != nil && returned == nil
	p := l.of
	p.called.Store(true)
	p.each.Store(c.Single.Load())
	p.transacted.Store(c.Transacted.Load())
	t.span.Settled(&c.Call, n, err)
	r.consumer.complete(p, func() {
		c.counted = true
		l.chain.Handle(c.from + int64(n))
	})
	if dropped != nil && n > 0 {
		t.emit(events.Event{Kind: events.ProduceFailed, Offset: t.records[0].Offset, Records: n, Err: dropped})
	}

	// Output that failed after the handler returned may belong to any record.
	result := attemptResult{handled: n, err: err, single: c.result.Single && n == c.result.Handled, blameless: l.solo && (!c.solo || unowned.ambiguous)}
	result.blameless = result.blameless || callstate.IsBlameless(err)
	if err != nil && (c.Interrupted.Load() && errors.Is(err, ErrInterrupted) || c.Err() != nil) {
		if result.interrupted = n < len(t.records); !result.interrupted {
			result.err = nil
		} else if r.parent.Err() != nil && !errors.Is(err, ErrInterrupted) {
			r.interrupted.Add(1)
		}
	}
	return result
}

// beginCall takes a slot and starts a call for the leading records, or returns nil if none may start.
func (t *task) beginCall(records []*kgo.Record, kind callKind) *call {
	r, l := t.run, t.lane
	if !l.takeSlot(r) {
		return nil
	}
	c := &call{Call: callstate.Call{Records: records, Panicked: r.cfg.Panicked}, run: r, lane: l, from: t.from, solo: kind == soloCall}
	if kind != memberCall {
		r.awaitTurn(c)
	}
	current, suspended := r.cfg.Session.Lease()
	if suspended != nil || !l.begin(c, current) {
		r.cfg.Hooks.outputs.running.leave(c)
		r.slots.give()
		return nil
	}
	// Either may have happened just before the call became visible.
	if r.isHalted() && !c.owed {
		c.askToStop()
	}
	if cause := r.cfg.Session.CheckLease(current); cause != nil {
		c.end(cause)
	}
	return c
}

// fail counts a failed call, and then waits for the next attempt or decides what becomes of the records. Its
// result is that of process.
func (t *task) fail(result attemptResult) bool {
	number := 0 // of the attempt, if it counts
	if !result.blameless {
		t.attempts++
		number = t.attempts
	}
	id := t.lane.of.id
	f := &failure{span: t.span, single: result.single}
	f.Failure = Failure{Topic: id.Topic, Partition: id.Partition, Records: t.records, Attempts: t.attempts, Err: result.err}
	moved := t.lane.wasMoved()
	if result.single && !moved {
		f.Records = t.records[:1]
	}
	t.emit(f.event(events.HandlerFailed, number, f.Err))

	switch {
	case moved:
		return false
	case result.blameless:
		t.uncounted++
		f.Attempts = t.uncounted // for the backoff
		return t.backOff(f)
	case t.attempts < t.run.cfg.Attempts && !isPermanent(f.Err):
		return t.backOff(f)
	}
	t.attempts = 0
	return t.decide(f)
}

// backOff waits before the next attempt, and returns false if there is to be none. The wait is not a stall.
func (t *task) backOff(f *failure) bool {
	t.lane.noteRetry(t.from, f)
	delay := t.run.cfg.Backoff(f.Attempts)
	t.lane.countFrom(time.Now().Add(delay))
	return t.sleep(delay)
}

// sleep waits for d, and returns false if the lane no longer needs its records; see wait.
func (t *task) sleep(d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	if wait(t.run, t.lane, timer.C) {
		return true
	}
	t.lane.stopFilling()
	return false
}
