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
	ids := make([][16]byte, c.Topics)
	for i := range ids {
		if ids[i] = fake.TopicInfo(TopicName(i)).TopicID; ids[i] == ([16]byte{}) {
			t.Fatalf("topic %s is missing from the fake cluster: pass Crowd.Seed to NewCluster", TopicName(i))
		}
	}
	seats := c.Groups * c.Members
	each := c.Topics * c.Partitions / seats
	for n := range c.Groups {
		name := GroupName(n)
		group, commits := kmsg.NewDescribeGroupsResponseGroup(), kmsg.NewOffsetFetchResponseGroup()
		group.Group = name
		group.State = "Stable"
		group.ProtocolType = "consumer"
		group.Protocol = "range"
		commits.Group = name
		for m := range c.Members {
			assignment := kmsg.NewConsumerMemberAssignment()
			for p := (n*c.Members + m) * each; p < (n*c.Members+m+1)*each; p++ {
				topic, partition := p/c.Partitions, int32(p%c.Partitions)
				if last := len(assignment.Topics) - 1; last < 0 || assignment.Topics[last].Topic != TopicName(topic) {
					of := kmsg.NewConsumerMemberAssignmentTopic()
					of.Topic = TopicName(topic)
					assignment.Topics = append(assignment.Topics, of)
				}
				of := &assignment.Topics[len(assignment.Topics)-1]
				of.Partitions = append(of.Partitions, partition)
				if last := len(commits.Topics) - 1; last < 0 || commits.Topics[last].Topic != TopicName(topic) {
					of := kmsg.NewOffsetFetchResponseGroupTopic()
					of.Topic, of.TopicID = TopicName(topic), ids[topic]
					commits.Topics = append(commits.Topics, of)
				}
				one := kmsg.NewOffsetFetchResponseGroupTopicPartition()
				one.Partition = partition
				in := &commits.Topics[len(commits.Topics)-1]
				in.Partitions = append(in.Partitions, one)
			}
			metadata := kmsg.NewConsumerMemberMetadata()
			metadata.Version, metadata.Topics = 1, []string{c.Subscribed}
			if c.Subscribed == "" {
				metadata.Topics[0] = assignment.Topics[0].Topic
			}
			member := kmsg.NewDescribeGroupsResponseGroupMember()
			member.MemberID = MemberID(name, m)
			member.ClientID, member.ClientHost = "consumer-1", "/10.0.0.7"
			member.ProtocolMetadata, member.MemberAssignment = metadata.AppendTo(nil), assignment.AppendTo(nil)
			group.Members = append(group.Members, member)
		}
		described[name], committed[name] = group, commits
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
			known, is := described[group]
			if !is {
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
		for _, asked := range req.(*kmsg.OffsetFetchRequest).Groups {
			resp.Groups = append(resp.Groups, committed[asked.Group])
		}
		return resp, nil, true
	})
}

// Seed creates the topics of a crowd in a fake cluster.
func (c Crowd) Seed() kfake.Opt {
	names := make([]string, c.Topics)
	for n := range names {
		names[n] = TopicName(n)
	}
	return kfake.SeedTopics(int32(c.Partitions), names...)
}
