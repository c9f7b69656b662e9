package scenarios

import (
	"context"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// runAutoBalanced runs a member whose handler takes the given time per record, in a pool with one slot.
func runAutoBalanced(t *testing.T, k *membertest.Kafka, cfg member.Config, takes time.Duration) *member.Member {
	cfg.Group = "g"
	cfg.Topics = []string{"t"}
	cfg.AutoBalance = true
	cfg.Client = k.Client()
	m, err := member.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	t.Cleanup(func() { stop(); running.Wait() })
	pool := make(chan struct{}, 1)
	running.Go(func() {
		err := m.RunUntil(ctx, member.Each(func(context.Context, *kgo.Record) error {
			pool <- struct{}{}
			time.Sleep(takes)
			<-pool
			return nil
		}))
		if err != nil {
			t.Errorf("RunUntil returned %v, want nil", err)
		}
	})
	return m
}

func TestAutoBalanceRelievesASlowMember(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, concurrency := range map[string]int{"Concurrency": 1, "hidden pool": 0} {
		t.Run(name, func(t *testing.T) {
			if concurrency > 0 && os.Getenv("GROUPKIT_FULL") == "" {
				t.Skip("runs in `make full`")
			}
			membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
				k.CreateTopic("t", 12)
				events := make(chan member.Event, 100)
				cfg := member.Config{Concurrency: concurrency}
				cfg.OnEvent = func(e member.Event) {
					if e.Kind == member.EventLoadRebalance || e.Kind == member.EventFallback {
						events <- e
					}
				}
				fast, slow := runAutoBalanced(t, k, cfg, 100*time.Millisecond), runAutoBalanced(t, k, cfg, 200*time.Millisecond)
				time.Sleep(20 * time.Second)
				for second := range 240 {
					var records []*kgo.Record
					for p := range 12 {
						records = append(records, &kgo.Record{Topic: "t", Partition: int32((p + second) % 12)})
					}
					k.ProduceRecords(records...)
					time.Sleep(time.Second)
				}
				if len(events) != 1 {
					t.Fatalf("got %d load events, want 1", len(events))
				}
				if e := <-events; len(e.Loads) != 2 || max(e.Loads[0].Before, e.Loads[1].Before) <= 1 || max(e.Loads[0].After, e.Loads[1].After) > 0.9 {
					t.Errorf("got %s with loads %v, want above 1 before and at most 0.9 after", e.Kind, e.Loads)
				}
				for m, want := range map[*member.Member]int{fast: 8, slow: 4} {
					parts, load := m.Partitions(), m.Load()
					if len(parts) != want || parts[0].Lag > 2 || load.Capacity != 1 || load.Demand < 0.7 || load.Demand > 0.9 {
						t.Errorf("got load %+v and partitions %+v, want a demand of 0.8, capacity 1, and %d partitions without lag", load, parts, want)
					}
				}
			})
		})
	}
}

func TestALoadEntryNeverFailsACommit(t *testing.T) {
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 1)
		rejected := make(chan struct{}, 100)
		k.Fake().ControlKey(int16(kmsg.OffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
			k.Fake().KeepControl()
			req := r.(*kmsg.OffsetCommitRequest)
			topic := req.Topics[0]
			if _, noted := memberbytes.OffsetMetadata(*topic.Partitions[0].Metadata).Load(); !noted {
				return nil, nil, false
			}
			rejected <- struct{}{}
			resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
			resp.Topics = []kmsg.OffsetCommitResponseTopic{{Topic: topic.Topic, TopicID: topic.TopicID,
				Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.OffsetMetadataTooLarge.Code}}}}
			return resp, nil, true
		})
		var cfg member.Config
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventCommitFailed {
				t.Errorf("a commit failed with %v, want none to fail", e.Err)
			}
		}
		runAutoBalanced(t, k, cfg, time.Second)
		k.Produce("t", "a", "b", "c")
		time.Sleep(20 * time.Second)
		if got := k.Committed("g", "t")[0]; got != 3 || len(rejected) != 1 {
			t.Errorf("got offset %d after %d rejections, want 3 after 1", got, len(rejected))
		}
	})
}

func TestAutoBalanceRejectsContradictions(t *testing.T) {
	weights := func(context.Context, []assign.Topic) (map[string][]float64, error) { return nil, nil }
	for want, cfg := range map[string]member.Config{
		"ConsumerProtocol and AutoBalance": {GroupProtocol: member.ConsumerProtocol},
		"AutoBalance and Weights":          {HooksConfig: member.HooksConfig{Weights: weights}},
		"AutoBalance and ReplanOnLoad":     {HooksConfig: member.HooksConfig{ReplanOnLoad: member.LoadPolicy{Every: time.Second}}},
		"ignores weights":                  {HooksConfig: member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.CooperativeSticky()}, {Assignor: assign.Balanced{}}}}},
	} {
		cfg.Group = "g"
		cfg.Topics = []string{"t"}
		cfg.AutoBalance = true
		if _, err := member.New(cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestAutoBalanceAcceptsACustomAssignor(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 2)
		cfg := member.Config{Group: "g", Topics: []string{"t"}, AutoBalance: true}
		cfg.Protocols = []member.Protocol{{Assignor: assign.New("custom", assign.Balanced{}.Assign)}}
		m := kafka.Start(cfg, ignore)
		eventually(t, "the member owns both partitions", func() bool { return m.Health().Owned == 2 })
	})
}

