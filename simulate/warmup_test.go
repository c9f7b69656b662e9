package simulate

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

const (
	warmUp   = 2 * time.Minute
	openTime = time.Minute

	warmSession   = 10 * time.Second
	warmHeartbeat = time.Second
)

func warmConfig(opts ...kgo.Opt) member.Config {
	return member.Config{WarmUp: warmUp, HandOver: true, Client: append(opts, kgo.SessionTimeout(warmSession), kgo.HeartbeatInterval(warmHeartbeat))}
}

func slowOpen(takes time.Duration) func(context.Context, member.Partition) error {
	return func(ctx context.Context, _ member.Partition) error { return Work(takes)(ctx, nil) }
}

// startWarm starts a member that opens at once, and waits until it has its partitions.
func startWarm(c *Cluster, host string) *Member {
	defer time.Sleep(time.Minute)
	return c.Host(host).JoinPartitions(warmConfig(), Stateful{})
}

func wantOwned(t *T, want int, members ...*Member) {
	t.Helper()
	for _, m := range members {
		if got := m.Health().Owned; got != want {
			t.Errorf("%s owns %d partitions, want %d", m.host.Name, got, want)
		}
	}
}

// wantQuiet fails the scenario if the group rebalances within twice the WarmUp.
func wantQuiet(t *T, m *Member) {
	t.Helper()
	before := len(m.Events(member.EventJoining))
	time.Sleep(2 * warmUp)
	if n := len(m.Events(member.EventJoining)) - before; n > 0 {
		t.Errorf("%s joined %d more times, want a stable group", m.host.Name, n)
	}
}

func TestTheOwnerKeepsItsPartitionsIfTheNextOwnerDies(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		a := startWarm(c, "a")
		b := c.Host("b").JoinPartitions(warmConfig(), Stateful{Open: slowOpen(openTime)})
		time.Sleep(openTime / 2)
		b.host.Kill()
		time.Sleep(time.Minute)
		wantQuiet(t, a)
		wantStarted(t, c, "a", 4)
		if wantOwned(t, 4, a); len(a.Events(member.EventRevoked)) > 0 {
			t.Errorf("a revoked %v, want nothing", lastOf(a, member.EventRevoked).Assigned)
		}
	})
}

func TestAHandOverFindsAnotherNextOwnerIfTheFirstDies(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		a := startWarm(c, "a")
		slow := Stateful{Open: slowOpen(openTime / 2)}
		b, survivor := c.Host("b").JoinPartitions(warmConfig(), slow), c.Host("c").JoinPartitions(warmConfig(), slow)
		awaitOwned(t, 2, a, b, survivor)
		time.AfterFunc(5*time.Second, b.host.Kill)
		if err := a.Stop(t.Context()); err != nil {
			t.Errorf("RunPartitions returned %v, want nil", err)
		}
		for _, h := range c.owners.of("a") {
			if errors.Is(h.Cause, member.ErrClosed) {
				t.Errorf("a shut down with %s, want it handed over", h.Partition)
			}
		}
		time.Sleep(5 * time.Second)
		wantStarted(t, c, "c", 6)
	})
}

func TestAWarmUpDoesNotDelayThePartitionsOfADeadOwner(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		a, began := startWarm(c, "a"), time.Now()
		b := c.Host("b").JoinPartitions(warmConfig(), Stateful{Open: slowOpen(openTime)})
		time.Sleep(10 * time.Second)
		a.host.Kill()
		time.Sleep(15 * time.Second)
		wantOwned(t, 4, b)

		time.Sleep(time.Until(began.Add(openTime + 5*time.Second)))
		wantStarted(t, c, "b", 2) // their open functions were not restarted
		time.Sleep(openTime)
		wantStarted(t, c, "b", 4)
		wantQuiet(t, b)
	})
}

func TestANewLeaderNeitherRetargetsNorRestartsAWarmUp(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 4, "u": 1}}, func(t *T, c *Cluster) {
		cfg := warmConfig()
		cfg.Topics = []string{"u"}
		leader := c.Host("leader").Join(cfg, nil)
		time.Sleep(time.Minute)
		a, began := startWarm(c, "a"), time.Now()
		var mu sync.Mutex
		var opened []member.Partition
		b := c.Host("b").JoinPartitions(warmConfig(), Stateful{Open: func(ctx context.Context, p member.Partition) error {
			mu.Lock()
			opened = append(opened, p)
			mu.Unlock()
			return slowOpen(time.Hour)(ctx, p) // so that WarmUp expires
		}})
		time.Sleep(warmUp / 2)
		if !leader.Leading() {
			t.Fatal("the first member does not lead, want it to")
		}
		leader.host.Kill()
		time.Sleep(time.Until(began.Add(warmUp - time.Second)))
		wantOwned(t, 4, a)
		time.Sleep(10 * time.Second)
		wantOwned(t, 2, a, b)
		wantQuiet(t, a)
		mu.Lock()
		defer mu.Unlock()
		if len(opened) != 2 || !a.Leading() && !b.Leading() {
			t.Errorf("b opened %v, and a and b are %s and %s; want 2 partitions and a new leader", opened, a.State(), b.State())
		}
	})
}

