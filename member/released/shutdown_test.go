package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
)

// stoppable lists the handlers that need not finish a backlog in order to stop. They take d per record.
var stoppable = map[string]func(w *world, d time.Duration) member.Handler{
	"Each":    func(w *world, d time.Duration) member.Handler { return w.saveEach(d) },
	"wrapper": func(w *world, d time.Duration) member.Handler { return wrapped(w.saveEach(d)) },
	"loop":    (*world).saveInLoop,
}

func TestShutdownDuringABacklogIsQuickAndRepeatsNothing(t *testing.T) {
	for name, handler := range stoppable {
		t.Run(name, func(t *testing.T) {
			run(t, 2, func(w *world) {
				w.produce(600)
				m := w.start(member.Config{}, handler(w, 100*time.Millisecond))
				time.Sleep(5 * time.Second)
				w.stopWithin(time.Second, m, nil)

				w.start(member.Config{}, handler(w, 100*time.Millisecond))
				w.wantAllSavedAfter(28 * time.Second)
			})
		})
	}
}

func TestShutdownInARollingDeployKeepsUpAndRepeatsNothing(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, handler := range stoppable {
		t.Run(name, func(t *testing.T) {
			run(t, 4, func(w *world) {
				cfg := member.Config{HandOver: true}
				w.produce(400)
				old := w.start(cfg, handler(w, 100*time.Millisecond))
				w.traffic(20, 3*time.Second)
				w.start(cfg, handler(w, 100*time.Millisecond))
				w.traffic(20, 10*time.Second)
				w.stopWithin(10*time.Second, old, nil)
				w.traffic(20, 25*time.Second)
				w.wantAllSavedAfter(2 * time.Second)
				w.wantInOrder(w.partitions)
			})
		})
	}
}

func TestShutdownLetsABatchFinish(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		m := w.start(member.Config{BatchWait: time.Second}, func(ctx context.Context, records []*kgo.Record) error {
			return w.save(ctx, 10*time.Second, records...)
		})
		time.Sleep(5 * time.Second)
		w.stopWithin(7*time.Second, m, nil)
		w.want(outcome{committed: 100, saved: 100})
	})
}

func TestShutdownDeliversTheIncompleteBatch(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		m := w.start(member.Config{BatchWait: time.Hour}, w.saveInLoop(time.Millisecond))
		time.Sleep(5 * time.Second)
		w.stopWithin(time.Second, m, nil)
		w.want(outcome{committed: 10, saved: 10})
	})
}

func TestShutdownCancelsASlowCallAndDiscardsNothing(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		m := w.start(member.Config{Attempts: 1, OnFailure: always(member.DeadLetter)}, w.saveEach(time.Minute))
		time.Sleep(70 * time.Second)
		w.stopWithin(16*time.Second, m, nil)
		w.want(outcome{committed: 1, saved: 1})
	})
}

func TestShutdownDoesNotWaitForABackoff(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		var attempts counter
		m := w.start(member.Config{Backoff: func(int) time.Duration { return time.Hour }}, w.failAt(5, errDown, &attempts))
		time.Sleep(5 * time.Second)
		w.stopWithin(time.Second, m, nil)
		w.want(outcome{committed: 5, saved: 5})
		w.wantEqual("attempts", attempts.get(), 1)
	})
}

func TestShutdownAbandonsAHungHandler(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		m := w.start(member.Config{}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if id(r) == 5 {
				time.Sleep(time.Minute)
			}
			return w.save(ctx, time.Millisecond, r)
		}))
		time.Sleep(5 * time.Second)
		w.stopWithin(25*time.Second, m, member.ErrAbandoned)
		w.want(outcome{committed: 5, saved: 5})
	})
}

func TestShutdownReportsThatItCouldNotCommit(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		m := w.start(member.Config{}, w.saveEach(2*time.Second))
		time.Sleep(5 * time.Second)
		w.kafka.Hang()
		w.stopWithin(25*time.Second, m, member.ErrUncommitted)
	})
}

func TestShutdownByKeyClosesGapsSoThatNothingIsRepeated(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(3000)
		m := w.start(member.Config{Order: member.ByKey}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if id(r)%keys == 0 { // this key falls behind the others
				return w.save(ctx, 100*time.Millisecond, r)
			}
			return w.save(ctx, 50*time.Millisecond, r)
		}))
		time.Sleep(5 * time.Second)
		if ahead := m.Partitions()[0].Ahead; ahead < 300 {
			w.Fatalf("got %d handled records after the first gap, want at least 300", ahead)
		}
		w.stopWithin(6*time.Second, m, nil)
		w.wantEqual("committed records", w.committed(), len(w.saved()))
		w.wantAtMost("saved records", len(w.saved()), 1100)
	})
}
