package harness

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// LongSession is a session timeout that survives a busy machine. Tests that use it close all members
// gracefully.
var LongSession = kgo.SessionTimeout(30 * time.Second)

// A RecordLog records what all members of a group handled.
type RecordLog struct {
	// Before, if set, is called before each record is logged. If it fails, so does the handler.
	Before func(context.Context, *kgo.Record) error

	handled capture.Counter[string] // by record value
}

// NewRecordLog returns an empty log.
func NewRecordLog() *RecordLog {
	return new(RecordLog)
}

// Distinct returns the number of distinct records handled.
func (b *RecordLog) Distinct() int {
	return b.handled.Distinct()
}

// AwaitDistinct waits until n distinct records have been handled.
func (b *RecordLog) AwaitDistinct(t *testing.T, n int) {
	t.Helper()
	Eventually(t, fmt.Sprintf("%d records are handled", n), func() (bool, string) {
		return b.Distinct() == n, fmt.Sprint(b.Distinct())
	})
}

// AwaitMore waits until n further distinct records have been handled.
func (b *RecordLog) AwaitMore(t *testing.T, n int) {
	t.Helper()
	want := b.Distinct() + n
	Eventually(t, fmt.Sprintf("%d records are handled", want), func() (bool, string) {
		return b.Distinct() >= want, fmt.Sprint(b.Distinct())
	})
}

// Counts returns how often each value was handled.
func (b *RecordLog) Counts() map[string]int {
	return b.handled.Counts()
}

// Redelivered lists the records that were handled more than once.
func (b *RecordLog) Redelivered() []string {
	counts := b.Counts()
	var found []string
	for _, value := range slices.Sorted(maps.Keys(counts)) {
		if counts[value] > 1 {
			found = append(found, value)
		}
	}
	return found
}

// A Runner is a member that runs in this process.
type Runner struct {
	*member.Member
	Recorder
	Name string

	Signal context.CancelFunc // like SIGTERM, for a member with HandOver
	done   chan struct{}
	Failed error // the result of Run; valid after done is closed
}

// StartRunner starts a member that logs its records in b. configure, if not nil, adjusts its
// config.
func StartRunner(t *testing.T, c *cluster.Cluster, group, topic string, b *RecordLog, configure func(*member.Config)) *Runner {
	t.Helper()
	name := UniqueName(t, "runner")
	return StartHandler(t, c, group, topic, name, configure, func(ctx context.Context, record *kgo.Record) error {
		if b.Before != nil {
			if err := b.Before(ctx, record); err != nil {
				return err
			}
		}
		select {
		case <-time.After(2 * time.Millisecond): // work
		case <-ctx.Done():
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		b.Add(record)
		return nil
	})
}

// Add logs that a member has handled a record.
func (b *RecordLog) Add(record *kgo.Record) {
	b.handled.Add(string(record.Value))
}

// StartHandler starts a member that calls handle for each record.
func StartHandler(t *testing.T, c *cluster.Cluster, group, topic, name string, configure func(*member.Config), handle func(context.Context, *kgo.Record) error) *Runner {
	t.Helper()
	return StartBatchHandler(t, c, group, topic, name, configure, member.Each(handle))
}

// StartBatchHandler starts a member that runs handler.
func StartBatchHandler(t *testing.T, c *cluster.Cluster, group, topic, name string, configure func(*member.Config), handler member.Handler) *Runner {
	t.Helper()
	r := &Runner{Name: name, done: make(chan struct{})}
	cfg := member.Config{
		Group: group, Topics: []string{topic},
		HooksConfig:    member.HooksConfig{OnEvent: r.Events.Add, Logger: slog.New(slog.DiscardHandler)},
		CommitInterval: 50 * time.Millisecond,
		Client: []kgo.Opt{
			kgo.SeedBrokers(c.Seeds()...), LongSession, kgo.HeartbeatInterval(200 * time.Millisecond),
		},
	}
	if configure != nil {
		configure(&cfg)
	}
	if cfg.GroupProtocol == member.ConsumerProtocol { // the heartbeat interval is a broker setting, 5 s by default
		SetGroupConfig(t, c, group, "consumer.heartbeat.interval.ms", "500")
	}
	var err error
	if r.Member, err = member.New(cfg); err != nil {
		t.Fatal(err)
	}
	ctx, run := context.Background(), r.Run
	if cfg.HandOver { // only RunUntil hands over
		ctx, r.Signal = context.WithCancel(ctx)
		run = r.RunUntil
	}
	go func() {
		defer close(r.done)
		r.Failed = run(ctx, handler)
	}()
	t.Cleanup(func() {
		r.MustClose(t)
		if t.Failed() {
			for _, e := range r.AllEvents() {
				t.Logf("%s %s %s %s[%d] %v %v %s", e.Time.Format("05.000"), r.Name[len(r.Name)-4:], e.Kind, e.Topic, e.Partition, e.Assigned, e.Err, e.State)
			}
		}
	})
	return r
}

// MustClose closes the member, and fails the test on an error.
func (r *Runner) MustClose(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	if err := r.Close(ctx); err != nil {
		t.Error(err)
	}
}

// AwaitReturn waits until Run has returned.
func (r *Runner) AwaitReturn(t *testing.T) {
	t.Helper()
	select {
	case <-r.done:
	case <-time.After(Patience):
		t.Fatal("Run did not return")
	}
}
