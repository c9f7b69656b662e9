package released

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// saveInLoop returns a batch handler that takes d per record, and stops early as Interrupted documents.
func (w *world) saveInLoop(d time.Duration) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		for i, r := range records {
			if member.Interrupted(ctx) {
				return member.ErrInterrupted
			}
			if err := w.save(ctx, d, r); err != nil {
				return err
			}
			member.Progress(ctx, i+1)
		}
		return nil
	}
}

func TestPauseStopsEachAfterTheCurrentRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		m := w.startWith(member.Config{StallTimeout: 5 * time.Second}, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error {
				if id(r) == 50 {
					m.Pause(r.Topic, r.Partition)
				}
				return w.save(ctx, time.Millisecond, r)
			})
		})
		time.Sleep(20 * time.Second)
		w.want(outcome{committed: 51, saved: 51})
		w.wantReady(m)

		m.Resume("in", 0)
		w.wantAllSavedAfter(2 * time.Second)
	})
}

func TestPauseInterruptsALoopWithoutUsingAnAttempt(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(10)
		m := w.start(member.Config{Attempts: 1}, w.saveInLoop(2*time.Second))
		time.Sleep(7 * time.Second)
		m.Pause("in", 0)
		time.Sleep(10 * time.Second)
		w.want(outcome{committed: 4, saved: 4})

		m.Resume("in", 0)
		w.wantAllSavedAfter(14 * time.Second)
	})
}

// If Each stopped at the pause, the records that it had only decoded would count as handled.
func TestPauseLetsAWrapperFinishItsCall(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(500)
		m := w.startWith(member.Config{}, func(m *member.Member) member.Handler {
			decodeAndPause := member.Each(func(_ context.Context, r *kgo.Record) error {
				if id(r) == 30 {
					m.Pause(r.Topic, r.Partition)
				}
				time.Sleep(10 * time.Millisecond)
				return nil
			})
			return func(ctx context.Context, records []*kgo.Record) error {
				if err := decodeAndPause(ctx, records); err != nil {
					return err
				}
				return w.save(ctx, time.Millisecond, records...)
			}
		})
		time.Sleep(10 * time.Second)
		w.wantAtMost("saved records", len(w.saved()), 30+50)

		m.Resume("in", 0)
		w.wantAllSavedAfter(7 * time.Second)
	})
}

func TestPauseAllCoversPartitionsThatAreAssignedLater(t *testing.T) {
	for name, order := range map[string]member.Order{"ByPartition": member.ByPartition, "ByKey": member.ByKey} {
		t.Run(name, func(t *testing.T) {
			run(t, 4, func(w *world) {
				cfg := member.Config{Order: order, StallTimeout: 2 * time.Second}
				handle := func(ctx context.Context, records []*kgo.Record) error {
					return w.save(ctx, time.Millisecond, records...)
				}
				m := w.start(cfg, handle)
				peer := w.start(cfg, handle)
				time.Sleep(10 * time.Second)
				w.wantEqual("owned partitions", len(m.Partitions()), 2)

				m.PauseAll()
				w.stopWithin(time.Second, peer, nil)
				time.Sleep(10 * time.Second)
				w.produce(4)
				m.Pause("in", 3)
				m.Resume("in", 0) // does not override PauseAll
				time.Sleep(5 * time.Second)
				paused := slices.DeleteFunc(m.Partitions(), func(p member.PartitionStatus) bool { return !p.Paused })
				w.wantEqual("paused partitions", len(paused), 4)
				w.want(outcome{})
				w.wantReady(m)

				m.ResumeAll() // does not override Pause
				time.Sleep(2 * time.Second)
				w.want(outcome{committed: 3, saved: 3})
				m.Resume("in", 3)
				w.wantAllSavedAfter(2 * time.Second)
			})
		})
	}
}

func TestPauseAllInAFailingHandlerUsesNoAttempt(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1)
		var calls counter
		m := w.startWith(member.Config{Attempts: 1}, func(m *member.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				if calls.add() > 1 {
					return w.save(ctx, time.Millisecond, records...)
				}
				m.PauseAll()
				if !member.Interrupted(ctx) {
					w.Error("Interrupted is false after PauseAll, want true")
				}
				return errDown
			}
		})
		time.Sleep(5 * time.Second)
		w.wantEqual("calls", calls.get(), 1)

		m.ResumeAll()
		w.wantAllSavedAfter(2 * time.Second)
	})
}
