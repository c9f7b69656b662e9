package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

func TestEachKeepsUpAtNinetyPercentLoad(t *testing.T) {
	run(t, 2, func(w *world) {
		w.start(member.Config{}, w.saveEach(10*time.Millisecond))
		w.traffic(180, time.Minute)
		w.wantAllSavedAfter(2 * time.Second)
		w.wantInOrder(w.partitions)
	})
}

func TestEachCommitsDuringABacklog(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(1000)
		w.start(member.Config{}, w.saveEach(100*time.Millisecond))
		time.Sleep(10 * time.Second)
		w.wantAtMost("lag", w.lag(), 920)
		w.wantAtMost("committed records", w.committed(), len(w.saved()))
	})
}

func TestEachGivesEveryRecordItsOwnAttempts(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(20)
		var attempts [20]counter
		w.start(member.Config{Attempts: 2}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if attempts[id(r)].add() == 1 {
				return errDown
			}
			return w.save(ctx, time.Millisecond, r)
		}))
		w.wantAllSavedAfter(5 * time.Second)
		w.wantInOrder(w.partitions)
	})
}

func TestEachRecordMayBeKept(t *testing.T) {
	run(t, 1, func(w *world) {
		var kept []*kgo.Record
		m := w.start(member.Config{}, member.Each(func(_ context.Context, r *kgo.Record) error {
			kept = append(kept, r)
			return nil
		}))
		w.traffic(3000, 3*time.Second)
		w.stopWithin(time.Second, m, nil)
		w.wantEqual("distinct kept records", distinct(ids(kept)), 9000)
	})
}

func TestEachRecordMayBeChanged(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(3)
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, member.Each(func(_ context.Context, r *kgo.Record) error {
			*r = kgo.Record{}
			return errInvalid
		}))
		time.Sleep(3 * time.Second)
		w.want(outcome{committed: 3, dead: []int{0, 1, 2}})
	})
}

func TestEachSharesConcurrencyBetweenPartitions(t *testing.T) {
	run(t, 3, func(w *world) {
		w.produce(3000)
		w.start(member.Config{Concurrency: 1}, w.saveEach(100*time.Millisecond))
		time.Sleep(20 * time.Second)
		w.wantAtMost("saved records", len(w.saved()), 200)
		committed := w.kafka.Committed("g", "in")
		if min(committed[0], committed[1], committed[2]) < 30 {
			w.Errorf("got the offsets %v, want at least 30 in each partition", committed)
		}
	})
}

func TestEachByKeyRunsKeysConcurrentlyAndEachKeyInOrder(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(50 * keys)
		w.start(member.Config{Order: member.ByKey}, w.saveEach(100*time.Millisecond))
		w.wantAllSavedAfter(7 * time.Second)
		w.wantInOrder(keys)
	})
}

func TestEachByKeyCommitsNothingPastASlowRecord(t *testing.T) {
	run(t, 1, func(w *world) {
		w.produce(100)
		w.start(member.Config{Order: member.ByKey}, member.Each(func(ctx context.Context, r *kgo.Record) error {
			if id(r) == 80 {
				time.Sleep(10 * time.Second)
			}
			return w.save(ctx, time.Millisecond, r)
		}))
		time.Sleep(5 * time.Second)
		w.want(outcome{committed: 80, saved: 98}) // 90 has the key of 80
		w.wantAllSavedAfter(7 * time.Second)
	})
}
