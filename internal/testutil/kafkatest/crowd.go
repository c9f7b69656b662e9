package kafkatest

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Crowd simulates many groups or members without running clients: the fake cluster just reports
// them. All groups are classic and stable, and each member owns a contiguous range of partitions.
type Crowd struct {
	// Groups is the number of groups, and Members the number of members in each.
	Groups, Members int
	// Topics is the number of topics, named by TopicName, and Partitions the number in each.
	Topics, Partitions int
	// Subscribed is a topic that all members subscribe to. If empty, each member subscribes to its
	// first assigned topic.
	Subscribed string
}

// GroupName returns the name of a [Crowd]'s nth group, counting from 0.
func GroupName(n int) string { return fmt.Sprintf("group-%d", n) }

// TopicName returns the name of a [Crowd]'s nth topic, counting from 0.
func TopicName(n int) string { return fmt.Sprintf("topic-%d", n) }

// MemberID returns the ID of a [Crowd] group's nth member, counting from 0.
func MemberID(group string, n int) string {
	return fmt.Sprintf("consumer-%s-%d-0e6f2f5d-62f5-4c05-9de6-4c9a7f2a1f01", group, n)
}

// Serve makes the fake cluster report the groups, with all offsets committed at 0. The topics must
// already exist; see [Crowd.Seed].
func (c Crowd) Serve(t testing.TB, fake *Cluster) {
	t.Helper()
	described := make(map[string]kmsg.DescribeGroupsResponseGroup, c.Groups)
	committed := make(map[string]kmsg.OffsetFetchResponseGroup, c.Groups)
	ids := make(map[string][16]byte, c.Topics)
	for n := range c.Topics {
		topic := TopicName(n)
		ids[topic] = fake.TopicInfo(topic).TopicID
		if ids[topic] == ([16]byte{}) {
			t.Fatalf("topic %s is missing from the fake cluster: pass Crowd.Seed to NewCluster", topic)
		}
	}
	for n := range c.Groups {
		described[GroupName(n)] = c.describe(n)
		committed[GroupName(n)] = c.commits(n, ids)
	}
	fake.ControlKey(int16(kmsg.ListGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
		for n := range c.Groups {
			g := kmsg.NewListGroupsResponseGroup()
			g.Group = GroupName(n)
			g.GroupType = "classic"
			g.GroupState = "Stable"
			g.ProtocolType = "consumer"
			if fake.CoordinatorFor(g.Group) == fake.CurrentNode() {
				resp.Groups = append(resp.Groups, g)
			}
		}
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.DescribeGroups), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
		for _, group := range req.(*kmsg.DescribeGroupsRequest).Groups {
			known, ok := described[group]
			if !ok {
				known = kmsg.NewDescribeGroupsResponseGroup()
				known.Group, known.State = group, "Dead"
			}
			resp.Groups = append(resp.Groups, known)
		}
		return resp, nil, true
	})
	fake.ControlKey(int16(kmsg.OffsetFetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
		for _, requested := range req.(*kmsg.OffsetFetchRequest).Groups {
			resp.Groups = append(resp.Groups, committed[requested.Group])
		}
		return resp, nil, true
	})
}

// describe returns the description of the nth group.
func (c Crowd) describe(n int) kmsg.DescribeGroupsResponseGroup {
	group := kmsg.NewDescribeGroupsResponseGroup()
	group.Group = GroupName(n)
	group.State = "Stable"
	group.ProtocolType = "consumer"
	group.Protocol = "range"
	for m := range c.Members {
		assignment := kmsg.NewConsumerMemberAssignment()
		assignment.Topics = c.ownedBy(n*c.Members+m, 1)
		metadata := kmsg.NewConsumerMemberMetadata()
		metadata.Version = 1
		metadata.Topics = []string{c.Subscribed}
		if c.Subscribed == "" {
			metadata.Topics[0] = assignment.Topics[0].Topic
		}
		member := kmsg.NewDescribeGroupsResponseGroupMember()
		member.MemberID = MemberID(group.Group, m)
		member.ClientID = "consumer-1"
		member.ClientHost = "/10.0.0.7"
		member.ProtocolMetadata = metadata.AppendTo(nil)
		member.MemberAssignment = assignment.AppendTo(nil)
		group.Members = append(group.Members, member)
	}
	return group
}

// commits returns the committed offsets of the nth group.
func (c Crowd) commits(n int, topicIDs map[string][16]byte) kmsg.OffsetFetchResponseGroup {
	group := kmsg.NewOffsetFetchResponseGroup()
	group.Group = GroupName(n)
	for _, owned := range c.ownedBy(n*c.Members, c.Members) {
		topic := kmsg.NewOffsetFetchResponseGroupTopic()
		topic.Topic = owned.Topic
		topic.TopicID = topicIDs[owned.Topic]
		for _, number := range owned.Partitions {
			partition := kmsg.NewOffsetFetchResponseGroupTopicPartition()
			partition.Partition = number
			topic.Partitions = append(topic.Partitions, partition)
		}
		group.Topics = append(group.Topics, topic)
	}
	return group
}

// ownedBy returns the partitions of count consecutive members, which are numbered across all groups.
func (c Crowd) ownedBy(first, count int) (topics []kmsg.ConsumerMemberAssignmentTopic) {
	perMember := c.Topics * c.Partitions / (c.Groups * c.Members)
	for p := first * perMember; p < (first+count)*perMember; p++ {
		number := int32(p % c.Partitions)
		if len(topics) == 0 || number == 0 {
			topics = append(topics, kmsg.ConsumerMemberAssignmentTopic{Topic: TopicName(p / c.Partitions)})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, number)
	}
	return topics
}

// Seed creates the topics of a crowd in a fake cluster.
func (c Crowd) Seed() kfake.Opt {
	names := make([]string, c.Topics)
	for n := range names {
		names[n] = TopicName(n)
	}
	return kfake.SeedTopics(int32(c.Partitions), names...)
}
