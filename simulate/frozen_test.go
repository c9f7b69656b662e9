package simulate

import (
	"fmt"
	"testing"
	"time"

	"github.com/groupkit/groupkit/member"
)

// How long a real cluster takes to replace a frozen broker.
var failovers = []time.Duration{8 * time.Second, 12 * time.Second}

// A freezing freezes the coordinator and moves its role after failover.
type freezing func(c *Cluster, failover time.Duration)

func fenceCoordinator(c *Cluster, failover time.Duration) { c.Freeze(c.Coordinator(), failover, 0) }

// moveCoordinator leaves the frozen broker in the metadata, as when only its request threads hang.
func moveCoordinator(c *Cluster, failover time.Duration) {
	frozen := c.Coordinator()
	c.Freeze(frozen, time.Hour, 0)
	time.AfterFunc(failover, func() { c.Move(frozen+1, 0) })
}

// eachFreeze runs scenario several times for each kind, because kgo picks brokers at random.
func eachFreeze(t *testing.T, kinds map[string]freezing, scenario func(t *T, c *Cluster, freeze func() (failover time.Duration))) {
	for name, freeze := range kinds {
		for run := range 4 {
			failover := failovers[run%len(failovers)]
			t.Run(fmt.Sprintf("%s after %s", name, failover), func(t *testing.T) {
				simulate(t, Setup{Brokers: 3, Topics: map[string]int32{"t": 1}, Seed: uint64(run)}, func(t *T, c *Cluster) {
					// Failing fetches would make kgo refresh its metadata.
					if err := c.MoveTopicPartition("t", 0, 2); err != nil {
						t.Fatal(err)
					}
					scenario(t, c, func() time.Duration {
						freeze(c, failover)
						return failover
					})
				})
			})
		}
	}
}

var bothFreezes = map[string]freezing{"fenced": fenceCoordinator, "moved": moveCoordinator}

func TestAnElectionHasALeaderWithinASessionOfANewCoordinator(t *testing.T) {
	eachFreeze(t, bothFreezes, func(t *T, c *Cluster, freeze func() time.Duration) {
		const session = 10 * time.Second
		a, b := c.Host("a").Elect("e", member.ElectionConfig{}), c.Host("b").Elect("e", member.ElectionConfig{})
		time.Sleep(time.Minute)
		time.Sleep(freeze() + session)
		if a.Leading() == b.Leading() {
			t.Errorf("one session after the failover a is %s and b is %s, want one leader", a.State(), b.State())
		}
	})
}

func TestAnElectionStartsWhileTheCoordinatorIsFrozen(t *testing.T) {
	eachFreeze(t, map[string]freezing{"fenced": fenceCoordinator}, func(t *T, c *Cluster, freeze func() time.Duration) {
		failover := freeze()
		e := c.Host("a").Elect("e", member.ElectionConfig{})
		time.Sleep(failover + 15*time.Second) // a session, and Kafka's initial rebalance delay
		if !e.Leading() {
			t.Errorf("the only candidate is %s, want it to lead", e.State())
		}
	})
}

var disruptions = []member.EventKind{member.EventFenced, member.EventLost, member.EventResigned, member.EventRevoked}

func TestAMemberKeepsItsPartitionsAndTermThroughAFrozenCoordinator(t *testing.T) {
	for _, protocol := range []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol} {
		t.Run(protocol.String(), func(t *testing.T) {
			eachFreeze(t, bothFreezes, func(t *T, c *Cluster, freeze func() time.Duration) {
				m := c.Host("a").Join(member.Config{GroupProtocol: protocol}, nil)
				time.Sleep(time.Minute)
				freeze()
				time.Sleep(3 * time.Minute)
				if events := m.Events(disruptions...); len(events) > 0 {
					t.Errorf("got the event %q, want none", describe(events[0]))
				}
				if health := m.Health(); health.Owned != 1 || m.Leading() != (protocol == member.ClassicProtocol) {
					t.Errorf("the member is %s and owns %d partitions, want it unchanged", m.State(), health.Owned)
				}
			})
		})
	}
}

// Hooks do not own the client's connections, so they depend on the broker leaving the metadata.
func TestHooksKeepTheirTermThroughAFrozenCoordinator(t *testing.T) {
	eachFreeze(t, map[string]freezing{"fenced": fenceCoordinator}, func(t *T, c *Cluster, freeze func() time.Duration) {
		k := c.Host("a").Hook(member.HooksConfig{})
		awaitLeader(t, k)
		freeze()
		time.Sleep(3 * time.Minute)
		if events := k.Events(disruptions...); len(events) > 0 || !k.Leading() {
			t.Errorf("the client is %s after %d disruptions, want it to lead throughout", k.State(), len(events))
		}
	})
}

// JoinGroup waits for a dead member when the coordinator freezes, and no heartbeat is in flight.
func TestAJoinGroupToAFrozenCoordinatorIsAbandoned(t *testing.T) {
	eachFreeze(t, bothFreezes, func(t *T, c *Cluster, freeze func() time.Duration) {
		const session = 10 * time.Second
		dead := c.Host("dead")
		dead.Elect("e", member.ElectionConfig{})
		time.Sleep(time.Minute)
		dead.Cut(time.Hour)
		e := c.Host("a").Elect("e", member.ElectionConfig{RebalanceTimeout: 5 * time.Minute})
		time.Sleep(time.Second)
		time.Sleep(freeze() + session + session/2) // the new coordinator restarts the dead member's session
		if !e.Leading() {
			t.Errorf("the only live candidate is %s, want it to lead", e.State())
		}
	})
}

// kgo learns of the new coordinator, but never completes a handshake with it, so it writes no request there.
func TestACoordinatorFreezesAsItTakesOver(t *testing.T) {
	const last, failover = 11, 10 * time.Second
	for name, fenceAfter := range map[string]time.Duration{"fenced": failover, "moved": time.Hour} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{Brokers: last + 1, Topics: map[string]int32{"t": 1}}, func(t *T, c *Cluster) {
				if err := c.MoveTopicPartition("t", 0, 1); err != nil {
					t.Fatal(err)
				}
				var members []*Member
				for i := range 6 { // some have a connection to the last broker already
					protocol := []member.GroupProtocol{member.ClassicProtocol, member.ConsumerProtocol}[i%2]
					members = append(members, c.Host(fmt.Sprint("m", i)).Join(member.Config{Group: fmt.Sprint("g", i), GroupProtocol: protocol}, nil))
				}
				time.Sleep(time.Minute)
				c.Move(last, 0)
				c.Freeze(last, fenceAfter, 0)
				time.Sleep(failover)
				c.Move(0, 0)
				time.Sleep(2 * time.Minute)
				for i, m := range members {
					if events := m.Events(disruptions...); len(events) > 0 {
						t.Errorf("m%d got the event %q, want none", i, describe(events[0]))
					}
				}
			})
		})
	}
}
