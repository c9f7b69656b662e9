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

	"github.com/groupkit/groupkit/internal/handling"
)

// A Handler processes records of one partition, in the order of their offsets. If it returns nil
// they are handled, and are committed once the results that it produced by [Member.Client] are
// acknowledged. If it returns an error or panics, it is called again with the records that it had
// not reported by [Progress], see [Config].Attempts, unless the error is [Permanent]. If it had
// reported all of them, EventHandlerFailed is emitted and nothing else happens.
//
// Each partition has its own goroutine, on which its handler is called, one call at a time.
// Handlers of different partitions run at the same time. With [ByKey] each call has one record, and
// those for different keys run at the same time. The records and their slice must not be changed.
//
// ctx ends when the partition was lost, when the member has to stop, and in any case before another
// member can have the partition, see the package comment. Once Done is closed, context.Cause
// returns the reason. In a process that was stopped, Err of ctx may return an error a moment before
// Done is closed, because it looks at the clock. A context derived from ctx does not.
//
// If hooks of the client gave a record a context, as tracing does, record.Context keeps its values
// and is otherwise like ctx: it ends at the same time, for the same reason, and [Progress] and
// [Halting] take it too. Such a record is a copy that is made for the call.
type Handler func(ctx context.Context, records []*kgo.Record) error

// Each returns a Handler that calls handle for one record after the other and reports [Progress].
// So an error concerns one record only, and a partition that has to be given up is given up after
// the current record.
//
// If other partitions wait for a slot of Config.Concurrency, the partition yields its slot after the
// current record, unless the Handler is wrapped in another.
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

// Progress reports, within a [Handler], that the first n of its records are handled. They may be
// committed from then on, and are not handled again if the handler fails on the others. Each call
// counts as progress for Config.StallTimeout, even with the same n. n never decreases. Progress may
// be called from any goroutine until the handler returns. Outside of a handler it does nothing.
func Progress(ctx context.Context, n int) {
	if c := handling.Of(ctx); c != nil {
		c.Progress(n)
	}
}

// Halting reports, within a [Handler], whether it should finish what it has begun and return,
// because its partition is to be given up, paused or moved ([Member.Pause], [Member.Seek]), or the
// member closes. Return [ErrHalted] then: what was reported by [Progress] is committed, except after
// Seek. Returning nil means that all records are handled. Outside of a handler it reports whether ctx
// has ended.
//
// Halting stays false in the calls that a revoked or closing partition still needs: those below the
// newest handled record with [ByKey], and the last batch of Config.BatchWait. Their contexts are
// canceled after Config.DrainTimeout.
func Halting(ctx context.Context) bool {
	c := handling.Of(ctx)
	return ctx.Err() != nil || c != nil && c.Halting.Load()
}

// ErrHalted is what a handler may return when it stops because of [Halting]. It does not count as a
// failure.
var ErrHalted = errors.New("the handler stopped because it was asked to")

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

// A Failure is what Config.OnFailure decides about: records on which the handler failed
// Config.Attempts times, or with an error that is [Permanent].
type Failure struct {
	Topic     string
	Partition int32

	// Records are the records to decide about, at least one. If the handler was made by [Each] it
	// is the one that failed. Otherwise they are all that were not reported by [Progress], and most
	// of them may be sound, see Skip.
	Records []*kgo.Record

	Attempts int   // how often they were tried since the last decision
	Err      error // of the last attempt; a *PanicError if the handler panicked

	monitoring *monitoring
}

// Error implements error: Run returns the Failure if [StopMember] was chosen.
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

// A Decision is what to do with records that cannot be handled.
type Decision int

const (
	// StopMember ends Run with the *Failure. The records are not committed.
	StopMember Decision = iota
	// Retry calls the handler Config.Attempts times more, after the pause that Config.Backoff
	// returns.
	Retry
	// Skip counts the record as handled, with an EventSkipped. A handler of batches cannot say on
	// which record it failed. So if the Failure has several, each is first handled alone, in order,
	// with Config.Attempts of its own, and only those that fail alone are skipped. OnFailure is not
	// called again for them.
	Skip
	// DeadLetter writes the record to Config.DeadLetterTopic, with headers that say where it came
	// from and why it failed, see [DeadLetterTopicHeader]. Several records are first handled alone, as for Skip, and only
	// those that fail alone are written.
	//
	// The records count as handled once the brokers have acknowledged their dead letters, with an
	// EventDeadLettered. Until then writing is tried again with Config.Backoff. After
	// Config.Attempts, or at once if a record is too large for the topic, OnFailure is called
	// again, with an Err that is [ErrDeadLetter]: choose Skip or StopPartition then, or DeadLetter
	// to go on trying. A dead letter may be written twice.
	DeadLetter
	// StopPartition keeps the partition, but handles and fetches nothing more of it until
	// [Member.Resume] is called or the partition is assigned again, with an EventPartitionStopped.
	// Meanwhile [Member.Health] is stalled.
	StopPartition
)

// undecided: OnFailure was not asked.
const undecided Decision = -1

// backoff returns the pause after a failed attempt, the default's if the user's panics.
func (m *Member) backoff(attempt int) (pause time.Duration) {
	defer func() {
		if p := recover(); p != nil {
			err := &PanicError{"Backoff", p, debug.Stack()}
			m.cfg.Logger.LogAttrs(context.Background(), slog.LevelError, "the pause is the default's", append(errAttrs(err), slog.String("group", m.cfg.Group))...)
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
		f.Err = errors.Join(f.Err, fmt.Errorf("OnFailure returned %d, which is no Decision; return one of its constants", decision))
		return StopMember
	case decision == DeadLetter && m.cfg.DeadLetterTopic == "":
		f.Err = errors.Join(f.Err, errors.New("OnFailure chose DeadLetter and the member's config names no topic for it; set Config.DeadLetterTopic"))
		return StopMember
	}
	return decision
}
