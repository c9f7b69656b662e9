package simulate

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// The successor of a leader has cached the old partition count.
func TestANewLeaderAssignsRecentlyAddedPartitions(t *testing.T) {
	for name, eager := range map[string]bool{"cooperative": false, "eager": true} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": 4}}, func(t *T, c *Cluster) {
				cfg := member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}, Eager: eager}}}
				first := c.Host("a").Hook(cfg)
				awaitLeader(t, first)
				cfg.Traits.Draining = true // it gets no partition for now, which would refresh its cache
				successor := c.Host("b").Hook(cfg)
				time.Sleep(20 * time.Second)
				c.SetPartitions("t", 6)
				first.Client.ForceMetadataRefresh()
				time.Sleep(20 * time.Second)
				wantAssigned(t, map[string]int{"t": 6}, first)

				first.Close()
				first.Client.Close()
				awaitLeader(t, successor)
				if e := successor.Events(member.EventPlanned)[0]; e.Plan.Assignment.Count(e.Member) != 6 {
					t.Errorf("got the first assignment %v, want all 6 partitions", e.Plan.Assignment)
				}
				wantAtMostOneMoreRebalance(t, successor)
			})
		})
	}
}

func TestALeaderAssignsAddedPartitionsOfATopicThatItDoesNotConsume(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 4, "u": 4}}, func(t *T, c *Cluster) {
		leader := c.Host("a").Hook(member.HooksConfig{})
		awaitLeader(t, leader)
		follower := c.Host("b").Hook(member.HooksConfig{}, kgo.ConsumeTopics("u"))
		time.Sleep(20 * time.Second)
		c.SetPartitions("u", 6)
		leader.Replan("test")
		time.Sleep(20 * time.Second)
		wantAssigned(t, map[string]int{"u": 6}, follower)
		wantAtMostOneMoreRebalance(t, leader)
	})
}

// wantAtMostOneMoreRebalance allows for the rebalance that kgo triggers when its own cache catches up.
func wantAtMostOneMoreRebalance(t *T, leader *Hooked) {
	t.Helper()
	before := generationOf(leader)
	time.Sleep(30 * time.Minute)
	if got := generationOf(leader) - before; got > 1 {
		t.Errorf("got %d rebalances in the next 30 minutes, want at most 1", got)
	}
}
