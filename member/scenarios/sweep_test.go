//go:build unix

package scenarios

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
	"github.com/groupkit/groupkit/member/transact"
)

// A sweepRun prepares a cluster for a size, and returns the work to measure.
type sweepRun func(kafka *membertest.Kafka, size int) (work func())

// TestSweep runs each feature at two sizes. It logs the CPU time, which includes the in-memory broker's, but
// checks only allocations, which do not depend on the machine. GROUPKIT_FULL selects the sizes of the benchmarks.
func TestSweep(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, c := range []struct {
		name        string
		run         sweepRun
		quick, full int
		most        float64 // growth of the allocated bytes for ten times the size
	}{
		{"RunPartitions", sweepPartitions, 150, 350, 15},
		{"transact", sweepTransact, 30, 130, 15},
		{"retry topics", sweepRetryTopics, 30, 170, 15},
		{"rate-limited sink", sweepLimitedSink, 60, 750, 15},
		{"WaitCaughtUp", sweepWaiters, 3, 7, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			size := c.quick
			if os.Getenv("GROUPKIT_FULL") != "" {
				size = c.full
			}
			small := measureSweep(t, c.run, size)
			large := measureSweep(t, c.run, 10*size)
			if large > c.most*small {
				t.Errorf("got %.1f times the allocated bytes for ten times the size, want at most %v", large/small, c.most)
			}
		})
	}
}

func measureSweep(t *testing.T, run sweepRun, size int) (megabytes float64) {
	cpuTime := func() time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
			t.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		work := run(kafka, size)
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		began := cpuTime()
		work()
		used := cpuTime() - began
		runtime.ReadMemStats(&after)
		megabytes = float64(after.TotalAlloc-before.TotalAlloc) / 1e6
		t.Logf("size %d: %s of CPU time, %.0f MB allocated", size, used.Round(time.Millisecond), megabytes)
	})
	return megabytes
}

func sweepConfig(topics ...string) member.Config {
	c := member.Config{Group: "g", Topics: topics}
	c.Logger = slog.New(slog.DiscardHandler)
	return c
}

// sweepTopic creates a topic whose records have their numbers as keys.
func sweepTopic(kafka *membertest.Kafka, topic string, partitions, records int) {
	kafka.CreateTopic(topic, partitions)
	var all []*kgo.Record
	for i := range records {
		all = append(all, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Key: fmt.Append(nil, i)})
	}
	kafka.ProduceRecords(all...)
}

// awaitSweep waits for a fixed time first. The polls of WaitCommitted allocate more than the member, and their number
// depends on the scheduler.
func awaitSweep(m *membertest.Member) {
	time.Sleep(3 * time.Second)
	m.WaitCommitted()
}

type sweepHandler struct{}

func (sweepHandler) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}
func (sweepHandler) Handle(context.Context, []*kgo.Record) error { return nil }
func (sweepHandler) Close(context.Context, error) error          { return nil }

func sweepPartitions(kafka *membertest.Kafka, partitions int) func() {
	sweepTopic(kafka, "in", partitions, partitions)
	return func() {
		awaitSweep(kafka.StartPartitions(sweepConfig("in"), func(context.Context, member.Partition) (member.PartitionHandler, error) {
			return sweepHandler{}, nil
		}))
	}
}

func sweepTransact(kafka *membertest.Kafka, partitions int) func() {
	sweepTopic(kafka, "in", partitions, partitions)
	kafka.CreateTopic("out", 1)
	c := sweepConfig("in")
	c.Client = []kgo.Opt{kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	return func() {
		awaitSweep(kafka.StartFunc(c, func(ctx context.Context, m *member.Member) error {
			return transact.Run(ctx, m, func(context.Context, *kgo.Record) ([]*kgo.Record, error) {
				return []*kgo.Record{{Topic: "out"}}, nil
			})
		}))
	}
}

func sweepRetryTopics(kafka *membertest.Kafka, topics int) func() {
	c := sweepConfig()
	c.RetryDelays = []time.Duration{time.Second, time.Minute}
	for i := range topics {
		name := fmt.Sprintf("in%d", i)
		sweepTopic(kafka, name, 1, 1)
		c.Topics = append(c.Topics, name)
	}
	return func() { // WaitCommitted would cost more than the member, with that many topics
		var handled sync.WaitGroup
		handled.Add(topics)
		kafka.StartFunc(c, func(ctx context.Context, m *member.Member) error {
			return m.RunUntil(ctx, func(context.Context, []*kgo.Record) error {
				handled.Done()
				return nil
			})
		})
		handled.Wait()
		time.Sleep(2 * time.Second)
	}
}

// sweepLimitedSink writes to a destination that admits two writes per second, and rejects a run of rows.
func sweepLimitedSink(kafka *membertest.Kafka, records int) func() {
	sweepTopic(kafka, "in", 24, records)
	kafka.CreateTopic("dead", 1)
	errRow, errBusy := errors.New("invalid row"), errors.New("busy")
	c := sweepConfig("in")
	c.Order = member.ByKey
	c.RetryDelays = []time.Duration{10 * time.Second}
	c.DeadLetterTopic = "dead"
	c.OnFailure = func(_ context.Context, f member.Failure) member.Decision {
		if errors.Is(f.Err, errRow) {
			return member.DeadLetter
		}
		return member.Retry
	}
	isInvalid := func(r *kgo.Record) bool {
		id, _ := strconv.Atoi(string(r.Key))
		return id >= records/6 && id < records/6+60
	}
	tokens, refilled := 5.0, time.Now()
	sink := member.Sink(member.SinkConfig{MaxRecords: 100}, func(_ context.Context, batch []*kgo.Record) error {
		time.Sleep(2 * time.Millisecond)
		tokens = min(5, tokens+2*time.Since(refilled).Seconds())
		refilled = time.Now()
		if tokens < 1 {
			return errBusy
		}
		tokens--
		if slices.ContainsFunc(batch, isInvalid) {
			return errRow
		}
		return nil
	})
	return func() {
		kafka.StartFunc(c, func(ctx context.Context, m *member.Member) error { return m.RunUntil(ctx, sink) })
		time.Sleep(8 * time.Minute)
	}
}

// sweepWaiters has callers wait for a paused member with 600 partitions. They arrive one by one.
func sweepWaiters(kafka *membertest.Kafka, callers int) func() {
	sweepTopic(kafka, "in", 600, 600)
	m := kafka.StartFunc(sweepConfig("in"), func(ctx context.Context, m *member.Member) error {
		m.PauseAll()
		return m.RunUntil(ctx, sweepHandler{}.Handle)
	})
	for range callers {
		go func() { _ = m.WaitCaughtUp(context.Background()) }() // until the member is closed
		time.Sleep(37 * time.Millisecond)
	}
	time.Sleep(5 * time.Second)
	return func() { time.Sleep(20 * time.Second) }
}
