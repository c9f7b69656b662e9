package scenarios

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A plainClient is a kgo client that records its partitions.
type plainClient struct {
	revoked capture.Counter[int32]

	mu    sync.Mutex
	owned map[int32]bool
}

func startPlainClient(t *testing.T, kafka *membertest.Kafka, balancer kgo.GroupBalancer) *plainClient {
	c := &plainClient{owned: make(map[int32]bool)}
	set := func(owned bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			c.mu.Lock()
			defer c.mu.Unlock()
			for _, p := range partitions["t"] {
				c.owned[p] = owned
				if !owned {
					c.revoked.Add(p)
				}
			}
		}
	}
	client, err := kgo.NewClient(append(kafka.Client(), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.Balancers(balancer),
		kgo.OnPartitionsAssigned(set(true)), kgo.OnPartitionsRevoked(set(false)))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	time.Sleep(10 * time.Second)
	return c
}

func (c *plainClient) count() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, owned := range c.owned {
		if owned {
			n++
		}
	}
	return n
}

func startAssigning(kafka *membertest.Kafka, hooks member.HooksConfig) *membertest.Member {
	m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: hooks}, func(context.Context, []*kgo.Record) error { return nil })
	time.Sleep(10 * time.Second)
	return m
}

func TestABalancerSharesAGroupWithAMember(t *testing.T) {
	for _, leader := range []string{"Balancer", "Member"} {
		t.Run(leader, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 4)
				hooks := member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}}
				var m *membertest.Member
				if leader == "Member" {
					m = startAssigning(kafka, hooks)
				}
				plain := startPlainClient(t, kafka, member.Balancer(assign.Balanced{}))
				if m == nil {
					m = startAssigning(kafka, hooks)
				}
				if plain.count() != 2 || len(m.Partitions()) != 2 || m.Leading() != (leader == "Member") {
					t.Errorf("the Balancer has %d partitions and the Member %d (leading: %t), want 2 each", plain.count(), len(m.Partitions()), m.Leading())
				}
			})
		})
	}
}

// garbledBalancer joins with metadata that no leader can decode.
type garbledBalancer struct{ kgo.GroupBalancer }

func (garbledBalancer) JoinGroupMetadata([]string, map[string][]int32, int32) []byte {
	return []byte{0, 1, 0x7f}
}

func TestABalancerWithholdsNothingForAFailedAssignorOrAnUnreadableMember(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		broken := assign.New("broken", func(assign.Group) (assign.Plan, error) { panic("bug") })
		var log capture.Log
		logger := slog.New(slog.NewTextHandler(&log, nil))
		// Both join the first rebalance, in which Hooks would withhold all partitions.
		go func() {
			time.Sleep(time.Millisecond)
			startPlainClient(t, kafka, garbledBalancer{member.Balancer(broken)})
		}()
		plain := startPlainClient(t, kafka, member.Balancer(broken, member.BalancerLogger(logger)))
		time.Sleep(time.Second)

		if plain.count() != 4 || !strings.Contains(log.String(), "the assignor panicked") || !strings.Contains(log.String(), "isolated") {
			t.Errorf("got %d partitions and this log, want 4, the panic and the isolated member:\n%s", plain.count(), &log)
		}
	})
}

func TestDataTravelsBothWaysAndIsResentOnCompletion(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 4)
		var joins, plans atomic.Int32
		echo := assign.New("echo", func(g assign.Group) (assign.Plan, error) {
			plans.Add(1)
			plan, err := assign.CooperativeSticky().Assign(g)
			plan.Data = make(map[string][]byte)
			for _, m := range g.Members {
				plan.Data[m.ID] = append([]byte("echo "), m.Data...)
			}
			return plan, err
		})
		hooks := member.HooksConfig{
			Protocols: []member.Protocol{{Assignor: echo}},
			JoinData: func() []byte {
				time.Sleep(time.Millisecond)                    // so that the follower syncs before the leader rejoins
				return fmt.Appendf(nil, "\xff%d", joins.Add(1)) // differs each time
			},
		}
		startAssigning(kafka, hooks)
		before := plans.Load()
		b := startAssigning(kafka, hooks)

		var received []string
		for _, e := range b.Events() {
			if e.Kind == member.EventAssigned {
				received = append(received, string(e.Data))
			}
		}
		if len(received) != 2 || received[0] != received[1] || !strings.HasPrefix(received[0], "echo \xff") || plans.Load() != before+1 {
			t.Errorf("received %q from %d plans, want the same echo twice from one plan", received, plans.Load()-before)
		}
	})
}

func TestOversizedDataIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		hooks member.HooksConfig
		kind  member.EventKind
		want  string
	}{
		"JoinData": {member.HooksConfig{JoinData: func() []byte { return make([]byte, 8<<10+1) }}, member.EventDataDropped, "at most 8192"},
		"JoinData with traits": {member.HooksConfig{
			JoinData: func() []byte { return make([]byte, 8<<10) },
			Traits:   member.Traits{Labels: map[string]string{"l": strings.Repeat("x", 8<<10)}},
		}, member.EventDataDropped, "above the limit of 16384"},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 2)
				m := startAssigning(kafka, c.hooks)
				reported := slices.ContainsFunc(m.Events(), func(e member.Event) bool { return e.Kind == c.kind && strings.Contains(e.Err.Error(), c.want) })
				if !reported || len(m.Partitions()) != 2 {
					t.Errorf("reported: %t, with %d partitions; want a %s event with %q, and 2", reported, len(m.Partitions()), c.kind, c.want)
				}
			})
		})
	}
}

func TestAPartialAssignorLeavesPartitionsUnassigned(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 3)
		first := assign.Partial(assign.New("first", func(g assign.Group) (plan assign.Plan, _ error) {
			plan.Give(g.Members[0].ID, "t", 0)
			return plan, nil
		}))
		if m := startAssigning(kafka, member.HooksConfig{Protocols: []member.Protocol{{Assignor: first}}}); len(m.Partitions()) != 1 {
			t.Errorf("the member owns %d partitions, want 1", len(m.Partitions()))
		}
	})
}

func TestBalancerEagerRevokesAllPartitionsInARebalance(t *testing.T) {
	for name, c := range map[string]struct {
		opts    []member.BalancerOption
		revoked int
	}{
		"default": {nil, 2},
		"eager":   {[]member.BalancerOption{member.BalancerEager()}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 4)
				first := startPlainClient(t, kafka, member.Balancer(assign.Balanced{}, c.opts...))
				second := startPlainClient(t, kafka, member.Balancer(assign.Balanced{}, c.opts...))
				if got := first.revoked.Distinct(); got != c.revoked {
					t.Errorf("the first client revoked %d partitions, want %d", got, c.revoked)
				}
				if first.count() != 2 || second.count() != 2 {
					t.Errorf("the clients have %d and %d partitions, want 2 each", first.count(), second.count())
				}
			})
		})
	}
}
