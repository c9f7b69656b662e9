package simulate

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

func withInstance(instance string, assignor assign.Assignor) member.Config {
	cfg := member.Config{Client: []kgo.Opt{kgo.InstanceID(instance)}}
	cfg.Protocols = []member.Protocol{{Assignor: assignor}}
	return cfg
}

// rejoinDelay returns the time from a member's first assignment to its next JoinGroup, or -1 without one.
func rejoinDelay(m *Member) time.Duration {
	events := m.Events(member.EventAssigned, member.EventJoining)
	for i := 1; i < len(events); i++ {
		if events[i-1].Kind == member.EventAssigned {
			return events[i].Time.Sub(events[i-1].Time)
		}
	}
	return -1
}

// Two static members stop, and the leader is back first. Its rebalance waits for the other.
func TestStaticLeaderConsumesWhileItsRebalanceWaits(t *testing.T) {
	for name, test := range map[string]struct {
		assignor assign.Assignor
		start    time.Duration // of a PartitionHandler; 0 for Run
	}{
		"standard protocol": {assignor: assign.CooperativeSticky()},
		"custom protocol":   {assignor: assign.Balanced{}},
		"slow Start":        {assignor: assign.CooperativeSticky(), start: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				var l ledger
				join := func(instance string) *Member {
					defer time.Sleep(30 * time.Second)
					host := c.Host(instance)
					host.SetLatency(40*time.Millisecond, 0)
					cfg := withInstance(instance, test.assignor)
					cfg.Client = append(cfg.Client, kgo.HeartbeatInterval(100*time.Millisecond)) // must not shorten the delay
					handler := l.handler(10 * time.Millisecond)
					if test.start == 0 {
						return host.Join(cfg, handler)
					}
					return host.JoinPartitions(cfg, Stateful{Handle: handler, Start: startIn(test.start)})
				}
				c.Produce("t", time.Second)
				leader := join("a")
				follower := join("b")
				shut(t, leader)
				shut(t, follower)

				leader = join("a")
				awaitOwned(t, 2, leader)
				for _, p := range leader.Partitions() {
					if end := c.PartitionInfo("t", p.Partition).HighWatermark; p.Position < end-2 {
						t.Errorf("partition %d is at offset %d while b is away, want about %d", p.Partition, p.Position, end)
					}
				}
				if terms := leader.Events(member.EventLeading); len(terms) > 0 {
					t.Errorf("got %d terms before the rebalance has completed, want 0", len(terms))
				}

				join("b")
				if !leader.Leading() {
					t.Errorf("a is %s after b has returned, want it to lead", leader.State())
				}
				if _, redelivered := l.awaitHandled(t, c); redelivered > 0 {
					t.Errorf("%d records were redelivered, want 0", redelivered)
				}
			})
		})
	}
}

// startIn returns a Stateful.Start that takes the given time.
func startIn(takes time.Duration) func(context.Context, member.Partition) (int64, error) {
	return func(ctx context.Context, _ member.Partition) (int64, error) {
		return member.Committed, Work(takes)(ctx, nil)
	}
}

func TestStaticLeaderDelaysItsRebalanceOnlyToStartPartitions(t *testing.T) {
	for name, test := range map[string]struct {
		assignor assign.Assignor
		topics   []string // after the restart
		want     time.Duration
	}{
		"cooperative":  {assign.CooperativeSticky(), []string{"t"}, time.Second},
		"other topics": {assign.CooperativeSticky(), []string{"t", "u"}, 0},
		"eager":        {assign.Range(), []string{"t"}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 4, "u": 4}}, func(t *T, c *Cluster) {
				cfg := withInstance("a", test.assignor)
				leader := c.Host("a").Join(cfg, nil)
				time.Sleep(10 * time.Second)
				if got := rejoinDelay(leader); got > 0 {
					t.Errorf("the leader of a new group rejoined after %s, want no delay", got)
				}
				c.Host("b").Join(withInstance("b", test.assignor), nil)
				time.Sleep(10 * time.Second)
				shut(t, leader)

				cfg.Topics = test.topics
				leader = c.Host("a").JoinPartitions(cfg, Stateful{Start: startIn(time.Hour)})
				time.Sleep(10 * time.Second)
				if got := rejoinDelay(leader); got != test.want || !leader.Leading() {
					t.Errorf("the leader rejoined after %s and is %s, want %s and leading", got, leader.State(), test.want)
				}
			})
		})
	}
}
