package bench

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// BenchmarkHeap measures the live heap of a Member with the default BufferBytes and a backlog in
// 2,000 partitions, half of them paused, while one more partition gets a record each second.
// One size of producer batches fits in a partition's share, and the other does not.
func BenchmarkHeap(b *testing.B) {
	seeds := gridSeeds(b)
	b.Run("16KiB", func(b *testing.B) { measureHeap(b, seeds, 16<<10) })
	b.Run("128KiB", func(b *testing.B) { measureHeap(b, seeds, 128<<10) })
}

func measureHeap(b *testing.B, seeds []string, batchBytes int32) {
	const (
		partitions, each = 2000, 300
		perRecord        = 50 * time.Millisecond
		limit            = 4 * 64 << 20
	)
	broker := newGridBroker(b, seeds)
	topic := broker.create(partitions + 1)
	fillBatches(broker, topic, partitions, each, batchBytes)
	liveHeap := func() uint64 {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return stats.HeapAlloc
	}
	base := liveHeap()

	var read fetchedBytes
	m, err := member.New(member.Config{Group: topic.name, Topics: []string{topic.name}, Client: []kgo.Opt{kgo.SeedBrokers(broker.seeds...), kgo.WithHooks(&read)}})
	if err != nil {
		b.Fatal(err)
	}
	for m.Health().Owned <= partitions {
		time.Sleep(10 * time.Millisecond)
	}
	for p := range int32(partitions / 2) {
		m.Pause(topic.name, 2*p)
	}
	var handled, quietWait atomic.Int64
	ledger := &gridLedger{next: make([]int64, partitions+1)}
	ctx, stop := context.WithCancel(b.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() {
		err := m.RunUntil(ctx, member.Each(func(_ context.Context, r *kgo.Record) error {
			ledger.note(r)
			switch {
			case r.Offset == 0: // written with the topic
			case r.Partition == partitions:
				quietWait.Store(max(quietWait.Load(), int64(time.Since(r.Timestamp))))
			default:
				time.Sleep(perRecord)
				handled.Add(1)
			}
			return nil
		}))
		if err != nil {
			b.Error(err)
		}
	})
	began, peak := time.Now(), base
	for handled.Load() < partitions/2*each && time.Since(began) < harness.Patience {
		broker.produce(topic, partitions, gridLiveBytes, 0)
		time.Sleep(time.Second)
		peak = max(peak, liveHeap())
	}
	if _, _, err := ledger.result(); err != nil || handled.Load() != partitions/2*each || peak-base > limit {
		b.Errorf("%d records are handled (%v) with %d bytes of live heap, want %d with at most %d", handled.Load(), err, peak-base, partitions/2*each, limit)
	}
	b.ReportMetric(float64(peak-base)/(1<<20), "live-MiB")
	b.ReportMetric(time.Duration(quietWait.Load()).Seconds(), "quiet-wait-s")
	b.ReportMetric(time.Since(began).Seconds(), "backlog-s")
	b.ReportMetric(float64(read.Load())/float64(handled.Load()*gridBacklogBytes), "fetched/handled")
}

// fillBatches writes records to each of the first partitions. It flushes manually, because the heap depends on the
// size of the batches, which would otherwise vary with the broker's speed.
func fillBatches(broker *gridBroker, topic *gridTopic, partitions, records, batchBytes int32) {
	client, err := kgo.NewClient(append(broker.client.Opts(), kgo.ManualFlushing(), kgo.ProducerBatchMaxBytes(batchBytes))...)
	if err != nil {
		broker.b.Fatal(err)
	}
	defer client.Close()
	value := make([]byte, gridBacklogBytes)
	for partition := range partitions {
		for range records {
			broker.send(client, topic, &kgo.Record{Partition: partition, Value: value})
		}
		if err := client.Flush(broker.b.Context()); err != nil {
			broker.b.Fatal(err)
		}
	}
	broker.flush()
}

type fetchedBytes struct{ atomic.Int64 }

// OnBrokerRead implements kgo.HookBrokerRead.
func (f *fetchedBytes) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.Fetch) {
		f.Add(int64(bytes))
	}
}
