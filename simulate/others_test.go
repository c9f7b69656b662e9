package simulate

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// Members of other clients get partitions whatever their user data contains, under every protocol name.
func TestTheUserDataOfOtherClientsIsIgnored(t *testing.T) {
	connect := append(append([]byte{0, 2, 0, 18}, "http://worker:8083"...), 0, 0, 0, 0, 0, 0, 0, 7) // version, url, offset
	sticky := kmsg.NewStickyMemberMetadata()
	sticky.Generation = 5
	sticky.CurrentAssignment = []kmsg.StickyMemberMetadataCurrentAssignment{{Topic: "elsewhere", Partitions: []int32{0, 7, -1}}}
	all := [][]byte{
		connect,
		sticky.AppendTo(nil),
		sticky.AppendTo(nil)[:9],
		{0xff, 0xff, 0xff, 0xff, 'g', 'k', 1, '{'},
		{0xff, 0xff, 0xff, 0xff, 'g', 'k', 99, 0},
		bytes.Repeat([]byte{0x7f}, 20<<10),
	}
	for _, protocol := range []string{"balanced", "range", "sticky", "cooperative-sticky"} {
		t.Run(protocol, func(t *testing.T) {
			simulate(t, Setup{Topics: map[string]int32{"t": int32(2 * (1 + len(all)))}}, func(t *T, c *Cluster) {
				leader := c.Host("leader").Hook(member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}, Name: protocol}}})
				awaitLeader(t, leader)
				for i, data := range all {
					subscription := kmsg.NewConsumerMemberMetadata()
					subscription.Version, subscription.Topics, subscription.UserData = 1, []string{"t"}, data
					balancer := kgo.StickyBalancer()
					if protocol == "balanced" || protocol == "cooperative-sticky" {
						balancer = kgo.CooperativeStickyBalancer()
					}
					said := &speaker{GroupBalancer: balancer, name: protocol}
					said.metadata.Store(new(subscription.AppendTo(nil)))
					client := c.Host(fmt.Sprint("other ", i)).Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.Balancers(said))
					defer client.Close()
				}
				time.Sleep(time.Minute)
				plan := lastOf(leader, member.EventPlanned).Plan.Assignment
				for id := range plan {
					if n := plan.Count(id); n != 2 {
						t.Errorf("%s has %d partitions, want 2", id, n)
					}
				}
				if harm := leader.Events(member.EventIsolated, member.EventFallback); len(plan) != 1+len(all) || len(harm) > 0 {
					t.Errorf("the assignment has %d members and the leader reports %v, want all members and no such events", len(plan), harm)
				}
			})
		})
	}
}

// groupkit members and plain kgo members can lead each other under a standard protocol name.
func TestMembersOfKgoLeadAndAreLed(t *testing.T) {
	for _, weLead := range []bool{true, false} {
		t.Run(fmt.Sprintf("led by us %t", weLead), func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				startOther := func() *kgo.Client {
					return c.Host("other").Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.Balancers(kgo.CooperativeStickyBalancer()))
				}
				var other *kgo.Client
				if !weLead {
					other = startOther()
					time.Sleep(time.Minute)
				}
				ours := c.Host("ours").Hook(member.HooksConfig{}) // uses cooperative-sticky
				time.Sleep(time.Minute)
				if weLead {
					other = startOther()
					time.Sleep(time.Minute)
				}
				defer other.Close()
				if len(owned(ours)) != 2 || ours.Leading() != weLead {
					t.Errorf("the groupkit member has %v and leading %t, want 2 partitions and the first member to lead", owned(ours), ours.Leading())
				}
				if got := describedAs(t, c); got != "cooperative-sticky" {
					t.Errorf("got the protocol %q, want cooperative-sticky", got)
				}
			})
		})
	}
}
