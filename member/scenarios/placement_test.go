package scenarios

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func acceptBatch(context.Context, []*kgo.Record) error { return nil }

func TestPlacementWarnsAboutSettingsWithoutEffect(t *testing.T) {
	slowtest.SkipIfShort(t)
	capacity := member.Traits{Capacity: 3}
	balanced := []member.Protocol{{Assignor: assign.Balanced{}}}
	pinned := []member.Protocol{{Assignor: assign.Balanced{Pins: []assign.Pin{{Topic: "t", Label: "tier=gold"}}}}}
	weights := func(context.Context, []assign.Topic) (map[string][]float64, error) { return nil, nil }
	onPlan := func(_ context.Context, r member.Rebalance) (assign.Plan, error) { return r.Proposed, nil }
	racks := []kgo.Opt{kgo.BalanceRacks(), kgo.Rack("krack")} // the rack of kfake's brokers
	for i, c := range []struct {
		hooks  member.HooksConfig
		client []kgo.Opt
		want   string // in the only warning; "" for none
	}{
		{hooks: member.HooksConfig{Traits: capacity}, want: "Traits.Capacity"},
		{hooks: member.HooksConfig{Traits: member.Traits{MaxPartitions: 1}}, client: racks, want: "Traits.MaxPartitions"},
		{hooks: member.HooksConfig{Weights: weights}, want: "Weights"},
		{hooks: member.HooksConfig{ReplanOnLoad: member.LoadPolicy{Every: time.Minute}}, want: "ReplanOnLoad"},
		{hooks: member.HooksConfig{Protocols: balanced}, client: racks, want: "kgo.BalanceRacks"},
		{hooks: member.HooksConfig{Protocols: pinned}, want: "tier=gold"},
		{hooks: member.HooksConfig{Traits: capacity, OnPlan: onPlan}},
		{hooks: member.HooksConfig{Traits: capacity, Protocols: []member.Protocol{{Assignor: assign.CooperativeSticky()}, balanced[0]}}},
		{client: racks},
	} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 4)
			var log capture.Log
			c.hooks.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: c.hooks, Client: c.client}, acceptBatch)
			time.Sleep(90 * time.Second)
			if err := errors.Join(m.Health().Err, m.Stop()); err != nil {
				t.Errorf("case %d: got the error %v, want a healthy member", i, err)
			}
			warnings := min(len(c.want), 1)
			if got := log.String(); strings.Count(got, "\n") != warnings || !strings.Contains(got, c.want) {
				t.Errorf("case %d: got the log %q, want %d warnings with %q", i, got, warnings, c.want)
			}
		})
	}
}

func TestPlacementAcceptsAutoBalanceWithLimitMoves(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		config := member.Config{Group: "g", Topics: []string{"t"}, AutoBalance: true, Client: kafka.Client()}
		config.Protocols = []member.Protocol{{Assignor: assign.LimitMoves(assign.Balanced{}, 1)}}
		m, err := member.New(config)
		if err != nil {
			t.Fatalf("got the error %v, want none", err)
		}
		_ = m.Close(t.Context())
	})
}

func TestPlacementOfDefaultAssignorsFollowsBalanceRacks(t *testing.T) {
	slowtest.SkipIfShort(t)
	const brokerRack = "krack" // of every kfake broker
	for name, config := range map[string]member.Config{
		"plain":       {},
		"AutoBalance": {AutoBalance: true},
		"ObserveOnly": {AutoBalance: true, ObserveOnly: true},
		"retries":     {RetryDelays: []time.Duration{time.Second, time.Minute}},
	} {
		for _, options := range [][]kgo.Opt{nil, {kgo.BalanceRacks()}} {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 1)
				config.Group = "g"
				config.Topics = []string{"t"}
				start := func(rack string) *membertest.Member {
					defer time.Sleep(20 * time.Second)
					config.Client = append([]kgo.Opt{kgo.Rack(rack)}, options...)
					return kafka.Start(config, acceptBatch)
				}
				remote := start("remote")
				local := start(brokerRack)
				if moved := len(local.Partitions()) > len(remote.Partitions()); moved != (options != nil) {
					t.Errorf("%s: the odd partition moved to the local member: %t, want %t", name, moved, !moved)
				}
			})
		}
	}
}

func TestPlacementOfRetriesFollowsTheirTopic(t *testing.T) {
	slowtest.SkipIfShort(t)
	isGold := func(m assign.Member) bool { return m.Labels["tier"] == "gold" }
	rule := assign.Prefer("gold", func(c assign.Candidate) bool { return isGold(c.Member) == (c.Topic.Name == "t") })
	partial := assign.Partial(assign.New("partial", func(g assign.Group) (assign.Plan, error) {
		g.Topics = slices.DeleteFunc(g.Topics, func(t assign.Topic) bool { return t.Name != "t" })
		return rule.Assign(g)
	}))
	undo := func(_ context.Context, r member.Rebalance) (assign.Plan, error) { return partial.Assign(r.Problem) }
	for name, c := range map[string]struct {
		assignor assign.Assignor
		onPlan   func(context.Context, member.Rebalance) (assign.Plan, error)
		want     int32
	}{
		"pin":              {assign.Balanced{Pins: []assign.Pin{{Topic: "t", Label: "tier=gold"}}}, nil, 8},
		"rule":             {rule, nil, 8},
		"partial":          {partial, nil, 8},
		"undone by OnPlan": {partial, undo, 0},
	} {
		membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
			kafka.CreateTopic("t", 4)
			var retries [2]atomic.Int32
			for i, tier := range []string{"gold", "plain"} {
				config := member.Config{Group: "g", Topics: []string{"t"}, RetryDelays: []time.Duration{time.Second}}
				config.Protocols = []member.Protocol{{Assignor: c.assignor}}
				config.OnPlan = c.onPlan
				config.Traits.Labels = map[string]string{"tier": tier}
				kafka.Start(config, member.Each(func(_ context.Context, r *kgo.Record) error {
					if r.Partition >= 0 { // the first attempt
						return errors.New("busy")
					}
					retries[i].Add(1)
					return nil
				}))
			}
			time.Sleep(30 * time.Second)
			for i := range int32(8) {
				kafka.ProduceRecords(&kgo.Record{Topic: "t", Partition: i % 4, Key: fmt.Append(nil, i)})
			}
			time.Sleep(30 * time.Second)
			if gold, plain := retries[0].Load(), retries[1].Load(); gold != c.want || plain != 0 {
				t.Errorf("%s: got %d retries on the gold member and %d on the other, want %d and 0", name, gold, plain, c.want)
			}
		})
	}
}

func TestPlacementEvensOutATopicThatADeployAdds(t *testing.T) {
	slowtest.SkipIfShort(t)
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("orders", 24)
		kafka.CreateTopic("clicks", 12)
		start := func(topics ...string) (members []*membertest.Member) {
			for range 3 {
				members = append(members, kafka.Start(member.Config{Group: "g", Topics: topics}, acceptBatch))
				time.Sleep(20 * time.Second)
			}
			return members
		}
		old := start("orders")
		deployed := start("orders", "clicks")
		for _, m := range old {
			if err := m.Stop(); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Second)
		}
		for _, m := range deployed {
			clicks := slices.DeleteFunc(m.Partitions(), func(p member.PartitionStatus) bool { return p.Topic != "clicks" })
			if len(clicks) != 4 || len(m.Partitions()) != 12 {
				t.Errorf("got %d partitions, %d of them of clicks; want 12 and 4", len(m.Partitions()), len(clicks))
			}
		}
	})
}
