package scenarios

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// trickle writes single records to partition 0 of "t", one per interval.
func trickle(t *testing.T, kafka *membertest.Kafka, records int, interval time.Duration) {
	t.Helper()
	writer, err := kgo.NewClient(append(kafka.Client(), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	for range records {
		writer.Produce(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 100)}, nil)
		time.Sleep(interval)
	}
	if err := writer.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// A sink is a batch handler with a cost per call.
type sink struct {
	cost time.Duration

	mu      sync.Mutex
	sizes   []int
	longest time.Duration // from produce to call
}

func (s *sink) handle(_ context.Context, records []*kgo.Record) error {
	s.mu.Lock()
	s.sizes, s.longest = append(s.sizes, len(records)), max(s.longest, time.Since(records[0].Timestamp))
	s.mu.Unlock()
	time.Sleep(s.cost)
	return nil
}

func (s *sink) result() (sizes []int, records int, longest time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.sizes {
		records += n
	}
	return slices.Clone(s.sizes), records, s.longest
}

// runDirectly is Kafka.Start without its wrapper around the handler.
func runDirectly(t *testing.T, kafka *membertest.Kafka, cfg member.Config, handler func(*member.Member) member.Handler) *member.Member {
	t.Helper()
	cfg.Group, cfg.Topics, cfg.Client = "g", []string{"t"}, append(kafka.Client(), cfg.Client...)
	m, err := member.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- m.RunUntil(t.Context(), handler(m)) }()
	t.Cleanup(func() {
		if err := <-done; err != nil {
			t.Errorf("RunUntil returned %v, want nil", err)
		}
	})
	time.Sleep(5 * time.Second)
	return m
}

func onT(cfg member.Config) member.Config {
	cfg.Group, cfg.Topics = "g", []string{"t"}
	return cfg
}

func TestASinkKeepsUpWithLiveTraffic(t *testing.T) {
	for name, cfg := range map[string]member.Config{"default": {}, "MaxBatch": {MaxBatch: 5000}, "Concurrency": {Concurrency: 1}} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				s := &sink{cost: 50 * time.Millisecond}
				m := kafka.Start(onT(cfg), s.handle)
				time.Sleep(5 * time.Second)
				trickle(t, kafka, 300, 10*time.Millisecond)
				m.WaitCommitted()
				if _, records, longest := s.result(); records != 300 || longest > 2*s.cost {
					t.Errorf("%d records waited up to %s, want 300 and at most %s", records, longest, 2*s.cost)
				}
			})
		})
	}
}

func TestCallSizeIsLimited(t *testing.T) {
	for name, c := range map[string]struct {
		cfg  member.Config
		want int
	}{
		"by the fetch size":            {member.Config{Client: []kgo.Opt{kgo.FetchMaxPartitionBytes(5000)}}, 5000 / (100 + 16)},
		"by MaxBatch and not by fetch": {member.Config{MaxBatch: 90, Client: []kgo.Opt{kgo.FetchMaxPartitionBytes(5000)}}, 90},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				s := &sink{cost: 5 * time.Second}
				m := kafka.Start(onT(c.cfg), s.handle)
				time.Sleep(5 * time.Second)
				trickle(t, kafka, 200, 10*time.Millisecond)
				m.WaitCommitted()
				if sizes, records, _ := s.result(); slices.Max(sizes) != c.want || records != 200 {
					t.Errorf("the calls had %v records, want 200 in calls of up to %d", sizes, c.want)
				}
			})
		})
	}
}

func TestBatchWaitFillsBatches(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		cfg         member.Config
		least, most int
	}{
		"until the wait is over":  {member.Config{}, 99, 102},
		"until MaxBatch":          {member.Config{MaxBatch: 30}, 30, 30},
		"until the share is full": {member.Config{MaxBatch: 5000, BufferBytes: 20 * 300}, 21, 22},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				c.cfg.BatchWait, c.cfg.StallTimeout = time.Second, 200*time.Millisecond
				s := new(sink)
				m := kafka.Start(onT(c.cfg), s.handle)
				time.Sleep(5 * time.Second)
				trickle(t, kafka, 350, 10*time.Millisecond)
				m.WaitCommitted()
				sizes, _, longest := s.result()
				if full := sizes[:len(sizes)-1]; slices.Min(full) < c.least || slices.Max(full) > c.most {
					t.Errorf("the calls had %v records, want %d to %d", sizes, c.least, c.most)
				}
				if longest > 1010*time.Millisecond {
					t.Errorf("a record waited %s, want at most BatchWait", longest)
				}
				if stalls := eventsOf(m, member.EventStalled); len(stalls) > 0 {
					t.Errorf("got the stall %v, want none", stalls[0].Err)
				}
			})
		})
	}
}

