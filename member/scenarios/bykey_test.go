package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// keyed produces records to topic "t" whose keys cycle from "0" to keys-1.
func keyed(kafka *membertest.Kafka, records, keys int) {
	var all []*kgo.Record
	for i := range records {
		all = append(all, &kgo.Record{Topic: "t", Key: fmt.Append(nil, i%keys), Value: fmt.Append(nil, i)})
	}
	kafka.ProduceRecords(all...)
}

func byKey(cfg member.Config) member.Config {
	cfg.Group, cfg.Topics, cfg.Order = "g", []string{"t"}, member.ByKey
	return cfg
}

// Records with the same key are handled sequentially, and up to 100 keys concurrently.
func TestKeysAreHandledInOrderAndInParallel(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const records, keys = 6000, 300
		kafka.CreateTopic("t", 3)
		keyed(kafka, records, keys)
		var mu sync.Mutex
		last, busy := make(map[string]int64), make(map[string]bool)
		var running, most atomic.Int32
		began := time.Now()
		m := kafka.Start(byKey(member.Config{}), func(_ context.Context, records []*kgo.Record) error {
			most.Store(max(most.Load(), running.Add(1)))
			defer running.Add(-1)
			r := records[0]
			key := string(r.Key)
			mu.Lock()
			if len(records) != 1 || busy[key] || r.Offset < last[key] {
				t.Errorf("got %d records at offset %d for key %s after offset %d, key busy: %t; want one record, in order, and an idle key", len(records), r.Offset, key, last[key], busy[key])
			}
			busy[key], last[key] = true, r.Offset
			mu.Unlock()
			time.Sleep(10 * time.Millisecond)
			mu.Lock()
			busy[key] = false
			mu.Unlock()
			return nil
		})
		m.WaitCommitted()
		if got := len(m.Handled()); got != records {
			t.Errorf("%d records were handled, want %d", got, records)
		}
		if most.Load() != 100 {
			t.Errorf("%d handlers ran at the same time, want 100", most.Load())
		}
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("handling took %s, want at most 3s; sequential handling would have finished 300 records", took)
		}
	})
}

func TestRecordsWithoutAKeyHaveNoOrder(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		numbered(kafka, 0, 50)
		var running sync.WaitGroup
		running.Add(50)
		m := kafka.Start(byKey(member.Config{}), func(context.Context, []*kgo.Record) error {
			running.Done()
			running.Wait() // until all 50 run concurrently
			return nil
		})
		m.WaitCommitted()
	})
}

// While the oldest record is unhandled, nothing after it is committed and at most MaxAhead records start.
func TestMaxAheadLimitsTheRecordsPastTheOldest(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const records, ahead = 200, 30
		kafka.CreateTopic("t", 1)
		keyed(kafka, records, records)
		release := make(chan struct{})
		m := kafka.Start(byKey(member.Config{MaxAhead: ahead}), func(_ context.Context, records []*kgo.Record) error {
			if records[0].Offset == 0 {
				<-release
			}
			return nil
		})
		time.Sleep(time.Minute)
		if got := len(m.Handled()); got != ahead-1 {
			t.Errorf("%d records were handled past the oldest, want %d", got, ahead-1)
		}
		if at := kafka.Committed("g", "t")[0]; at != 0 {
			t.Errorf("committed %d while the first record is unhandled, want 0", at)
		}
		if p := m.Partitions()[0]; p.Position != 0 || p.Ahead != ahead-1 || !p.HeldUp || p.Queued != records-p.Ahead {
			t.Errorf("got %+v, want position 0, HeldUp, %d records ahead and the rest queued", p, ahead-1)
		}
		close(release)
		m.WaitCommitted()
		if p := m.Partitions()[0]; p.Ahead != 0 || p.HeldUp || p.Queued != 0 {
			t.Errorf("got %+v after all records were handled, want none ahead or queued, and not HeldUp", p)
		}
		events := eventsOf(m, member.EventHeldUp)
		if len(events) != 1 || events[0].Offset != 0 || events[0].Records != ahead-1 || events[0].Err == nil {
			t.Errorf("got %v, want one HeldUp event with an error, at offset 0 with %d records", events, ahead-1)
		}
	})
}

