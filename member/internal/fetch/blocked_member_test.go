package fetch_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// kgo drops aborted records before the poll, so the member's position does not move while it reads them.
func TestSkippingAbortedRecordsIsProgress(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		writer := cluster.NewClient(t, kgo.TransactionalID("writer"), kgo.ProducerBatchCompression(kgo.NoCompression()))
		write := func(records int, end kgo.TransactionEndTry) {
			if err := writer.BeginTransaction(); err != nil {
				t.Fatal(err)
			}
			for range records {
				record := &kgo.Record{Topic: "t", Value: make([]byte, 10<<10)}
				if err := writer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			if err := writer.EndTransaction(t.Context(), end); err != nil {
				t.Fatal(err)
			}
		}
		write(1, kgo.TryCommit)
		write(600, kgo.TryAbort)
		write(1, kgo.TryCommit)

		link := cluster.NewLink(t)
		link.SetLatency(time.Second/2, 0)
		m, err := member.New(member.Config{
			Group: "g", Topics: []string{"t"},
			Client: cluster.Client(kgo.Dialer(link.Dial), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
				kgo.FetchMaxPartitionBytes(100<<10), kgo.FetchMaxBytes(150<<10)),
		})
		if err != nil {
			t.Fatal(err)
		}
		var handled atomic.Int64
		var running sync.WaitGroup
		t.Cleanup(running.Wait)
		running.Go(func() {
			_ = m.RunUntil(t.Context(), member.Each(func(context.Context, *kgo.Record) error {
				handled.Add(1)
				return nil
			}))
		})
		for second := range 60 {
			for _, p := range m.Partitions() {
				if p.Blocked != "" {
					t.Fatalf("got the blocker %q after %d s, want none", p.Blocked, second)
				}
			}
			time.Sleep(time.Second)
		}
		if got := handled.Load(); got != 2 {
			t.Errorf("got %d records, want the 2 committed ones", got)
		}
	})
}
