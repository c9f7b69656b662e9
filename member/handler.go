package member

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/handling"
)

// A Handler processes a batch of records from one partition, in offset order.
// It must not modify the records or the slice.
//
// Returning nil marks all records as handled. They are committed once the
// brokers have acknowledged any output that the handler produced with
// [Member.Client]. If the handler returns an error or panics, it is retried
// with the records that it has not marked with [Progress]; see
// [Config].Attempts and [Permanent]. If it had marked all of them, the error
// only emits EventHandlerFailed.
//
// Each partition has its own goroutine, which makes one call at a time, so
// calls for different partitions run concurrently. With [ByKey], each call gets
// one record, and calls for different keys run concurrently.
//
// ctx is canceled when the partition is lost or the member must stop, and
// always before another member can own the partition; see the package
// documentation. Once Done is closed, context.Cause returns the reason. ctx.Err
// reads the clock, so after the process was suspended it can return an error
// slightly before Done is closed. Contexts derived from ctx do not read the
// clock.
//
// If a client hook set record.Context, as tracing hooks do, the handler gets a
// copy of the record. Its Context keeps those values and otherwise behaves like
// ctx: it is canceled at the same time and with the same cause, and works with
// [Progress] and [Halting].
type Handler func(ctx context.Context, records []*kgo.Record) error

// Each returns a Handler that calls handle for one record at a time, and
// reports [Progress] after each. An error therefore affects only one record,
// and a revoked partition is released after the current record.
//
// If other partitions are waiting for a Config.Concurrency slot, the partition
// yields its slot between records, unless the Handler is wrapped in another.
func Each(handle func(ctx context.Context, record *kgo.Record) error) Handler {
	return recordHandler(handle).each
}

type recordHandler func(context.Context, *kgo.Record) error

// isEach reports whether Each returned handle. All values of one method have the same code pointer.
func isEach(handle Handler) bool {
	return reflect.ValueOf(handle).Pointer() == reflect.ValueOf(Each(nil)).Pointer()
}

func (handle recordHandler) each(ctx context.Context, records []*kgo.Record) error {
	c := handling.Of(ctx)
	of, _ := ctx.Value(callKey{}).(*call)
	// Outside of a handler, or inside the function of another Each, the records are not the call's.
	if c == nil || of != nil && of.inEach.Swap(true) {
		for _, record := range records {
			if c != nil && c.Halting.Load() {
				return ErrHalted
			}
			if err := handle(ctx, record); err != nil {
				return err
			}
		}
		return nil
	}
	if of != nil {
		defer of.inEach.Store(false)
	}
	c.Single.Store(true)
	for i, record := range records {
		if c.Halting.Load() {
			return ErrHalted
		}
		if i > 0 && of != nil && of.yields() {
			return nil
		}
		if err := of.handle(ctx, record, handle); err != nil {
			return err
		}
		c.Handled.Store(int64(i + 1))
	}
	return nil
}

// timeSlice is how long Each keeps a slot for which others wait.
const timeSlice = 10 * time.Millisecond

// yields reports whether Each ends the call early, so that its remaining records get another. A
// wrapper of Each would take that for the end of the batch.
func (c *call) yields() bool {
	r := c.run
	if r.each && (c.results.broken.Load() || r.waiters.Load() > 0 && time.Since(c.began) >= timeSlice) {
		c.yielded = true
	}
	return c.yielded
}

// Progress marks the first n records of the current [Handler] call as handled.
// They can then be committed, and are not redelivered if the handler fails on
// later records. The count never decreases. Every call counts as progress for
// Config.StallTimeout, even with the same n.
//
// Progress may be called from any goroutine until the handler returns. Outside
// a handler, it does nothing.
func Progress(ctx context.Context, n int) {
	if c := handling.Of(ctx); c != nil {
		c.Progress(n)
	}
}