func TestBatchWaitEndsWhenThePartitionCloses(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, closePartition := range map[string]func(*membertest.Kafka, *membertest.Member){
		"graceful shutdown": func(_ *membertest.Kafka, m *membertest.Member) { _ = m.Stop() },
		"revoke": func(kafka *membertest.Kafka, m *membertest.Member) {
			kafka.Start(onT(member.Config{}), ignore)
			time.Sleep(5 * time.Second)
			_ = m.SetTraits(member.Traits{Draining: true})
			time.Sleep(10 * time.Second)
		},
	} {
		for _, concurrency := range []int{0, 1} {
			t.Run(name, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					kafka.CreateTopic("t", 3)
					var handled atomic.Int64
					m := kafka.Start(onT(member.Config{BatchWait: time.Hour, Concurrency: concurrency}), member.Each(func(context.Context, *kgo.Record) error {
						time.Sleep(100 * time.Millisecond)
						handled.Add(1)
						return nil
					}))
					for i := range int32(9) {
						kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: i % 3})
					}
					time.Sleep(10 * time.Second)
					before := handled.Load()
					closePartition(kafka, m)
					if committed := kafka.Committed("g", "t"); before != 0 || handled.Load() != 9 || committed[0]+committed[1]+committed[2] != 9 {
						t.Errorf("%d records were handled before and %d after, committed %v; want 0, 9 and all", before, handled.Load(), committed)
					}
				})
			})
		}
	}
}

func TestBatchWaitIsRejectedWithByKey(t *testing.T) {
	_, err := member.New(onT(member.Config{Order: member.ByKey, BatchWait: time.Second}))
	if err == nil || !strings.Contains(err.Error(), "Config.BatchWait") {
		t.Errorf("New returned %v, want an error about Config.BatchWait", err)
	}
}

// forwardingDelays is a kgo hook that measures the time from a record's timestamp until it is written.
type forwardingDelays struct {
	written, longest atomic.Int64
}

func (d *forwardingDelays) OnProduceRecordUnbuffered(r *kgo.Record, _ error) {
	d.written.Add(1)
	d.longest.Store(max(d.longest.Load(), int64(time.Since(r.Timestamp))))
}

// Without the linger, Produce would send up to ten times the requests of a kgo loop.
func TestAForwarderWaitsForTheLingerOnlyWithProduce(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, c := range map[string]struct {
		explicit     bool
		linger, want time.Duration
	}{
		"Client":                   {linger: 10 * time.Millisecond},
		"Produce":                  {explicit: true, linger: 10 * time.Millisecond, want: 10 * time.Millisecond},
		"Produce without a linger": {explicit: true},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				kafka.CreateTopic("out", 1)
				var delays forwardingDelays
				cfg := member.Config{Client: []kgo.Opt{kgo.WithHooks(&delays), kgo.ProducerLinger(c.linger)}}
				runDirectly(t, kafka, cfg, func(m *member.Member) member.Handler {
					return member.Each(func(ctx context.Context, in *kgo.Record) error {
						out := &kgo.Record{Topic: "out", Value: in.Value, Timestamp: in.Timestamp}
						if c.explicit {
							return m.Produce(ctx, out)
						}
						m.Client().Produce(ctx, out, nil)
						return nil
					})
				})
				trickle(t, kafka, 1, time.Second) // both clients load their metadata
				delays.longest.Store(0)
				trickle(t, kafka, 300, 3*time.Millisecond)
				n, longest := delays.written.Load(), time.Duration(delays.longest.Load())
				if n != 301 || (longest-c.want).Abs() > 2*time.Millisecond {
					t.Errorf("%d records were forwarded, after up to %s; want 301, after up to %s", n, longest, c.want)
				}
			})
		})
	}
}

