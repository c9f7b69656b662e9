package members

import (
	"bytes"
	"context"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// run starts a member of topic "t". It does not use membertest's Start, which keeps every record.
func run(t *testing.T, kafka *membertest.Kafka, cfg member.Config, handler func(*member.Member) member.Handler) *member.Member {
	t.Helper()
	cfg.Group = "g"
	cfg.Topics = []string{"t"}
	cfg.Client = append(kafka.Client(), cfg.Client...)
	m, err := member.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second) // to join
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	handle := handler(m)
	running.Go(func() {
		if err := m.RunUntil(t.Context(), handle); err != nil {
			t.Errorf("RunUntil returned %v, want nil", err)
		}
	})
	time.Sleep(5 * time.Second)
	return m
}

// liveHeap counts the whole process, so its tests must not be parallel.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

var uncompressed = []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner())}

func writeUncompressed(t *testing.T, kafka *membertest.Kafka) func(...*kgo.Record) {
	writer, err := kgo.NewClient(append(kafka.Client(), uncompressed...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(writer.Close)
	return func(records ...*kgo.Record) {
		if err := writer.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
}

// Small records wait in one partition, and each arrives in a large response for another.
func TestWaitingRecordsDoNotKeepResponsesAlive(t *testing.T) {
	slowtest.SkipIfShort(t)
	const size, fetches = 2 << 20, 100
	for _, pause := range []bool{false, true} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 2)
			write := writeUncompressed(t, kafka)
			large := noise(300_000)
			small := noise(100)
			release := make(chan struct{})
			var intact atomic.Int64
			m := run(t, kafka, member.Config{BufferBytes: size}, func(*member.Member) member.Handler {
				return member.Each(func(_ context.Context, r *kgo.Record) error {
					if r.Partition == 1 {
						<-release
						if r.Key == nil && bytes.Equal(r.Value, small) && r.Headers[0].Key == "h" && r.Headers[0].Value != nil {
							intact.Add(1)
						}
					}
					return nil
				})
			})
			if pause {
				m.Pause("t", 1)
			}
			for range fetches {
				write(&kgo.Record{Topic: "t", Value: large}, &kgo.Record{Topic: "t", Partition: 1, Value: small, Headers: []kgo.RecordHeader{{Key: "h", Value: []byte{}}}})
				time.Sleep(10 * time.Millisecond)
			}
			waiting := liveHeap()
			close(release)
			m.Resume("t", 1)
			time.Sleep(time.Second)
			if held := waiting - liveHeap(); held > size || intact.Load() != fetches {
				t.Errorf("paused %t: the waiting records held %d bytes and %d arrived intact, want at most %d and %d", pause, held, intact.Load(), size, fetches)
			}
		})
	}
}

// Each partition's backlog is one producer batch of several times its share.
func TestABacklogInManyPartitionsStaysWithinFourBuffers(t *testing.T) {
	slowtest.SkipIfShort(t)
	const size, partitions, each = 8 << 20, 400, 20
	for _, order := range []member.Order{member.ByPartition, member.ByKey} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", partitions+1)
			write, value := writeUncompressed(t, kafka), noise(8000)
			for p := range int32(partitions) {
				records := make([]*kgo.Record, each)
				for i := range records {
					records[i] = &kgo.Record{Topic: "t", Partition: p, Key: []byte("k"), Value: value}
				}
				write(records...)
			}
			var mu sync.Mutex
			next := make(map[int32]int64)
			handled := func(p int32) int64 { mu.Lock(); defer mu.Unlock(); return next[p] }
			base := liveHeap()
			m := run(t, kafka, member.Config{BufferBytes: size, Order: order, Concurrency: 1000}, func(m *member.Member) member.Handler {
				for p := range int32(partitions / 2) {
					if !m.Pause("t", 2*p) {
						t.Fatalf("partition %d is not assigned, want it paused", 2*p)
					}
				}
				return member.Each(func(_ context.Context, r *kgo.Record) error {
					if r.Partition < partitions {
						time.Sleep(2 * time.Second)
					}
					mu.Lock()
					defer mu.Unlock()
					if r.Offset != next[r.Partition] {
						t.Errorf("partition %d got offset %d, want %d", r.Partition, r.Offset, next[r.Partition])
					}
					next[r.Partition] = r.Offset + 1
					return nil
				})
			})
			for quiet := range int64(3) {
				write(&kgo.Record{Topic: "t", Partition: partitions})
				time.Sleep(2 * time.Second)
				if grown := liveHeap() - base; grown > 4*size || handled(partitions) != quiet+1 {
					t.Errorf("the heap grew by %d bytes and %d quiet records are handled, want at most %d and %d", grown, handled(partitions), 4*size, quiet+1)
				}
			}
			for p := range int32(partitions / 2) {
				m.Resume("t", 2*p)
			}
			time.Sleep(2 * time.Minute)
			for p := range int32(partitions) {
				if handled(p) != each {
					t.Fatalf("partition %d has %d records handled, want %d", p, handled(p), each)
				}
			}
		})
	}
}