// Halting reports whether the current [Handler] call should stop early, because
// its partition is being revoked, [Member.Pause] or [Member.Seek] was called,
// or the member is closing. The handler should then finish its in-flight work
// and return [ErrHalted]; the records marked with [Progress] are committed,
// except after Seek. Returning nil instead marks all records as handled.
// Outside a handler, Halting reports whether ctx is canceled.
//
// Halting stays false in the calls that a revoked or closing partition still
// needs: those below the newest handled record with [ByKey], and the last batch
// of Config.BatchWait. Their contexts are canceled after Config.DrainTimeout.
func Halting(ctx context.Context) bool {
	c := handling.Of(ctx)
	return ctx.Err() != nil || c != nil && c.Halting.Load()
}

// ErrHalted is returned by a handler that stops early because of [Halting]. It
// does not count as a failure.
var ErrHalted = errors.New("the handler stopped early on request")

// A call is one call of a handler, and the context that it gets.
type call struct {
	context.Context
	handling.Call
	cancel  context.CancelCauseFunc
	lease   *lease
	run     *run
	lane    *lane
	records []*kgo.Record
	began   time.Time
	owed    bool // it began although the partition is closing, see drain.go
	yielded bool // Each returned nil before the last record

	monitoring *monitoring // nil if the handler is not called

	askedToStop atomic.Pointer[time.Time] // since when; nil before that
	left        atomic.Bool               // its slot was given back
	inEach      atomic.Bool

	results results // of the handler
	safe    int64   // how many records are handled and have their results; under the lock of results

	// Under the partition's lock.
	seen     int64 // done and beats when the watchdog last looked
	counted  bool  // what it handled is in the partition's position
	released bool  // it stalled and was ended for it
}

// Value implements context.Context.
func (c *call) Value(key any) any {
	switch key {
	case handling.Key{}:
		return &c.Call
	case callKey{}:
		return c
	}
	return c.Context.Value(key)
}

// outside is the context of a call for what is not the handler: Progress finds no call.
type outside struct{ context.Context }

// Value implements context.Context.
func (o outside) Value(key any) any {
	if key == (handling.Key{}) {
		return nil
	}
	return o.Context.Value(key)
}

// Err implements context.Context. Like that of leadContext it looks at the clock.
func (c *call) Err() error {
	if err := c.Context.Err(); err != nil {
		return err
	}
	if c.lease != nil && c.lease.ended(time.Now()) {
		return context.DeadlineExceeded // Done is closed in a moment
	}
	return nil
}

// askToStop asks the handler to stop soon.
func (c *call) askToStop() {
	if !c.Halting.Swap(true) {
		now := time.Now()
		c.askedToStop.Store(&now)
	}
}

// remaining returns how many records are not handled, and the offset of the first; behind
// the last when all are.
func (c *call) remaining() (offset int64, n int) {
	done := int(c.Handled.Load())
	if done == len(c.records) {
		return c.records[done-1].Offset + 1, 0
	}
	return c.records[done].Offset, len(c.records) - done
}

// end ends the call's context for the reason given.
func (c *call) end(why error) {
	c.askToStop()
	c.cancel(why)
}

// leave gives the call's slot back: it ended, or nobody waits for it any more.
func (c *call) leave() {
	if !c.left.Swap(true) {
		c.run.giveSlot()
	}
}

// invoke calls the handler, and makes an error of a panic.
func (c *call) invoke(handle Handler) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &PanicError{"the handler", p, debug.Stack()}
		}
		c.monitoring.runs(nil)
		c.monitoring.returned(err)
	}()
	if w := c.monitoring; w != nil && !w.each {
		return handle(w.begin(c, c.records))
	}
	c.monitoring.runs(c)
	return handle(c, handling.Lend(c, c.records))
}

// A Failure describes records on which the handler failed Config.Attempts
// times, or with a [Permanent] error. It is passed to Config.OnFailure.
type Failure struct {
	Topic     string
	Partition int32

	// Records are the affected records, at least one. With [Each], this is the
	// record that failed. For a batch handler, it is every record not marked
	// with [Progress], and most of them may be valid; see [Skip].
	Records []*kgo.Record

	Attempts int   // the number of attempts since the last decision
	Err      error // the error of the last attempt; a *PanicError if the handler panicked

	monitoring *monitoring
}