// Records from one poll share their memory. A single record can therefore pause fetching long before MaxAhead
// is reached, which is reported too.
func TestARecordThatHoldsTheBufferIsReported(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		const records = 200
		kafka.CreateTopic("t", 1)
		var all []*kgo.Record
		for i := range records {
			value := make([]byte, 10_000)
			rand.NewChaCha8([32]byte{byte(i)}).Read(value) // incompressible
			all = append(all, &kgo.Record{Topic: "t", Key: fmt.Append(nil, i), Value: value})
		}
		kafka.ProduceRecords(all...)
		release := make(chan struct{})
		m := kafka.Start(byKey(member.Config{
			BufferBytes: 100_000, Client: []kgo.Opt{kgo.FetchMaxPartitionBytes(500_000)},
		}), func(_ context.Context, records []*kgo.Record) error {
			if records[0].Offset == 5 {
				<-release
			}
			return nil
		})
		time.Sleep(time.Minute)
		handled := len(m.Handled())
		if handled >= records-1 {
			t.Fatalf("%d records were handled, want fewer than %d because the buffer is full", handled, records-1)
		}
		if p := m.Partitions()[0]; !p.HeldUp {
			t.Errorf("got %+v, want HeldUp", p)
		}
		events := eventsOf(m, member.EventHeldUp)
		if len(events) != 1 || events[0].Offset != 5 || events[0].Records != handled-5 || !strings.Contains(events[0].Err.Error(), "BufferBytes") {
			t.Errorf("got %v after %d handled records, want one HeldUp event at offset 5 that names BufferBytes", events, handled)
		}
		close(release)
		m.WaitCommitted()
		if p := m.Partitions()[0]; p.HeldUp {
			t.Errorf("got %+v after all records were handled, want it not HeldUp", p)
		}
	})
}

func eventsOf(m *membertest.Member, kind member.EventKind) (events []member.Event) {
	for _, e := range m.Events() {
		if e.Kind == kind {
			events = append(events, e)
		}
	}
	return events
}

// A failing record blocks only its own key, until OnFailure decides.
func TestAFailingRecordBlocksOnlyItsKey(t *testing.T) {
	for decision, kind := range map[member.Decision]member.EventKind{member.Skip: member.EventSkipped, member.DeadLetter: member.EventDeadLettered} {
		t.Run(string(kind), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				const records, keys = 100, 10
				kafka.CreateTopic("t", 1)
				kafka.CreateTopic("dead", 1)
				keyed(kafka, records, keys)
				m := kafka.Start(byKey(member.Config{
					Attempts: 3, Backoff: func(int) time.Duration { return time.Minute }, DeadLetterTopic: "dead",
					OnFailure: func(_ context.Context, f member.Failure) member.Decision {
						if len(f.Records) != 1 || f.Records[0].Offset != 5 || f.Attempts != 3 {
							t.Errorf("OnFailure got %v, want the record at offset 5 after 3 attempts", f)
						}
						return decision
					},
				}), func(_ context.Context, records []*kgo.Record) error {
					if records[0].Offset == 5 {
						return errBad
					}
					return nil
				})
				time.Sleep(time.Minute + 30*time.Second)
				if got := len(m.Handled()); got != records-records/keys {
					t.Errorf("%d records were handled while one is retried, want all but those with its key", got)
				}
				m.WaitCommitted()
				if events := eventsOf(m, kind); len(events) != 1 || events[0].Offset != 5 || events[0].Records != 1 {
					t.Errorf("got %v, want one event for the record at offset 5", events)
				}
				if got := len(m.Handled()); got != records-1 {
					t.Errorf("%d records were handled, want all but one", got)
				}
			})
		})
	}
}

// A stopped partition resumes at the failed record, and redelivers no handled record.
func TestAStoppedPartitionResumesByKey(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		keyed(kafka, 100, 10)
		var fixed atomic.Bool
		m := kafka.Start(byKey(member.Config{
			Attempts: 1, OnFailure: func(context.Context, member.Failure) member.Decision { return member.StopPartition },
		}), func(_ context.Context, records []*kgo.Record) error {
			if records[0].Offset == 5 && !fixed.Load() {
				return errBad
			}
			return nil
		})
		time.Sleep(time.Minute)
		if p := m.Partitions()[0]; p.Stopped == nil || p.Position > 5 {
			t.Errorf("got %+v, want it stopped at or before offset 5", p)
		}
		fixed.Store(true)
		if !m.Resume("t", 0) {
			t.Error("Resume returned false, want true for a stopped partition")
		}
		m.WaitCommitted()
		if got := len(m.Handled()); got != 100 {
			t.Errorf("%d records were handled, want 100", got)
		}
	})
}

// Progress is committed while the handler is still running.
func TestProgressIsCommittedByKey(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		keyed(kafka, 3, 3)
		release := make(chan struct{})
		m := kafka.Start(byKey(member.Config{}), func(ctx context.Context, records []*kgo.Record) error {
			if records[0].Offset == 1 {
				member.Progress(ctx, 1)
				<-release
			}
			return nil
		})
		m.WaitCommitted()
		if got := len(m.Handled()); got != 2 {
			t.Errorf("%d calls have returned, want 2", got)
		}
		close(release)
	})
}