func TestAFailingWarmUpMovesNothingUntilItSucceeds(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		a, repaired := startWarm(c, "a"), time.Now().Add(3*warmUp)
		b := c.Host("b").JoinPartitions(warmConfig(), Stateful{Open: func(context.Context, member.Partition) error {
			if time.Now().Before(repaired) {
				return errors.New("unknown snapshot format")
			}
			return nil
		}})
		time.Sleep(time.Until(repaired) - time.Second)
		if wantOwned(t, 4, a); len(a.Events(member.EventRevoked)) > 0 || b.Health().Ready() {
			t.Errorf("a revoked %d times and b is %s, want no revocation and b unready", len(a.Events(member.EventRevoked)), b.Health())
		}
		time.Sleep(20 * time.Second)
		wantStarted(t, c, "b", 2)
		wantQuiet(t, a)
	})
}

func TestCoPartitionedTopicsMoveTogether(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6, "u": 6}}, func(t *T, c *Cluster) {
		cfg := warmConfig()
		cfg.Topics = []string{"t", "u"}
		cfg.Protocols = []member.Protocol{{Assignor: assign.Balanced{CoPartition: [][]string{cfg.Topics}}}}
		script := Stateful{Open: func(ctx context.Context, p member.Partition) error {
			if p.Topic == "t" {
				return nil
			}
			return slowOpen(openTime)(ctx, p)
		}}
		var members []*Member
		for _, start := range []struct {
			host string
			wait time.Duration
		}{{"a", 2 * openTime}, {"b", openTime / 3}, {"c", 4 * openTime}} { // c joins during the warm-up of b
			members = append(members, c.Host(start.host).JoinPartitions(cfg, script))
			time.Sleep(start.wait)
		}
		wantOwned(t, 4, members...)
		for _, m := range members {
			for _, e := range m.Events(member.EventAssigned, member.EventRevoked) {
				if a := e.Assigned; len(a) > 0 && (len(a) != 2 || !slices.Equal(a[0].Partitions, a[1].Partitions)) {
					t.Errorf("%s: %s, want the same partitions of both topics", m.host.Name, describe(e))
				}
			}
		}
		wantQuiet(t, members[0])
	})
}

// A static replacement causes no rebalance. It either repeats the warm-up, or the leader ends the wait.
func TestAStaticNextOwnerRestartsDuringItsWarmUp(t *testing.T) {
	for name, limit := range map[string]time.Duration{"with WarmUp": warmUp, "without WarmUp": 0} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				a, cfg := startWarm(c, "a"), warmConfig(kgo.InstanceID("b"))
				b := c.Host("b").JoinPartitions(cfg, Stateful{Open: slowOpen(openTime)})
				time.Sleep(10 * time.Second)
				shut(t, b)
				cfg.WarmUp = limit
				b = c.Host("b2").JoinPartitions(cfg, Stateful{Open: slowOpen(openTime)})
				time.Sleep(warmUp)
				wantOwned(t, 2, a, b)
				wantQuiet(t, a)
			})
		})
	}
}

// Kafka does not convert a group whose assignments have user data, so the KIP-848 member joins afterwards.
func TestAKIP848MemberJoinsDuringAWarmUp(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		a := startWarm(c, "a")
		b := c.Host("b").JoinPartitions(warmConfig(), Stateful{Open: slowOpen(openTime)})
		time.Sleep(10 * time.Second)
		converter := c.Host("c").JoinPartitions(member.Config{GroupProtocol: member.ConsumerProtocol}, Stateful{})
		time.Sleep(openTime / 2)
		wantOwned(t, 6, a)
		time.Sleep(3 * openTime)
		wantOwned(t, 2, a, b, converter)
		if n, _ := c.conversions(); n != 1 || len(c.owners.unclosed()) != 6 {
			t.Errorf("got %d conversions and the open handlers %+v, want 1 and 6", n, c.owners.unclosed())
		}
		wantQuiet(t, a)
	})
}
