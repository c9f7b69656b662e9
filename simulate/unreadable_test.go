package simulate

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// speaker is a kgo balancer under another name, whose subscription metadata can be overridden.
type speaker struct {
	kgo.GroupBalancer
	name     string
	metadata atomic.Pointer[[]byte]
}

func (s *speaker) ProtocolName() string { return s.name }

func (s *speaker) JoinGroupMetadata(topics []string, owned map[string][]int32, generation int32) []byte {
	if metadata := s.metadata.Load(); metadata != nil {
		return *metadata
	}
	return s.GroupBalancer.JoinGroupMetadata(topics, owned, generation)
}

// startSpeaker starts a plain kgo member that sends this metadata, or kgo's if it is nil.
func startSpeaker(c *Cluster, metadata []byte) (*kgo.Client, *speaker) {
	s := &speaker{GroupBalancer: kgo.CooperativeStickyBalancer(), name: assign.Balanced{}.Name()}
	if metadata != nil {
		s.metadata.Store(&metadata)
	}
	return c.Host("speaker").Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.Balancers(s)), s
}

// balanced configures members that can share a group with a speaker.
var balanced = member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}}

// Under a plain kgo leader, one member with undecodable metadata leaves the whole group without partitions. The
// coordinator also decodes metadata: up to Kafka 4.3, it completes no rebalance if a member's topics or user data
// are shorter than their length prefix.
func TestAnUndecodableMemberDoesNotBlockTheGroup(t *testing.T) {
	for name, metadata := range map[string][]byte{
		"three bytes":                    {1, 2, 3},
		"a million topics":               {0, 1, 0, 0x0f, 0x42, 0x40, 0, 0, 0, 0, 0, 0, 0, 0},
		"a name of -1 bytes":             {0, 1, 0, 0, 0, 1, 0xff, 0xff, 0, 0, 0, 0, 0, 0, 0, 0},
		"user data longer than the rest": {0, 1, 0, 0, 0, 0, 0, 0, 0, 9, 1},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				leader := c.Host("leader").Hook(balanced)
				awaitLeader(t, leader)
				other := c.Host("other").Hook(balanced)
				awaitShare(t, c, leader, other)
				client, _ := startSpeaker(c, metadata)
				defer client.Close()
				time.Sleep(time.Minute)
				if isolated := leader.Events(member.EventIsolated); len(isolated) == 0 || isolated[0].Err == nil || isolated[0].Subject != firstOf(client) {
					t.Errorf("got the events %v, want one that names the undecodable member", isolated)
				}
				if len(owned(leader)) != 2 || len(owned(other)) != 2 {
					t.Errorf("the other members have %v and %v, want 2 partitions each", owned(leader), owned(other))
				}
				// The group continues without it: the partitions of a departed member are reassigned.
				other.Close()
				other.Client.Close()
				awaitShare(t, c, leader)
			})
		})
	}
}

func firstOf(client *kgo.Client) string {
	id, _ := client.GroupMetadata()
	return id
}

// A member claims partitions that do not exist, are out of range, or belong to another. The
// claims are dropped, and it gets its share.
func TestInvalidOwnershipClaimsAreDropped(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		leader := c.Host("leader").Hook(balanced)
		awaitLeader(t, leader)
		awaitShare(t, c, leader)
		claims := kmsg.NewConsumerMemberMetadata()
		claims.Version, claims.Topics, claims.Generation = 3, []string{"t"}, 0
		for name, numbers := range map[string][]int32{"t": {0, 0, 1, 2, 3, 4, 1 << 30, -1}, "gone": {0, 1}, "": {0}} {
			o := kmsg.NewConsumerMemberMetadataOwnedPartition()
			o.Topic, o.Partitions = name, numbers
			claims.OwnedPartitions = append(claims.OwnedPartitions, o)
		}
		client, _ := startSpeaker(c, claims.AppendTo(nil)) // claims the same partitions in every rebalance
		defer client.Close()
		time.Sleep(time.Minute)
		plan := lastOf(leader, member.EventPlanned).Plan.Assignment
		if plan.Count(idOf(leader)) != 2 || plan.Count(firstOf(client)) != 2 {
			t.Errorf("got the assignment %v, want 2 partitions each", plan)
		}
		if isolated := leader.Events(member.EventIsolated); len(isolated) > 0 {
			t.Errorf("got the isolation events %v, want none for a decodable member", isolated)
		}
	})
}

// The metadata of a member with partitions becomes undecodable. In that rebalance the other members keep their
// partitions, and the member's partitions are withheld. The leader triggers a second rebalance to assign them.
func TestAnUndecodableMemberKeepsItsPartitionsForOneRebalance(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		leader := c.Host("leader").Hook(balanced)
		awaitLeader(t, leader)
		other := c.Host("other").Hook(balanced)
		awaitShare(t, c, leader, other)
		client, speaker := startSpeaker(c, nil)
		defer client.Close()
		time.Sleep(time.Minute)
		id, before := client.GroupMetadata()
		if plan := lastOf(leader, member.EventPlanned); plan.Generation != before || plan.Plan.Assignment.Count(id) != 2 {
			t.Fatalf("%s is in generation %d and the last assignment is %+v, want the same generation and 2 partitions", id, before, plan)
		}

		speaker.metadata.Store(&[]byte{1, 2, 3})
		client.ForceRebalance()
		time.Sleep(time.Minute)
		if len(owned(leader))+len(owned(other)) != 6 {
			t.Errorf("the other members have %v and %v, want all 6 partitions", owned(leader), owned(other))
		}
		planned := slices.DeleteFunc(leader.Events(member.EventPlanned), func(e member.Event) bool { return e.Generation <= before })
		if len(planned) != 2 || planned[0].Generation != before+1 || planned[1].Generation != before+2 {
			t.Fatalf("got %d rebalances, want two right after generation %d: %+v", len(planned), before, planned)
		}
		first, second := planned[0].Plan, planned[1].Plan
		if len(first.Withheld) != 2 || first.Assignment.Count(id) != 0 || first.Assignment.Count(idOf(leader)) != 2 || first.Assignment.Count(idOf(other)) != 2 {
			t.Errorf("got the first assignment %+v, want it to withhold the member's partitions", first)
		}
		if len(second.Withheld) != 0 {
			t.Errorf("got the second assignment %+v, want nothing withheld", second)
		}
		if isolated := leader.Events(member.EventIsolated); len(isolated) != 2 || isolated[0].Subject != id || isolated[0].Generation != before+1 || isolated[0].Err == nil {
			t.Errorf("got the isolation events %+v, want the member to be isolated in the first rebalance", isolated)
		}
		for _, k := range []*Hooked{leader, other} {
			if lost := k.Events(member.EventLost, member.EventFallback); len(lost) > 0 {
				t.Errorf("got the events %+v, want no loss or fallback", lost)
			}
		}
	})
}