// A record counts as handled once its output is acknowledged. Other records do not wait for that.
func TestByKeyCommitsNothingBeforeItsOutputIsWritten(t *testing.T) {
	testResults(t, 0, func(t *testing.T, kafka *membertest.Kafka) {
		const records = 300
		keyed(kafka, records, records)
		fault := kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas, Count: -1})
		m := start(kafka, byKey(member.Config{Concurrency: 10}), func(m *membertest.Member) member.Handler {
			return func(ctx context.Context, records []*kgo.Record) error {
				m.Client().Produce(ctx, &kgo.Record{Topic: "out", Value: records[0].Value}, nil)
				return nil
			}
		})
		time.Sleep(time.Minute)
		if at := kafka.Committed("g", "t"); at[0] != 0 {
			t.Errorf("committed %v before the output was written, want 0", at)
		}
		if got := len(m.Calls()); got != records {
			t.Errorf("got %d handler calls, want %d: a call that has returned holds no slot", got, records)
		}
		fault.Remove()
		m.WaitCommitted()
		if got := len(kafka.Records("out")); got != records {
			t.Errorf("got %d output records, want %d", got, records)
		}
	})
}

// Each record whose handler hangs is reported. The other records finish before the partition moves, and the
// next owner gets those that hung.
func TestAStalledRecordMovesItsPartition(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 1)
		produce(t, cluster, 1, 10)
		release := make(chan struct{})
		defer close(release)
		configure := func(cfg *member.Config) {
			cfg.Order, cfg.StallTimeout, cfg.OnStall, cfg.DrainTimeout = member.ByKey, stall, member.StallRelease, stall
		}
		var first, second ledger
		a := startRun(t, cluster, configure, func(_ context.Context, records []*kgo.Record) error {
			if records[0].Offset == 3 || records[0].Offset == 7 {
				<-release
			}
			first.add(records)
			return nil
		})
		eventually(t, "both stalls are reported", func() bool { return len(a.all(member.EventStalled)) == 2 })
		for i, e := range a.all(member.EventStalled) {
			if want := int64(3 + 4*i); e.Offset != want || e.Records != 1 || !errors.Is(e.Err, member.ErrStalled) {
				t.Errorf("got %+v, want offset %d", e, want)
			}
		}
		startRun(t, cluster, configure, func(_ context.Context, records []*kgo.Record) error { second.add(records); return nil })
		eventually(t, "the second member handles 7 records", func() bool { return second.Distinct() == 7 })
		if n := len(a.all(member.EventAbandoned)); n != 2 {
			t.Errorf("%d handlers were abandoned, want 2", n)
		}
		if first.Distinct() != 8 || second.Count(0, 3) != 1 {
			t.Errorf("the first member handled %d records, want 8; the second handled %v, want offsets 3 and up", first.Distinct(), second.Counts())
		}
	})
}

// After a Seek, no call starts until those in flight have returned, or two could handle the same key. The old
// calls block no commit.
func TestSeekByKey(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		keyed(kafka, 20, 10)
		release := make(chan struct{})
		var moved atomic.Bool
		m := kafka.Start(byKey(member.Config{}), func(ctx context.Context, records []*kgo.Record) error {
			if moved.Load() || records[0].Offset != 3 && records[0].Offset != 5 {
				return nil
			}
			<-release
			if !member.Interrupted(ctx) || ctx.Err() != nil {
				t.Errorf("Interrupted is %t and the context's error is %v, want true and nil", member.Interrupted(ctx), ctx.Err())
			}
			return nil
		})
		time.Sleep(time.Minute)
		if err := m.Seek("t", 0, 2); err != nil {
			t.Fatal(err)
		}
		moved.Store(true)
		before := len(m.Calls())
		time.Sleep(time.Minute)
		if n := len(m.Calls()) - before; n > 0 {
			t.Errorf("%d records were handled while calls from before the Seek were in flight, want none", n)
		}
		close(release)
		m.WaitCommitted()
		if n := len(m.Calls()) - before; n != 2+18 {
			t.Errorf("%d calls returned after Seek, want 20: the 2 in flight, and 18 from offset 2", n)
		}
	})
}

func TestInvalidOrderConfigsAreRejected(t *testing.T) {
	for want, cfg := range map[string]member.Config{
		"invalid Config.Order 7":             {Order: 7},
		"remove MaxBatch":                    {Order: member.ByKey, MaxBatch: 10},
		"set Config.Order":                   {MaxAhead: 10},
		"MaxAhead -1: use a positive number": {Order: member.ByKey, MaxAhead: -1},
	} {
		cfg.Group, cfg.Topics = "g", []string{"t"}
		if _, err := member.New(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
