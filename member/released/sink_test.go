package released

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// sink returns a Sink that counts its writes, and saves a batch in 10 ms unless check rejects it.
func (w *world) sink(cfg member.SinkConfig, writes *counter, check func([]*kgo.Record) error) member.Handler {
	return member.Sink(cfg, func(ctx context.Context, records []*kgo.Record) error {
		defer overwrite(records) // they are copies
		writes.add()
		if err := check(records); err != nil {
			return err
		}
		return w.save(ctx, 10*time.Millisecond, records...)
	})
}

func acceptAll([]*kgo.Record) error { return nil }

func TestSinkWritesAllPartitionsTogether(t *testing.T) {
	run(t, 12, func(w *world) {
		var writes counter
		w.start(member.Config{}, w.sink(member.SinkConfig{}, &writes, acceptAll))
		w.traffic(120, 20*time.Second)
		w.wantAllSavedAfter(3 * time.Second)
		w.wantInOrder(w.partitions)
		w.wantAtMost("writes", writes.get(), 21)
	})
}

func TestSinkWritesABacklogInFullBatches(t *testing.T) {
	run(t, 3, func(w *world) {
		w.produce(3000)
		var writes counter
		w.start(member.Config{}, w.sink(member.SinkConfig{MaxRecords: 300}, &writes, func(records []*kgo.Record) error {
			w.wantAtMost("batch size", len(records), 300)
			return nil
		}))
		w.wantAllSavedAfter(3 * time.Second)
		w.wantAtMost("writes", writes.get(), 11)
	})
}

func TestSinkDeadLettersOnlyTheBadRecord(t *testing.T) {
	run(t, 3, func(w *world) {
		w.produce(300)
		var writes counter
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, w.sink(member.SinkConfig{}, &writes, func(records []*kgo.Record) error {
			if contains(records, 150) {
				return errInvalid
			}
			return nil
		}))
		time.Sleep(10 * time.Second)
		w.want(outcome{committed: 300, saved: 299, dead: []int{150}})
		w.wantAtMost("writes", writes.get(), 30)
	})
}

func TestSinkWaitsOutAnOutageAndKeepsTheOrder(t *testing.T) {
	run(t, 3, func(w *world) {
		down := outage(30 * time.Second)
		var writes counter
		w.start(member.Config{OnFailure: member.DeadLetterPermanent}, w.sink(member.SinkConfig{}, &writes, func([]*kgo.Record) error {
			if down() {
				return errDown
			}
			return nil
		}))
		w.traffic(30, 25*time.Second)
		w.want(outcome{})
		w.wantAllSavedAfter(35 * time.Second)
		w.wantInOrder(w.partitions)
		w.wantAtMost("writes", writes.get(), 50)
	})
}

func TestSinkFlushesAtShutdown(t *testing.T) {
	run(t, 3, func(w *world) {
		w.produce(30)
		var writes counter
		m := w.start(member.Config{StallTimeout: 5 * time.Second}, w.sink(member.SinkConfig{MaxWait: time.Hour}, &writes, acceptAll))
		time.Sleep(20 * time.Second)
		w.want(outcome{})
		w.wantReady(m)

		w.stopWithin(time.Second, m, nil)
		w.want(outcome{committed: 30, saved: 30})
		w.wantAtMost("writes", writes.get(), w.partitions)
	})
}