// sleeper is a PartitionHandler that takes 100 ms per record.
type sleeper struct{}

func (sleeper) Start(context.Context, member.FencingToken) (int64, error) {
	return member.Committed, nil
}
func (sleeper) Close(context.Context, error) error { return nil }
func (sleeper) Handle(_ context.Context, records []*kgo.Record) error {
	time.Sleep(time.Duration(len(records)) * 100 * time.Millisecond)
	return nil
}

func TestAutoBalanceRespectsOtherOptions(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 6)
		k.CreateTopic("u", 6)
		var weighed, prepared atomic.Bool
		var rebalances atomic.Int32
		members := make(map[string]*member.Member)
		ctx, stop := context.WithCancel(context.Background())
		var running sync.WaitGroup
		defer func() { stop(); running.Wait() }()
		for name, ceiling := range map[string]int32{"a": 0, "b": 0, "c": 4} {
			cfg := member.Config{Group: "g", Topics: []string{"t", "u"}, Client: k.Client(), AutoBalance: true, Concurrency: 1, MaxBatch: 5, WarmUp: time.Minute}
			cfg.Traits = member.Traits{MaxPartitions: ceiling, Labels: map[string]string{"name": name}}
			cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{
				CoPartition: [][]string{{"t", "u"}}, Pins: []assign.Pin{{Topic: "t", Partitions: []int32{0}, Label: "name=a"}},
			}}}
			cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
				weighed.Store(len(r.Problem.Topics[0].Weights) > 0 && r.Problem.Topics[0].Weights[0] > 0.4)
				return r.Proposed, nil
			}
			cfg.OnEvent = func(e member.Event) {
				if e.Kind == member.EventLoadRebalance {
					rebalances.Add(1)
				}
			}
			m, err := member.New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			members[name] = m
			running.Go(func() {
				err := m.RunPartitions(ctx, func(_ context.Context, p member.Partition) (member.PartitionHandler, error) {
					time.Sleep(5 * time.Second)
					owned := slices.ContainsFunc(m.Partitions(), func(s member.PartitionStatus) bool { return s.Topic == p.Topic && s.Partition == p.Number })
					if rebalances.Load() > 0 && !owned {
						prepared.Store(true)
					}
					return sleeper{}, nil
				})
				if err != nil {
					t.Errorf("RunPartitions returned %v, want nil", err)
				}
			})
		}
		time.Sleep(40 * time.Second)

		// Member a owns the pinned partition and another, which together need 120% of it.
		rates := []int{6, 1, 1, 1, 1, 1}
		other := members["a"].Partitions()[1].Partition
		rates[other] = 6
		for range 120 {
			var records []*kgo.Record
			for p, rate := range rates {
				for range rate {
					records = append(records, &kgo.Record{Topic: "t", Partition: int32(p)})
				}
			}
			k.ProduceRecords(records...)
			time.Sleep(time.Second)
		}

		if rebalances.Load() != 1 || !weighed.Load() || !prepared.Load() {
			t.Errorf("got %d load rebalances, weights in OnPlan: %t, a warm-up: %t; want one, with both", rebalances.Load(), weighed.Load(), prepared.Load())
		}
		owners := map[string][]string{"t": make([]string, 6), "u": make([]string, 6)}
		for name, m := range members {
			for _, p := range m.Partitions() {
				owners[p.Topic][p.Partition] = name
				if p.Lag > 6 {
					t.Errorf("got a lag of %d in %s/%d, want at most a second of records", p.Lag, p.Topic, p.Partition)
				}
			}
		}
		if got := owners["t"]; got[0] != "a" || got[other] == "a" || !slices.Equal(got, owners["u"]) || len(members["c"].Partitions()) > 4 {
			t.Errorf("got the owners %v, want partition 0 on a, %d elsewhere, both topics alike, and at most 4 on c", owners, other)
		}
	})
}

func TestTheLeaderReportsAMemberWithoutAutoBalance(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, k *membertest.Kafka) {
		k.CreateTopic("t", 2)
		subjects := make(chan string, 100)
		var cfg member.Config
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventLoadUnknown {
				subjects <- e.Subject
			}
		}
		runAutoBalanced(t, k, cfg, time.Millisecond)
		time.Sleep(5 * time.Second)
		plain := k.Start(member.Config{Group: "g", Topics: []string{"t"}}, func(context.Context, []*kgo.Record) error { return nil })
		produceEachSecond(k, 100, 0, 1)
		if id, _ := plain.Client().GroupMetadata(); len(subjects) != 1 || <-subjects != id {
			t.Errorf("got %d further reports, want one about %s", len(subjects), id)
		}
	})
}
