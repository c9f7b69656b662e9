package scenarios

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

func TestReplanOfAFollowerTriggersARebalanceWithAnUnknownCause(t *testing.T) {
	for name, eager := range map[string]bool{"cooperative": false, "eager": true} {
		t.Run(name, func(t *testing.T) {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 4)
				cfg := member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}, Eager: eager}}, ReplanInterval: time.Millisecond}
				leader := startMember(t, cluster, cfg, kgo.HeartbeatInterval(20*time.Millisecond))
				eventually(t, "the first leads", leader.hooks.Leading)
				follower := startMember(t, cluster, cfg, kgo.HeartbeatInterval(20*time.Millisecond))
				half := func(m *testMember) bool {
					owned, _ := m.assigned()
					return len(owned) == 1 && len(owned[0].Partitions) == 2
				}
				eventually(t, "each member owns half", func() bool { return half(leader) && half(follower) })
				follower.hooks.Replan("not sent to the leader")
				eventually(t, "a rebalance has an unknown cause", func() bool {
					plans := leader.all(member.EventPlanned)
					return plans[len(plans)-1].Reason == string(member.CauseUnknown)
				})
			})
		})
	}
}

func TestReplanIsRateLimitedAndReportsItsReason(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		const interval = 500 * time.Millisecond
		m := startMember(t, cluster, member.HooksConfig{ReplanInterval: interval}, kgo.HeartbeatInterval(20*time.Millisecond))
		eventually(t, "the member leads", m.hooks.Leading)
		forced := func() (events []member.Event) {
			for _, e := range m.all(member.EventPlanned) {
				if strings.HasPrefix(e.Reason, "forced: ") {
					events = append(events, e)
				}
			}
			return events
		}
		m.hooks.Replan("at once")
		eventually(t, "the first rebalance completes", func() bool { return len(forced()) == 1 })
		for range 100 {
			m.hooks.Replan("later")
			m.hooks.Replan("together")
		}
		eventually(t, "the second rebalance completes", func() bool { return len(forced()) == 2 })
		m.hooks.Replan("last")
		eventually(t, "the third rebalance completes", func() bool { return len(forced()) == 3 })
		events := forced()
		for i, want := range []string{"forced: at once", "forced: later; forced: together", "forced: last"} {
			if events[i].Reason != want {
				t.Errorf("rebalance %d has the reason %q, want %q", i, events[i].Reason, want)
			}
			// Each rebalance follows its call by a few heartbeats.
			if i > 0 && events[i].Time.Sub(events[i-1].Time) < interval/2 {
				t.Errorf("rebalance %d came %s after the previous one, want at least half of ReplanInterval", i, events[i].Time.Sub(events[i-1].Time))
			}
		}
		joining := m.all(member.EventJoining)
		if !slices.ContainsFunc(joining, func(e member.Event) bool { return e.Reason == "later; together" }) {
			t.Errorf("got %v, want a Joining event with both reasons", joining)
		}
	})
}

// SetAnnounce triggers a rebalance only on the leader. On a follower it would be useless.
func TestSetAnnounceRebalancesOnlyOnTheLeader(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		leader := startRun(t, cluster, nil, ignore)
		eventually(t, "the first leads", leader.Leading)
		beats := make(chan struct{}, 1000)
		follower := startRun(t, cluster, nil, ignore, kgo.WithHooks(heartbeats(beats)))
		eventually(t, "each member owns half", func() bool { return leader.Health().Owned == 2 && follower.Health().Owned == 2 })
		joins := func() int { return len(follower.all(member.EventJoining)) }
		// quiet waits for several heartbeats, of which the first may be in flight. A forced rebalance would
		// start before the second.
		quiet := func() {
			for len(beats) > 0 {
				<-beats
			}
			for range 5 {
				<-beats
			}
		}
		quiet()
		before := joins()
		follower.SetAnnounce(true)
		quiet()
		if n := joins() - before; n != 0 {
			t.Errorf("the follower triggered %d rebalances, want none", n)
		}
		announced := func() string {
			assigned := follower.all(member.EventAssigned)
			return assigned[len(assigned)-1].LeaderID
		}
		id, _ := leader.Client().GroupMetadata()
		leader.SetAnnounce(true)
		eventually(t, "the leader announces itself", func() bool { return announced() == id })
		leader.SetAnnounce(true)
		leader.SetAnnounce(false)
		eventually(t, "the announcement is withdrawn", func() bool { return announced() == "" })
	})
}

func TestSetAnnounceOfHooksReachesFollowers(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		cfg := member.HooksConfig{Protocols: offering(assign.CooperativeSticky())}
		leader := startMember(t, cluster, cfg)
		eventually(t, "the first leads", leader.hooks.Leading)
		follower := startMember(t, cluster, cfg)
		settledOwners(t, 4, leader, follower)
		announced := func() string { return capture.Last(follower.all(member.EventAssigned)).LeaderID }
		if got := announced(); got != "" {
			t.Fatalf("got the leader %q without Announce, want none", got)
		}

		id, _ := leader.client.GroupMetadata()
		leader.hooks.SetAnnounce(true)
		eventually(t, "the leader announces itself", func() bool { return announced() == id })
		leader.hooks.SetAnnounce(false)
		eventually(t, "the announcement is withdrawn", func() bool { return announced() == "" })
	})
}

// heartbeats is a hook that signals each heartbeat response.
type heartbeats chan struct{}

func (h heartbeats) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	if key != int16(kmsg.Heartbeat) || e2e.Err() != nil {
		return
	}
	select {
	case h <- struct{}{}:
	default: // nobody waits for it
	}
}