// Error implements error. Run returns the Failure after a [StopMember]
// decision.
func (f *Failure) Error() string {
	first, last := f.Records[0].Offset, f.Records[len(f.Records)-1].Offset
	offsets := fmt.Sprintf("offset %d", first)
	if last > first {
		offsets = fmt.Sprintf("offsets %d to %d", first, last)
	}
	attempts := "1 attempt"
	if f.Attempts != 1 {
		attempts = fmt.Sprintf("%d attempts", f.Attempts)
	}
	return fmt.Sprintf("the handler failed on %s[%d], %s, after %s: %v", f.Topic, f.Partition, offsets, attempts, f.Err)
}

// Unwrap returns the handler's error.
func (f *Failure) Unwrap() error { return f.Err }

// A Decision tells the member what to do with the records of a [Failure].
type Decision int

const (
	// StopMember makes Run return the *Failure. The records are not committed.
	StopMember Decision = iota
	// Retry waits for Config.Backoff, and then makes up to Config.Attempts more
	// calls.
	Retry
	// Skip treats the record as handled, and emits EventSkipped. If the Failure
	// has several records, the member first redelivers each record alone, in
	// order and with its own Config.Attempts, and skips only those that still
	// fail. OnFailure is called again for such a record only if the batch's
	// error was [Permanent] and the record's error is not, as when an outage
	// begins during the redelivery.
	Skip
	// DeadLetter writes the record to Config.DeadLetterTopic, with headers for
	// its origin and the error; see [DeadLetterTopicHeader]. As with Skip,
	// several records are first redelivered one by one, and only those that
	// still fail are written. If the batch's error was [Permanent] and a
	// record's error is not, OnFailure is called again for that record.
	//
	// A record counts as handled once the brokers acknowledge the write, which
	// emits EventDeadLettered. Failed writes are retried with Config.Backoff,
	// so a record can be written twice. After Config.Attempts, or immediately
	// if the record is too large for the topic, OnFailure is called again with
	// an Err that wraps [ErrDeadLetter]. Return Skip or StopPartition then, or
	// DeadLetter to keep trying.
	DeadLetter
	// StopPartition keeps the partition but stops fetching and handling it,
	// until [Member.Resume] is called or the partition is reassigned. It emits
	// EventPartitionStopped, and [Member.Health] reports the member as stalled
	// meanwhile.
	StopPartition
)

// undecided: OnFailure was not asked.
const undecided Decision = -1

// backoff returns the pause after a failed attempt, the default's if the user's panics.
func (m *Member) backoff(attempt int) (pause time.Duration) {
	defer func() {
		if p := recover(); p != nil {
			err := &PanicError{"Backoff", p, debug.Stack()}
			m.cfg.Logger.LogAttrs(context.Background(), slog.LevelError, "Backoff failed; using the default backoff", append(errAttrs(err), slog.String("group", m.cfg.Group))...)
			pause = backoff(attempt)
		}
	}()
	return m.cfg.Backoff(attempt)
}

// ask asks the user what to do. Its panic, and a decision that is none, stop the member.
func (m *Member) ask(ctx context.Context, f *Failure) (decision Decision) {
	if m.cfg.OnFailure == nil {
		return StopMember
	}
	defer func() {
		if p := recover(); p != nil {
			f.Err = errors.Join(f.Err, &PanicError{"OnFailure", p, debug.Stack()})
			decision = StopMember
		}
	}()
	asked := *f
	ctx, asked.Records = f.monitoring.lend(ctx, f.Records)
	decision = m.cfg.OnFailure(ctx, asked)
	switch {
	case decision < StopMember || decision > StopPartition:
		f.Err = errors.Join(f.Err, fmt.Errorf("OnFailure returned invalid Decision %d: return one of the Decision constants", decision))
		return StopMember
	case decision == DeadLetter && m.cfg.DeadLetterTopic == "":
		f.Err = errors.Join(f.Err, errors.New("OnFailure returned DeadLetter, but there is no dead-letter topic: set Config.DeadLetterTopic"))
		return StopMember
	}
	return decision
}
