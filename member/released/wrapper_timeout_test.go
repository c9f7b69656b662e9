package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// flush takes a time for each record.
func (w *world) flush(perRecord time.Duration) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		return w.save(ctx, time.Duration(len(records))*perRecord)
	}
}

// inSequence calls second if first succeeds.
func inSequence(first, second member.Handler) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		if err := first(ctx, records); err != nil {
			return err
		}
		return second(ctx, records)
	}
}

// With BatchWait, the first call gets the whole backlog. The records that Each reaches before the timeout leave no
// time for the checkpoint.
func TestWrapperTimeoutShortensAFirstCall(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1000)
		cfg := member.Config{BatchWait: time.Second, OnFailure: member.DeadLetterPermanent}
		w.start(cfg, withTimeout(10*time.Second, w.withCheckpoint(500*time.Millisecond, w.saveEach(30*time.Millisecond))))
		time.Sleep(time.Minute)
		w.want(outcome{committed: 1000, saved: 1000, maxRepeats: 334})
	})
}

// In each case, a call of the size that the member chooses can never succeed.
func TestWrapperTimeoutBlamesNoRecordThatFitsASmallerCall(t *testing.T) {
	slowtest.SkipIfShort(t)
	const ms = time.Millisecond
	slowFlush := func(w *world) member.Handler {
		return withTimeout(10*time.Second, inSequence(w.saveEach(ms), w.flush(30*ms)))
	}
	for name, c := range map[string]struct {
		batchWait time.Duration
		handler   func(*world) member.Handler
	}{
		"a flush that is slower than Each": {handler: slowFlush},
		"a slow flush with BatchWait":      {batchWait: time.Second, handler: slowFlush},
		"a slow flush that returns Unavailable": {handler: func(w *world) member.Handler {
			next := slowFlush(w)
			return func(ctx context.Context, records []*kgo.Record) error { return member.Unavailable(next(ctx, records)) }
		}},
		"a checkpoint that takes most of the timeout": {handler: func(w *world) member.Handler {
			return withTimeout(time.Second, w.withCheckpoint(600*ms, w.saveEach(10*ms)))
		}},
		"a timeout below the usual call": {handler: func(w *world) member.Handler {
			return withTimeout(300*ms, w.withCheckpoint(50*ms, w.saveEach(10*ms)))
		}},
		"a timeout around only the flush": {batchWait: time.Second, handler: func(w *world) member.Handler {
			return inSequence(w.saveEach(30*ms), withTimeout(time.Second, w.flush(3*ms)))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(1000)
				w.start(member.Config{BatchWait: c.batchWait, OnFailure: always(member.StopMember)}, c.handler(w))
				time.Sleep(3 * time.Minute)
				w.want(outcome{committed: 1000, saved: 1000, maxRepeats: 2100})
			})
		})
	}
}

func TestWrapperTimeoutAfterARejectedOutputDeadLettersItsRecord(t *testing.T) {
	slowtest.SkipIfShort(t)
	run(t, 1, func(w *world) {
		w.produce(1000)
		w.startWith(member.Config{BatchWait: time.Second, OnFailure: always(member.DeadLetter)}, func(m *member.Member) member.Handler {
			return withTimeout(10*time.Second, func(ctx context.Context, records []*kgo.Record) error {
				finished := 0
				return member.Each(func(ctx context.Context, r *kgo.Record) error {
					if err := w.save(ctx, 30*time.Millisecond, r); err != nil {
						return err
					}
					m.Client().ProduceSync(ctx, output(r, 5))
					finished++
					member.Progress(ctx, finished)
					return nil
				})(ctx, records)
			})
		})
		time.Sleep(3 * time.Minute)
		w.want(outcome{committed: 1000, saved: 1000, forwarded: 999, maxRepeats: 900, dead: []int{5}})
	})
}
