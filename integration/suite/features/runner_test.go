package integration

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// A recordLog records what all members of a group handled, and when.
type recordLog struct {
	// before, if set, is called before each record is logged. If it fails, so does the handler.
	before func(context.Context, *kgo.Record) error

	handled capture.Counter[string] // by record value

	mu    sync.Mutex
	calls []handling
}

// A handling is one handled record.
type handling struct {
	by        string
	partition int32
	at        time.Time
}

func newRecordLog() *recordLog {
	return new(recordLog)
}

func (b *recordLog) distinct() int {
	return b.handled.Distinct()
}

// awaitDistinct waits until n distinct records have been handled.
func (b *recordLog) awaitDistinct(t *testing.T, n int) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("%d records are handled", n), func() (bool, string) {
		return b.distinct() == n, fmt.Sprint(b.distinct())
	})
}

// awaitMore waits until n further distinct records have been handled.
func (b *recordLog) awaitMore(t *testing.T, n int) {
	t.Helper()
	want := b.distinct() + n
	harness.Eventually(t, fmt.Sprintf("%d records are handled", want), func() (bool, string) {
		return b.distinct() >= want, fmt.Sprint(b.distinct())
	})
}

// counts returns how often each value was handled.
func (b *recordLog) counts() map[string]int {
	return b.handled.Counts()
}

// redelivered lists the records that were handled more than once.
func (b *recordLog) redelivered() []string {
	counts := b.counts()
	var found []string
	for _, value := range slices.Sorted(maps.Keys(counts)) {
		if counts[value] > 1 {
			found = append(found, value)
		}
	}
	return found
}

// A runner is a member that runs in this process.
type runner struct {
	*member.Member
	recorder
	name string

	signal context.CancelFunc // like SIGTERM, for a member with HandOver
	done   chan struct{}
	failed error // the result of Run; valid after done is closed
}

// startRunner starts a member that logs its records in b. configure, if not nil, adjusts its
// config.
func startRunner(t *testing.T, c *cluster.Cluster, group, topic string, b *recordLog, configure func(*member.Config)) *runner {
	t.Helper()
	name := harness.UniqueName(t, "runner")
	return startHandler(t, c, group, topic, name, configure, func(ctx context.Context, record *kgo.Record) error {
		if b.before != nil {
			if err := b.before(ctx, record); err != nil {
				return err
			}
		}
		select {
		case <-time.After(2 * time.Millisecond): // work
		case <-ctx.Done():
		}
		at := time.Now() // if the next check passes, the member still owned the partition at this time
		if err := ctx.Err(); err != nil {
			return err
		}
		b.add(name, record, at)
		return nil
	})
}

func (b *recordLog) add(by string, record *kgo.Record, at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls = append(b.calls, handling{by, record.Partition, at})
	b.handled.Add(string(record.Value))
}

// startHandler starts a member that calls handle for each record.
func startHandler(t *testing.T, c *cluster.Cluster, group, topic, name string, configure func(*member.Config), handle func(context.Context, *kgo.Record) error) *runner {
	t.Helper()
	return startBatchHandler(t, c, group, topic, name, configure, member.Each(handle))
}

// startBatchHandler starts a member that runs handler.
func startBatchHandler(t *testing.T, c *cluster.Cluster, group, topic, name string, configure func(*member.Config), handler member.Handler) *runner {
	t.Helper()
	r := &runner{name: name, done: make(chan struct{})}
	cfg := member.Config{
		Group: group, Topics: []string{topic},
		HooksConfig:    member.HooksConfig{OnEvent: r.events.Add},
		CommitInterval: 50 * time.Millisecond,
		Client: []kgo.Opt{
			kgo.SeedBrokers(c.Seeds()...), longSession, kgo.HeartbeatInterval(200 * time.Millisecond),
		},
	}
	if configure != nil {
		configure(&cfg)
	}
	if cfg.GroupProtocol == member.ConsumerProtocol { // the heartbeat interval is a broker setting, 5 s by default
		harness.SetGroupConfig(t, c, group, "consumer.heartbeat.interval.ms", "500")
	}
	var err error
	if r.Member, err = member.New(cfg); err != nil {
		t.Fatal(err)
	}
	ctx, run := context.Background(), r.Run
	if cfg.HandOver { // only RunUntil hands over
		ctx, r.signal = context.WithCancel(ctx)
		run = r.RunUntil
	}
	go func() {
		defer close(r.done)
		r.failed = run(ctx, handler)
	}()
	t.Cleanup(func() {
		r.close(t)
		if t.Failed() {
			for _, e := range r.allEvents() {
				t.Logf("%s %s %s %s[%d] %v %v %s", e.Time.Format("05.000"), r.name[len(r.name)-4:], e.Kind, e.Topic, e.Partition, e.Assigned, e.Err, e.State)
			}
		}
	})
	return r
}

func (r *runner) close(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
	defer cancel()
	if err := r.Close(ctx); err != nil {
		t.Error(err)
	}
}

// startWriter writes the values 0, 1, 2 and so on until stop is called, which returns their number.
func startWriter(t *testing.T, c *cluster.Cluster, topic string) (stop func() int) {
	t.Helper()
	return startPacedWriter(t, c, topic, 0)
}

// startPacedWriter is startWriter with a pause after each record.
func startPacedWriter(t *testing.T, c *cluster.Cluster, topic string, pause time.Duration) (stop func() int) {
	t.Helper()
	client := harness.NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	written := make(chan int, 1)
	go func() {
		n := 0
		defer func() { written <- n }()
		for ; ctx.Err() == nil; n++ {
			writing, written := context.WithTimeout(context.Background(), harness.Patience)
			err := client.ProduceSync(writing, kgo.StringRecord(fmt.Sprint(n))).FirstErr()
			written()
			if err != nil {
				t.Errorf("producing record %d: %v", n, err)
				return
			}
			time.Sleep(pause)
		}
	}()
	return sync.OnceValue(func() int {
		cancel()
		return <-written
	})
}

// awaitReturn waits until Run has returned.
func (r *runner) awaitReturn(t *testing.T) {
	t.Helper()
	select {
	case <-r.done:
	case <-time.After(harness.Patience):
		t.Fatal("Run did not return")
	}
}

// awaitOwned waits until each runner owns the given number of partitions.
func awaitOwned(t *testing.T, want []int, runners ...*runner) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("the members own %v partitions", want), func() (bool, string) {
		var have []int
		for _, r := range runners {
			have = append(have, r.Health().Owned)
		}
		return slices.Equal(have, want), fmt.Sprint(have)
	})
}
