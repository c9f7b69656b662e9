package simulate

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

var onlyFirstPartition = member.Protocol{Assignor: assign.Require("first", func(c assign.Candidate) bool { return c.Partition == 0 })}

// intrude lets a KIP-848 consumer take the empty group. The members that follow keep their announcements.
func intrude(t *T, c *Cluster, opts ...kgo.Opt) *Member {
	c.staysClassic = true
	intruder := c.Host("intruder").Join(member.Config{GroupProtocol: member.ConsumerProtocol, Client: opts}, nil)
	awaitOwned(t, 4, intruder)
	return intruder
}

func joinWith(c *Cluster, host string, protocols ...member.Protocol) *Member {
	return c.Host(host).Join(member.Config{HooksConfig: member.HooksConfig{Protocols: protocols}}, nil)
}

func wantRefusal(t *T, m *Member) {
	t.Helper()
	time.Sleep(2 * time.Minute)
	if h := m.Health(); h.Owned != 0 || !h.Ready() || !errors.Is(h.Err, member.ErrLeaderless) {
		t.Errorf("got the health %v, want a ready member that refuses the broker's assignment", h)
	}
}

func TestRequireRefusesTheBrokersAssignment(t *testing.T) {
	for _, policy := range []string{"bidirectional", "upgrade"} {
		t.Run(policy, func(t *testing.T) {
			simulate(t, Setup{Config: map[string]string{"group.consumer.migration.policy": policy}}, func(t *T, c *Cluster) {
				intruder := intrude(t, c)
				m := joinWith(c, "a", onlyFirstPartition)
				wantRefusal(t, m)
				if joins := len(m.Events(member.EventJoining)); joins > 3 {
					t.Errorf("got %d joins, want at most 3", joins)
				}
				shut(t, intruder)
				if policy == "upgrade" { // the group stays converted until it is empty
					wantRefusal(t, m)
					shut(t, m)
					m = joinWith(c, "b", onlyFirstPartition)
				}
				awaitOwned(t, 1, m)
				if err := m.Health().Err; errors.Is(err, member.ErrLeaderless) {
					t.Errorf("got %v in a classic group, want the refusal gone", err)
				}
			})
		})
	}
}

func TestRequireAcceptsTheBrokersAssignmentIfTheUserDoes(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		intrude(t, c)
		withFallback := joinWith(c, "a", onlyFirstPartition, member.Protocol{Assignor: assign.CooperativeSticky()})
		awaitOwned(t, 2, withFallback)
		shut(t, withFallback)

		m := joinWith(c, "b", onlyFirstPartition)
		wantRefusal(t, m)
		m.SetAnnounce(false)
		awaitOwned(t, 2, m)
		m.SetAnnounce(true)
		wantRefusal(t, m)
	})
}

// Hooks cannot read JoinGroup responses. A static member that replaces the last KIP-848 member converts the group back,
// and gets that member's partitions without a rebalance.
func TestRequireRefusesTheBrokersAssignmentWithoutALeaderlessJoin(t *testing.T) {
	for _, isStatic := range []bool{false, true} {
		t.Run(fmt.Sprint("static ", isStatic), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				var opts []kgo.Opt
				if isStatic {
					opts = append(opts, kgo.InstanceID("i"))
				}
				intruder := intrude(t, c, opts...)
				if isStatic {
					shut(t, intruder)
				}
				k := c.Host("a").Hook(member.HooksConfig{Protocols: []member.Protocol{onlyFirstPartition}}, opts...)
				time.Sleep(time.Minute)
				shut(t, intruder)
				await(t, "the rule assigns", func() (bool, string) { return slices.Equal(owned(k), []int32{0}), fmt.Sprint(owned(k)) })
				for _, e := range k.Events(member.EventAssigned) {
					if len(e.Assigned) > 0 && !e.Leader {
						t.Errorf("got %v from the broker, want nothing", e.Assigned)
					}
				}
			})
		})
	}
}
