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
func BenchmarkHeap(b *testing.B) {
	const (
		partitions, each = 2000, 300
		perRecord        = 50 * time.Millisecond
		limit            = 4 * 64 << 20
	)
	broker := newGridBroker(b, gridSeeds(b))
	topic := broker.create(partitions + 1)
	for i := range int32(partitions * each) {
		broker.produce(topic, i/each, gridBacklogBytes, 0)
	}
	broker.flush()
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

type fetchedBytes struct{ atomic.Int64 }

// OnBrokerRead implements kgo.HookBrokerRead.
func (f *fetchedBytes) OnBrokerRead(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.Fetch) {
		f.Add(int64(bytes))
	}
}
