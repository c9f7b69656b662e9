package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// subscriptionTest runs a test with each protocol. The topics "old" and "new" have two partitions, and cfg subscribes to "old".
func subscriptionTest(t *testing.T, test func(t *testing.T, kafka *membertest.Kafka, cfg member.Config)) {
	for name, protocol := range map[string]member.GroupProtocol{"classic": member.ClassicProtocol, "KIP-848": member.ConsumerProtocol} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("old", 2)
				kafka.CreateTopic("new", 2)
				test(t, kafka, member.Config{
					Group: "g", Topics: []string{"old"}, GroupProtocol: protocol, Client: []kgo.Opt{kgo.FetchMaxWait(5 * time.Second)},
				})
			})
		})
	}
}

var secondPerRecord = member.Each(func(context.Context, *kgo.Record) error {
	time.Sleep(time.Second)
	return nil
})

// wantSettledWith waits for a change of the subscription to take effect.
func wantSettledWith(t *testing.T, m *membertest.Member, partitions int) {
	t.Helper()
	time.Sleep(30 * time.Second)
	if h := m.Health(); h.Owned != partitions || h.Err != nil || !h.Ready() {
		t.Fatalf("got the health %q, want a ready member with %d partitions and no error", h, partitions)
	}
}

func TestSubscriptionRemovalDrainsAndCommits(t *testing.T) {
	subscriptionTest(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		const records = 200
		kafka.Produce("old", slices.Repeat([]string{"x"}, records)...)
		cfg.CommitInterval = time.Hour
		cfg.StallTimeout = 20 * time.Second
		m := kafka.Start(cfg, secondPerRecord)
		wantSettledWith(t, m, 2)
		m.Client().AddConsumeTopics("new")
		wantSettledWith(t, m, 4)

		m.Client().PurgeTopicsFromConsuming("old")
		wantSettledWith(t, m, 2)
		handled := int64(len(m.Handled()))
		if got := kafka.Committed("g", "old")[0]; got != handled || handled == 0 || handled == records {
			t.Errorf("got the commit %d after %d of %d records, want exactly the handled part of the backlog", got, handled, records)
		}
		m.Client().PurgeTopicsFromConsuming("new")
		wantSettledWith(t, m, 0)

		m.Client().AddConsumeTopics("old")
		time.Sleep(records * time.Second)
		if got := len(m.Handled()); got != records {
			t.Errorf("got %d handled records, want %d", got, records)
		}
	})
}

func TestSubscriptionChangesInAHandler(t *testing.T) {
	subscriptionTest(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		kafka.Produce("old", "switch")
		m := kafka.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
			return m.RunUntil(ctx, func(context.Context, []*kgo.Record) error {
				m.Client().AddConsumeTopics("new")
				m.Client().PurgeTopicsFromConsuming("old")
				return nil
			})
		})
		wantSettledWith(t, m, 2)
		if got := kafka.Committed("g", "old")[0]; got != 1 || m.Partitions()[0].Topic != "new" {
			t.Errorf("got the commit %d and the partitions %v, want 1 and those of the new topic", got, m.Partitions())
		}
	})
}

func TestSubscriptionRestoredAtOnceLosesNothing(t *testing.T) {
	subscriptionTest(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		const records = 60
		kafka.Produce("old", slices.Repeat([]string{"x"}, records)...)
		m := kafka.Start(cfg, secondPerRecord)
		wantSettledWith(t, m, 2)
		m.Client().PurgeTopicsFromConsuming("old")
		m.Client().AddConsumeTopics("old")
		m.WaitCommitted()
		wantSettledWith(t, m, 2)
		offsets := make(map[int64]bool)
		for _, r := range m.Handled() {
			offsets[r.Offset] = true
		}
		if len(offsets) != records {
			t.Errorf("got %d distinct records, want %d", len(offsets), records)
		}
	})
}

func TestSubscriptionAdditionKeepsToTheStartOffset(t *testing.T) {
	subscriptionTest(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		kafka.Produce("new", "before")
		cfg.Client = append(cfg.Client, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
		m := kafka.Start(cfg, secondPerRecord)
		wantSettledWith(t, m, 2)
		m.Client().AddConsumeTopics("new")
		wantSettledWith(t, m, 4)
		kafka.Produce("new", "after")
		m.WaitCommitted()
		if got := m.Handled(); len(got) != 1 || string(got[0].Value) != "after" {
			t.Errorf("got %d records, want only the one that followed the subscription", len(got))
		}
	})
}

