package released

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func TestBatchBacklogTakesFewCalls(t *testing.T) {
	run(t, 3, func(w *world) {
		w.produce(9000)
		var calls counter
		w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			calls.add()
			return w.save(ctx, time.Second, records...)
		})
		w.wantAllSavedAfter(5 * time.Second)
		w.wantInOrder(w.partitions)
		w.wantAtMost("calls", calls.get(), 2*w.partitions)
	})
}

func TestBatchWithAFixedCostKeepsUp(t *testing.T) {
	run(t, 1, func(w *world) {
		w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			return w.save(ctx, 2*time.Second, records...)
		})
		w.traffic(200, time.Minute)
		w.wantAllSavedAfter(6 * time.Second)
	})
}

func TestBatchIsLimitedByMaxBatch(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1000)
		var calls counter
		w.start(member.Config{MaxBatch: 100}, func(ctx context.Context, records []*kgo.Record) error {
			calls.add()
			w.wantAtMost("batch size", len(records), 100)
			return w.save(ctx, time.Millisecond, records...)
		})
		w.wantAllSavedAfter(3 * time.Second)
		w.wantAtMost("calls", calls.get(), 11)
	})
}

func TestBatchWaitFillsEveryBatchIncludingTheFirst(t *testing.T) {
	run(t, 1, func(w *world) {
		w.start(member.Config{MaxBatch: 50, BatchWait: time.Minute}, func(ctx context.Context, records []*kgo.Record) error {
			w.wantEqual("batch size", len(records), 50)
			return w.save(ctx, time.Millisecond, records...)
		})
		w.traffic(10, 20*time.Second)
		w.wantAllSavedAfter(2 * time.Second)
	})
}

func TestBatchWaitEndsWithAnIncompleteBatch(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(5)
		w.start(member.Config{BatchWait: 10 * time.Second}, func(ctx context.Context, records []*kgo.Record) error {
			return w.save(ctx, time.Millisecond, records...)
		})
		time.Sleep(9 * time.Second)
		w.want(outcome{})
		w.wantAllSavedAfter(3 * time.Second)
	})
}

func TestBatchProgressIsCommittedAndNotRepeated(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		down := outage(5 * time.Second)
		w.start(member.Config{}, func(ctx context.Context, records []*kgo.Record) error {
			for i, r := range records {
				if id(r) == 60 && down() {
					time.Sleep(10 * time.Second)
					return errDown
				}
				if err := w.save(ctx, time.Millisecond, r); err != nil {
					return err
				}
				member.Progress(ctx, i+1)
			}
			return nil
		})
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 60, saved: 60})
		w.wantAllSavedAfter(10 * time.Second)
	})
}

func TestBatchMayBeChangedByItsHandler(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, func(ctx context.Context, records []*kgo.Record) error {
			defer overwrite(records)
			if contains(records, 7) {
				return errInvalid
			}
			return w.save(ctx, time.Millisecond, records...)
		})
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 20, saved: 19, dead: []int{7}})
	})
}

// overwrite changes the records and the slice.
func overwrite(records []*kgo.Record) {
	for _, r := range records {
		*r = kgo.Record{}
	}
	clear(records)
}

func TestBatchMayBeKeptByItsHandler(t *testing.T) {
	run(t, 1, func(w *world) {
		var kept [][]*kgo.Record
		m := w.start(member.Config{}, func(_ context.Context, records []*kgo.Record) error {
			kept = append(kept, records)
			return nil
		})
		w.traffic(100, 5*time.Second)
		w.stopWithin(time.Second, m, nil)
		w.wantEqual("distinct kept records", distinct(ids(slices.Concat(kept...))), 500)
	})
}
