package simulate

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

type transactVersion func(context.Context, *membertest.Kafka, transact.Transform) error

func currentTransact(ctx context.Context, k *membertest.Kafka, transform transact.Transform) error {
	opts := append(k.Client(), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.AdjustFetchOffsetsFn(rewindTo(kgo.NewOffset().At(0))))
	m, err := member.New(member.Config{Group: "g", Topics: []string{"in"}, Client: opts})
	if err != nil {
		return err
	}
	return transact.Run(ctx, m, transform)
}

// rewindTo makes each owner rewind the member's group, as a crash would, so only the second group prevents duplicates.
func rewindTo[Offset any](start Offset) func(context.Context, map[string]map[int32]Offset) (map[string]map[int32]Offset, error) {
	return func(_ context.Context, offsets map[string]map[int32]Offset) (map[string]map[int32]Offset, error) {
		for partition := range offsets["in"] {
			offsets["in"][partition] = start
		}
		return offsets, nil
	}
}

// alternateTransactVersions deploys, rolls back and deploys again. It runs on kfake, because the simulated
// coordinator takes no transactional commits.
func alternateTransactVersions(t *testing.T, releasedTransact transactVersion) {
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		const partitions = 2
		k.CreateTopic("in", partitions)
		k.CreateTopic("out", 1)
		start := func(run transactVersion) (stop func()) {
			ctx, cancel := context.WithCancel(t.Context())
			var transformed atomic.Int64
			var running sync.WaitGroup
			running.Go(func() {
				err := run(ctx, k, func(_ context.Context, r *kgo.Record) ([]*kgo.Record, error) {
					transformed.Add(1)
					time.Sleep(300 * time.Millisecond)
					return []*kgo.Record{{Topic: "out", Key: fmt.Append(nil, r.Partition), Value: fmt.Append(nil, r.Offset)}}, nil
				})
				if err != nil || transformed.Load() == 0 {
					t.Errorf("Run returned %v after %d records, want nil after some", err, transformed.Load())
				}
			})
			return func() {
				cancel()
				running.Wait()
			}
		}

		sent := 0
		stop := func() {}
		for _, version := range []transactVersion{releasedTransact, currentTransact, releasedTransact, currentTransact} {
			stopNext := start(version)
			for range 15 {
				time.Sleep(time.Second)
				k.ProduceRecords(&kgo.Record{Topic: "in", Partition: 0}, &kgo.Record{Topic: "in", Partition: 1})
				sent++
			}
			stop()
			stop = stopNext
		}
		time.Sleep(30 * time.Second)
		stop()

		next := map[string]int{}
		for _, r := range k.Records("out") {
			if want := fmt.Sprint(next[string(r.Key)]); string(r.Value) != want {
				t.Fatalf("partition %s: got the output %s, want %s", r.Key, r.Value, want)
			}
			next[string(r.Key)]++
		}
		if next["0"] != sent || next["1"] != sent {
			t.Errorf("got %v outputs, want %d of each partition", next, sent)
		}
	})
}