func TestSubscriptionAdditionOfAMissingTopicSkipsNothing(t *testing.T) {
	subscriptionTest(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		cfg.Client = append(cfg.Client, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()), kgo.MetadataMaxAge(10*time.Second))
		m := kafka.Start(cfg, secondPerRecord)
		wantSettledWith(t, m, 2)
		m.Client().AddConsumeTopics("later")
		time.Sleep(3 * time.Second)
		kafka.CreateTopic("later", 1)
		kafka.Produce("later", "first")
		time.Sleep(time.Minute)
		if got := len(m.Handled()); got != 1 {
			t.Errorf("got %d records, want the one that followed the subscription", got)
		}
	})
}

func TestSubscriptionAdditionReportsMissingRetries(t *testing.T) {
	subscriptionTest(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		var log capture.Log
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		cfg.RetryDelays = []time.Duration{time.Minute}
		errDown := errors.New("the database is down")
		m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return errDown })
		for range 2 {
			m.Client().PurgeTopicsFromConsuming("new")
			wantSettledWith(t, m, 4)
			m.Client().AddConsumeTopics("new")
			wantSettledWith(t, m, 6)
		}
		kafka.Produce("new", "x")
		if err := m.Wait(); !errors.Is(err, errDown) || !strings.Contains(err.Error(), "RetryDelays") {
			t.Errorf("got %v, want the handler's error with a note on RetryDelays", err)
		}
		if got := strings.Count(log.String(), `level=WARN msg="Config.RetryDelays`); got != 1 {
			t.Errorf("got %d warnings about RetryDelays, want 1:\n%s", got, &log)
		}
	})
}

func TestSubscriptionChangesReachAutoBalance(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("old", 2)
		kafka.CreateTopic("new", 2)
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"old"}, AutoBalance: true, Concurrency: 1}, secondPerRecord)
		wantWork := func(want float64) {
			t.Helper()
			for range 60 { // each topic needs a quarter of the member
				kafka.Produce("old", "x")
				kafka.Produce("new", "x")
				time.Sleep(4 * time.Second)
			}
			if got, known := m.Scale(); !known || got.Work < want-0.1 || got.Work > want+0.1 {
				t.Errorf("got %+v (known: %t), want work for about %v members", got, known, want)
			}
		}
		wantWork(0.25)
		m.Client().AddConsumeTopics("new")
		wantWork(0.5)
		m.Client().PurgeTopicsFromConsuming("old")
		wantWork(0.25)
	})
}

// kgo then has two reasons to list a partition that the member gains, and must list it once.
func TestSubscriptionRestoredDuringARebalanceOpensEachPartitionOnce(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("old", 2)
		var restoring atomic.Pointer[kgo.Client]
		cfg := member.Config{Group: "g", Topics: []string{"old"}}
		cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
			if client := restoring.Swap(nil); client != nil {
				client.PurgeTopicsFromConsuming("old")
				client.AddConsumeTopics("old")
				time.Sleep(10 * time.Second)
			}
			return r.Proposed, nil
		}
		var open atomic.Int32
		m := kafka.StartPartitions(cfg, func(context.Context, member.Partition) (member.PartitionHandler, error) {
			open.Add(1)
			return openCounter{&open}, nil
		})
		wantSettledWith(t, m, 2) // so that it leads
		other := kafka.Start(cfg, secondPerRecord)
		wantSettledWith(t, m, 1)
		restoring.Store(m.Client())
		if err := other.Stop(); err != nil {
			t.Fatal(err)
		}
		wantSettledWith(t, m, 2)
		if got := open.Load(); got != 2 {
			t.Errorf("got %d open handlers, want 2", got)
		}
		kafka.ProduceRecords(&kgo.Record{Topic: "old", Partition: 0}, &kgo.Record{Topic: "old", Partition: 1})
		m.WaitCommitted()
		m.Client().PurgeTopicsFromConsuming("old")
		wantSettledWith(t, m, 0)
		if got := open.Load(); got != 0 {
			t.Errorf("got %d open handlers after the removal, want 0", got)
		}
	})
}

type openCounter struct{ open *atomic.Int32 }

func (openCounter) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}

func (openCounter) Handle(context.Context, []*kgo.Record) error { return nil }

func (h openCounter) Close(context.Context, error) error {
	h.open.Add(-1)
	return nil
}

func TestSubscriptionRemovalOfADeletedTopicLasts(t *testing.T) {
	subscriptionTest(t, func(t *testing.T, kafka *membertest.Kafka, cfg member.Config) {
		var client atomic.Pointer[kgo.Client]
		cfg.Topics = []string{"old", "new"}
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventRecreated {
				client.Load().PurgeTopicsFromConsuming(e.Topic)
			}
		}
		m := kafka.Start(cfg, secondPerRecord)
		client.Store(m.Client())
		wantSettledWith(t, m, 4)
		kafka.Fake().Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "old", Err: kerr.UnknownTopicID, Count: -1})
		time.Sleep(2 * time.Minute)
		wantSettledWith(t, m, 2)
	})
}
