package scenarios

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// plainMember is a kgo consumer without hooks, and the partitions that it owns.
type plainMember struct {
	client *kgo.Client
	close  func()

	mu  sync.Mutex
	has map[int32]bool
}

func startPlain(t *testing.T, cluster *kafkatest.Cluster, balancer kgo.GroupBalancer) *plainMember {
	t.Helper()
	p := &plainMember{has: make(map[int32]bool)}
	change := func(now bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
			p.mu.Lock()
			defer p.mu.Unlock()
			for _, partition := range topics["t"] {
				if p.has[partition] == now {
					t.Errorf("partition %d was assigned or revoked twice in a row, want them to alternate", partition)
				}
				p.has[partition] = now
			}
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
		kgo.Balancers(balancer), kgo.HeartbeatInterval(time.Second),
		kgo.OnPartitionsAssigned(change(true)), kgo.OnPartitionsRevoked(change(false)), kgo.OnPartitionsLost(change(false)))
	if err != nil {
		t.Fatal(err)
	}
	p.client, p.close = client, sync.OnceFunc(client.Close)
	t.Cleanup(p.close)
	return p
}

func (p *plainMember) assigned() []int32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	var has []int32
	for partition, now := range p.has {
		if now {
			has = append(has, partition)
		}
	}
	return slices.Sorted(slices.Values(has))
}

func (m *testMember) partitions() []int32 {
	assigned, _ := m.assigned()
	for _, tp := range assigned {
		return tp.Partitions
	}
	return nil
}

func TestMembersOfOtherClientsShareAGroup(t *testing.T) {
	for name, c := range map[string]struct {
		ours   member.Protocol
		theirs kgo.GroupBalancer
	}{
		"range":                          {member.Protocol{Assignor: assign.Range()}, kgo.RangeBalancer()},
		"roundrobin":                     {member.Protocol{Assignor: assign.RoundRobin()}, kgo.RoundRobinBalancer()},
		"sticky":                         {member.Protocol{Assignor: assign.Sticky()}, kgo.StickyBalancer()},
		"cooperative-sticky":             {member.Protocol{Assignor: assign.CooperativeSticky()}, kgo.CooperativeStickyBalancer()},
		"balanced as cooperative-sticky": {member.Protocol{Assignor: assign.Balanced{}, Name: "cooperative-sticky"}, kgo.CooperativeStickyBalancer()},
		"balanced as sticky":             {member.Protocol{Assignor: assign.Balanced{}, Name: "sticky"}, kgo.StickyBalancer()},
	} {
		for _, weLead := range []bool{true, false} {
			who := map[bool]string{true: "we lead", false: "they lead"}[weLead]
			t.Run(name+", "+who, func(t *testing.T) {
				t.Parallel()
				kafkatest.InVirtualTime(t, func(t *testing.T) {
					cluster := fakeCluster(t, 6)
					cfg := member.HooksConfig{Protocols: []member.Protocol{c.ours}, Traits: member.Traits{Labels: map[string]string{"a": "b"}}}
					var ours *testMember
					var theirs *plainMember
					if weLead {
						ours = startMember(t, cluster, cfg)
						settledOwners(t, 6, ours)
						theirs = startPlain(t, cluster, c.theirs)
					} else {
						theirs = startPlain(t, cluster, c.theirs)
						eventually(t, "the plain member owns all partitions", func() bool { return len(theirs.assigned()) == 6 })
						ours = startMember(t, cluster, cfg)
					}
					eventually(t, "each member owns half", func() bool {
						all := make(map[int32]bool)
						for _, p := range append(theirs.assigned(), ours.partitions()...) {
							all[p] = true
						}
						return len(all) == 6 && len(theirs.assigned()) == 3 && len(ours.partitions()) == 3
					})
					if ours.hooks.Leading() != weLead {
						t.Errorf("Leading() = %v, want %v", ours.hooks.Leading(), weLead)
					}
					if fallbacks := append(ours.all(member.EventFallback), ours.all(member.EventIsolated)...); len(fallbacks) > 0 {
						t.Errorf("got %+v, want no fallback or isolation", fallbacks)
					}
					if weLead {
						ours.close()
						eventually(t, "the plain member owns all partitions", func() bool { return len(theirs.assigned()) == 6 })
					} else {
						theirs.close()
						settledOwners(t, 6, ours)
					}
				})
			})
		}
	}
}

// Eager members revoke everything before a rebalance, but still report their previous partitions. They keep
// even an assignment that Balanced would not have chosen.
func TestEagerMembersKeepTheirPartitions(t *testing.T) {
	for name, protocol := range map[string]member.Protocol{
		"custom name": {Assignor: assign.Balanced{}, Eager: true},
		"sticky":      {Assignor: assign.Balanced{}, Name: "sticky"},
	} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 6)
				cfg := member.HooksConfig{Protocols: []member.Protocol{protocol}}
				follower := cfg
				cfg.OnPlan = func(_ context.Context, r member.Rebalance) (assign.Plan, error) {
					if len(r.Problem.Members) == 2 && len(r.Previous.Members()) == 1 {
						plan := assign.NewPlan(r.Problem) // even partitions for one, odd ones for the other
						for p := range int32(6) {
							plan.Give(r.Problem.Members[p%2].ID, "t", p)
						}
						return plan, nil
					}
					return r.Proposed, nil
				}
				a := startMember(t, cluster, cfg)
				eventually(t, "a leads", a.hooks.Leading)
				b := startMember(t, cluster, follower)
				before := settledOwners(t, 6, a, b)
				if len(a.partitions()) != 3 || a.partitions()[1]-a.partitions()[0] != 2 {
					t.Fatalf("a has %v, want the even or the odd partitions", a.partitions())
				}
				for range 3 {
					rebalances := len(b.all(member.EventAssigned))
					a.client.ForceRebalance()
					eventually(t, "another rebalance completes", func() bool { return len(b.all(member.EventAssigned)) > rebalances })
					if now := settledOwners(t, 6, a, b); !maps.Equal(now, before) {
						t.Errorf("the owners are %v, want %v", now, before)
					}
				}
			})
		})
	}
}

func TestATransactionalClientMayHaveHooks(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		hooks, err := member.NewHooks(member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}})
		if err != nil {
			t.Fatal(err)
		}
		session, err := kgo.NewGroupTransactSession(append(hooks.Opts(), kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(cluster.Dial),
			kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.TransactionalID("x"))...)
		if err != nil {
			t.Fatal(err)
		}
		defer session.Close()
		defer hooks.Close()
		if err := hooks.Attach(session.Client()); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the member leads", hooks.Leading)
	})
}
