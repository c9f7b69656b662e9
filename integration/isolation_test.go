package integration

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

// says is a balancer whose member says of itself what it is told to.
type says struct {
	kgo.GroupBalancer
	protocol string
	metadata []byte
}

func (s says) ProtocolName() string { return s.protocol }

func (s says) JoinGroupMetadata([]string, map[string][]int32, int32) []byte { return s.metadata }

// TestAMemberThatSaysALotIsServed: nearly as much as brokers keep of a group in one record.
func TestAMemberThatSaysALotIsServed(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const partitions = 4
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	leader := startHooked(t, c, group, []string{topic}, member.HooksConfig{})
	leader.leads(t)
	long := kmsg.NewConsumerMemberMetadata()
	long.Version, long.Topics, long.UserData = 1, []string{topic}, make([]byte, 900<<10)
	harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(says{kgo.CooperativeStickyBalancer(), "balanced", long.AppendTo(nil)}))
	owned := harness.WaitStable(t, c, group, topic, 2, partitions)
	if n := owned.Count(leader.id()); n != partitions/2 || !leader.hooks.Leading() {
		t.Errorf("the leader has %d of %d partitions, leading %t", n, partitions, leader.hooks.Leading())
	}
}

// sudden is a balancer of kgo's whose member turns to metadata that is not to be read.
type sudden struct {
	kgo.GroupBalancer
	turned atomic.Pointer[[]byte]
}

func (*sudden) ProtocolName() string { return assign.Balanced{}.Name() }

func (s *sudden) JoinGroupMetadata(topics []string, owned map[string][]int32, generation int32) []byte {
	if turned := s.turned.Load(); turned != nil {
		return *turned
	}
	return s.GroupBalancer.JoinGroupMetadata(topics, owned, generation)
}

// turnsUnreadable has a member with partitions turn to such metadata. The group goes on in
// the same round, in which the others keep what they have; what the member may still hold
// is withheld in this one round, and the leader calls the next, which gives it out.
func turnsUnreadable(t *testing.T, c *cluster.Cluster, metadata []byte) {
	const partitions = 6
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	leader := startHooked(t, c, group, []string{topic}, member.HooksConfig{})
	leader.leads(t)
	other := startHooked(t, c, group, []string{topic}, member.HooksConfig{})
	share(t, topic, partitions, leader, other)
	balancer := &sudden{GroupBalancer: kgo.CooperativeStickyBalancer()}
	client := harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(balancer), kgo.HeartbeatInterval(200*time.Millisecond))
	harness.WaitStable(t, c, group, topic, 3, partitions)
	var name string
	var before int32
	harness.Eventually(t, "the member is in the generation that was planned last", func() (bool, string) {
		name, before = client.GroupMetadata()
		planned := leader.last(member.EventPlanned).Generation
		return name != "" && before == planned, fmt.Sprint(name, before, planned)
	})

	balancer.turned.Store(&metadata)
	client.ForceRebalance()
	owned := harness.WaitStable(t, c, group, topic, 3, partitions)
	harness.Eventually(t, "the leader gave its partitions out", func() (bool, string) {
		return len(leader.has(topic))+len(other.has(topic)) == partitions, fmt.Sprint(leader.has(topic), other.has(topic), owned)
	})
	var planned []member.Event
	for _, e := range leader.all(member.EventPlanned) {
		if e.Generation > before {
			planned = append(planned, e)
		}
	}
	if len(planned) != 2 || planned[0].Generation != before+1 || planned[1].Generation != before+2 {
		t.Fatalf("it took %d rounds, want two right after generation %d: %+v", len(planned), before, planned)
	}
	first, second := planned[0].Plan, planned[1].Plan
	if len(first.Withheld) != 2 || len(second.Withheld) != 0 || first.Assignment.Count(name) != 0 || first.Assignment.Count(leader.id()) != 2 || first.Assignment.Count(other.id()) != 2 {
		t.Errorf("the plans were %+v and %+v", first, second)
	}
	isolated := leader.all(member.EventIsolated)
	if len(isolated) != 2 || isolated[0].Subject != name || isolated[0].Generation != before+1 || isolated[0].Err == nil {
		t.Errorf("the events of the isolation are %+v", isolated)
	}
	for _, k := range []*hooked{leader, other} {
		if lost := append(k.all(member.EventLost), k.all(member.EventFallback)...); len(lost) > 0 {
			t.Errorf("the group did not go on: %+v", lost)
		}
	}
}

// TestAMemberThatSaysTooMuchIsIsolated: brokers refuse that much unless they are told to
// take it.
func TestAMemberThatSaysTooMuchIsIsolated(t *testing.T) {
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

// TestAGroupThatBrokersRefuseToKeepSaysWhoSendsMost: more than max.message.bytes of
// __consumer_offsets stops a group whatever its leader does. It tells why, and the group
// goes on once the member is gone.
func TestAGroupThatBrokersRefuseToKeepSaysWhoSendsMost(t *testing.T) {
	t.Parallel()
	const partitions = 4
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	leader := startHooked(t, c, group, []string{topic}, member.HooksConfig{})
	leader.leads(t)
	long := kmsg.NewConsumerMemberMetadata()
	long.Version, long.Topics, long.UserData = 1, []string{topic}, make([]byte, 1200<<10)
	client := harness.NewClient(t, c, kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.Balancers(says{kgo.CooperativeStickyBalancer(), "balanced", long.AppendTo(nil)}))
	harness.Eventually(t, "the leader tells why the plan is refused", func() (bool, string) {
		name, _ := client.GroupMetadata()
		err := leader.last(member.EventLost).Err
		return name != "" && errors.Is(err, kerr.UnknownServerError) && strings.Contains(err.Error(), "the metadata of member "+name) &&
			strings.Contains(err.Error(), "max.message.bytes"), fmt.Sprint(err)
	})
	client.Close()
	share(t, topic, partitions, leader)
	harness.Eventually(t, "the member leads again", func() (bool, string) { return leader.hooks.Leading(), string(leader.hooks.State()) })
}