// The function returns before the broker rejects its output, while Each is still running.
func TestOutputThatFailsAfterItsFunctionReturnedIsAFailure(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.CreateTopic("out", 1)
		kafka.Produce("t", slices.Repeat([]string{"v"}, 200)...)
		var calls atomic.Int64
		var failure atomic.Pointer[member.Failure]
		cfg := member.Config{Attempts: 1, OnFailure: func(_ context.Context, f member.Failure) member.Decision {
			failure.Store(&f)
			return member.StopPartition
		}}
		runDirectly(t, kafka, cfg, func(m *member.Member) member.Handler {
			return member.Each(func(ctx context.Context, _ *kgo.Record) error {
				calls.Add(1)
				time.Sleep(5 * time.Millisecond)
				ctx, cancel := context.WithCancel(ctx) // as errgroup.WithContext does
				defer cancel()
				m.Client().Produce(ctx, &kgo.Record{Topic: "out"}, nil)
				return nil
			})
		})
		if f := failure.Load(); f == nil || !errors.Is(f.Err, context.Canceled) {
			t.Errorf("OnFailure got %v, want context.Canceled from the output", f)
		}
		if committed, written := kafka.Committed("g", "t")[0], len(kafka.Records("out")); committed > int64(written) || calls.Load() == 200 {
			t.Errorf("%d inputs are committed with %d outputs, after %d calls; want no more inputs than outputs, and an early stop", committed, written, calls.Load())
		}
	})
}

func TestAQuietPartitionGetsItsTurn(t *testing.T) {
	slowtest.SkipIfShort(t)
	const busy, perRecord = 16, 20 * time.Millisecond
	for name, c := range map[string]struct {
		maxBatch int
		handler  func(work func(*kgo.Record)) member.Handler
		want     time.Duration
	}{
		"Each": {0, func(work func(*kgo.Record)) member.Handler {
			return member.Each(func(_ context.Context, r *kgo.Record) error { work(r); return nil })
		}, (busy/4 + 1) * perRecord},
		"batches": {10, func(work func(*kgo.Record)) member.Handler {
			return func(_ context.Context, records []*kgo.Record) error {
				for _, r := range records {
					work(r)
				}
				return nil
			}
		}, (busy/4 + 1) * 10 * perRecord},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", busy+1)
				var backlog []*kgo.Record
				for i := range int32(busy * 300) {
					backlog = append(backlog, &kgo.Record{Topic: "t", Partition: 1 + i%busy})
				}
				kafka.ProduceRecords(backlog...)
				var quiet, others, longest atomic.Int64
				runDirectly(t, kafka, member.Config{Concurrency: 4, MaxBatch: c.maxBatch}, func(*member.Member) member.Handler {
					return c.handler(func(r *kgo.Record) {
						if r.Partition == 0 {
							quiet.Add(1)
							longest.Store(max(longest.Load(), int64(time.Since(r.Timestamp))))
						} else {
							others.Add(1)
						}
						time.Sleep(perRecord)
					})
				})
				trickle(t, kafka, 30, 500*time.Millisecond)
				time.Sleep(time.Minute)
				if longest := time.Duration(longest.Load()); quiet.Load() != 30 || longest > c.want || others.Load() != busy*300 {
					t.Errorf("%d quiet records waited up to %s, and %d others were handled; want 30, at most %s, and %d", quiet.Load(), longest, others.Load(), c.want, busy*300)
				}
			})
		})
	}
}

func TestBatchWaitDeliversRecordsQueuedDuringACall(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		s := &sink{cost: 500 * time.Millisecond}
		m := kafka.Start(onT(member.Config{BatchWait: time.Second}), s.handle)
		time.Sleep(5 * time.Second)
		trickle(t, kafka, 130, 10*time.Millisecond)
		timeToStop(t, m)
		if sizes, records, _ := s.result(); records != 130 {
			t.Errorf("the calls had %v records, want 130 in all", sizes)
		}
	})
}

func TestANestedEachHandlesAllOfItsRecords(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		for i := range int32(20) {
			kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: i % 2})
		}
		var parts atomic.Int64
		inner := member.Each(func(context.Context, *kgo.Record) error {
			time.Sleep(20 * time.Millisecond)
			parts.Add(1)
			return nil
		})
		runDirectly(t, kafka, member.Config{Concurrency: 1}, func(*member.Member) member.Handler {
			return member.Each(func(ctx context.Context, r *kgo.Record) error { return inner(ctx, []*kgo.Record{r, r, r}) })
		})
		if parts.Load() != 60 {
			t.Errorf("%d parts were handled, want 60", parts.Load())
		}
	})
}
