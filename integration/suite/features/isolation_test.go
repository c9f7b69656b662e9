package features

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// fixedMetadata is a balancer that joins with the given metadata.
type fixedMetadata struct {
	kgo.GroupBalancer
	protocol string
	metadata []byte
}

func (s fixedMetadata) ProtocolName() string { return s.protocol }

func (s fixedMetadata) JoinGroupMetadata([]string, map[string][]int32, int32) []byte {
	return s.metadata
}

// The metadata is just under the size that brokers can store for a group.
func TestMemberWithLargeMetadataGetsPartitions(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions = 4
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	leader := startHooked(t, c, group, []string{topic}, member.HooksConfig{})
	leader.awaitLeading(t)
	long := kmsg.NewConsumerMemberMetadata()
	long.Version, long.Topics, long.UserData = 1, []string{topic}, make([]byte, 900<<10)
	harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(fixedMetadata{kgo.CooperativeStickyBalancer(), "balanced", long.AppendTo(nil)}))
	owned := harness.WaitStable(t, c, group, topic, 2, partitions)
	if n := owned.Count(leader.id()); n != partitions/2 || !leader.hooks.Leading() {
		t.Errorf("the leader owns %d of %d partitions with leading=%t, want half and true", n, partitions, leader.hooks.Leading())
	}
}

// switchableBalancer is a kgo balancer that can switch to unreadable metadata.
type switchableBalancer struct {
	kgo.GroupBalancer
	metadata atomic.Pointer[[]byte]
}

func (*switchableBalancer) ProtocolName() string { return assign.Balanced{}.Name() }

func (s *switchableBalancer) JoinGroupMetadata(topics []string, owned map[string][]int32, generation int32) []byte {
	if turned := s.metadata.Load(); turned != nil {
		return *turned
	}
	return s.GroupBalancer.JoinGroupMetadata(topics, owned, generation)
}

// turnsUnreadable makes a member that owns partitions rejoin with the given metadata. The rebalance
// completes, and the other members keep their partitions. The partitions that the member may still
// own are withheld, and the leader triggers a second rebalance to assign them.
func turnsUnreadable(t *testing.T, c *cluster.Cluster, metadata []byte) {
	const partitions = 6
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	leader := startHooked(t, c, group, []string{topic}, member.HooksConfig{})
	leader.awaitLeading(t)
	other := startHooked(t, c, group, []string{topic}, member.HooksConfig{})
	awaitShare(t, topic, partitions, leader, other)
	balancer := &switchableBalancer{GroupBalancer: kgo.CooperativeStickyBalancer()}
	client := harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(balancer), kgo.HeartbeatInterval(200*time.Millisecond))
	harness.WaitStable(t, c, group, topic, 3, partitions)
	var name string
	var before int32
	harness.Eventually(t, "the member is in the latest generation", func() (bool, string) {
		name, before = client.GroupMetadata()
		planned := leader.Last(member.EventPlanned).Generation
		return name != "" && before == planned, fmt.Sprint(name, before, planned)
	})

	balancer.metadata.Store(&metadata)
	client.ForceRebalance()
	owned := harness.WaitStable(t, c, group, topic, 3, partitions)
	harness.Eventually(t, "the leader reassigned the member's partitions", func() (bool, string) {
		return len(leader.partitions(topic))+len(other.partitions(topic)) == partitions, fmt.Sprint(leader.partitions(topic), other.partitions(topic), owned)
	})
	var planned []member.Event
	for _, e := range leader.All(member.EventPlanned) {
		if e.Generation > before {
			planned = append(planned, e)
		}
	}
	if len(planned) != 2 || planned[0].Generation != before+1 || planned[1].Generation != before+2 {
		t.Fatalf("got %d rebalances, want two right after generation %d: %+v", len(planned), before, planned)
	}
	first, second := planned[0].Plan, planned[1].Plan
	if len(first.Withheld) != 2 || len(second.Withheld) != 0 || first.Assignment.Count(name) != 0 || first.Assignment.Count(leader.id()) != 2 || first.Assignment.Count(other.id()) != 2 {
		t.Errorf("got the plans %+v and %+v, want 2 partitions withheld in only the first", first, second)
	}
	isolated := leader.All(member.EventIsolated)
	if len(isolated) != 2 || isolated[0].Subject != name || isolated[0].Generation != before+1 || isolated[0].Err == nil {
		t.Errorf("got %+v, want an isolation event for the member in both rebalances", isolated)
	}
	for _, k := range []*hooked{leader, other} {
		if lost := append(k.All(member.EventLost), k.All(member.EventFallback)...); len(lost) > 0 {
			t.Errorf("got %+v, want no lost or fallback event", lost)
		}
	}
}

// Brokers accept this much metadata only with a higher max.message.bytes.
func TestMemberWithOversizedMetadataIsIsolated(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.WithNodes(1))
	limit := fmt.Sprint(16 << 20)
	set, err := kadm.NewClient(harness.NewClient(t, c)).AlterTopicConfigs(t.Context(),
		[]kadm.AlterConfig{{Op: kadm.SetConfig, Name: "max.message.bytes", Value: &limit}}, "__consumer_offsets")
	if err != nil || set[0].Err != nil {
		t.Fatal(err, set)
	}
	long := kmsg.NewConsumerMemberMetadata()
	long.Version, long.UserData = 1, make([]byte, 4<<20)
	turnsUnreadable(t, c, long.AppendTo(nil))
}

// Metadata above max.message.bytes of __consumer_offsets stops a group, whatever its leader does.
// The leader reports the cause, and the group recovers when the member leaves.
func TestOversizedGroupReportsTheLargestMember(t *testing.T) {
	t.Parallel()
	const partitions = 4
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	leader := startHooked(t, c, group, []string{topic}, member.HooksConfig{})
	leader.awaitLeading(t)
	long := kmsg.NewConsumerMemberMetadata()
	long.Version, long.Topics, long.UserData = 1, []string{topic}, make([]byte, 1200<<10)
	client := harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(fixedMetadata{kgo.CooperativeStickyBalancer(), "balanced", long.AppendTo(nil)}))
	harness.Eventually(t, "the leader reports why the assignment was rejected", func() (bool, string) {
		name, _ := client.GroupMetadata()
		err := leader.Last(member.EventLost).Err
		return name != "" && errors.Is(err, kerr.UnknownServerError) && strings.Contains(err.Error(), "the metadata of member "+name) &&
			strings.Contains(err.Error(), "max.message.bytes"), fmt.Sprint(err)
	})
	client.Close()
	awaitShare(t, topic, partitions, leader)
	harness.Eventually(t, "the member leads again", func() (bool, string) { return leader.hooks.Leading(), string(leader.hooks.State()) })
}
