package kafkatest

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Crowd is many groups, or many members, that no client keeps alive: a fake cluster only says that
// they are there. All are classic and stable. Each partition belongs to one member, in turn.
type Crowd struct {
	// Groups is how many groups there are, and Members how many each has.
	Groups, Members int
	// Topics are as many as TopicName names, and have Partitions each.
	Topics, Partitions int
	// Subscribed is a topic that all members subscribe to. Empty for the first one that they are assigned.
	Subscribed string
}

// GroupName and TopicName name what a [Crowd] has, from 0 on.
func GroupName(n int) string { return fmt.Sprintf("group-%d", n) }

// TopicName is explained at [GroupName].
func TopicName(n int) string { return fmt.Sprintf("topic-%d", n) }

// MemberID is the ID of a member of a [Crowd], from 0 on.
func MemberID(group string, n int) string {
	return fmt.Sprintf("consumer-%s-%d-0e6f2f5d-62f5-4c05-9de6-4c9a7f2a1f01", group, n)
}

// Serve makes a fake cluster answer for the groups. It has to have the topics. Everything is
// committed at offset 0.
func (c Crowd) Serve(t testing.TB, fake *Cluster) {
	t.Helper()
	described := make(map[string]kmsg.DescribeGroupsResponseGroup, c.Groups)
	committed := make(map[string]kmsg.OffsetFetchResponseGroup, c.Groups)
	ids := make([][16]byte, c.Topics)
	for i := range ids {
		if ids[i] = fake.TopicInfo(TopicName(i)).TopicID; ids[i] == ([16]byte{}) {
			t.Fatalf("the fake cluster has no %s", TopicName(i))
		}
	}
	seats := c.Groups * c.Members
	each := c.Topics * c.Partitions / seats
	for n := range c.Groups {
		name := GroupName(n)
		group, commits := kmsg.NewDescribeGroupsResponseGroup(), kmsg.NewOffsetFetchResponseGroup()
		group.Group, group.State, group.ProtocolType, group.Protocol, commits.Group = name, "Stable", "consumer", "range", name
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
			g.Group, g.GroupType, g.GroupState, g.ProtocolType = GroupName(n), "classic", "Stable", "consumer"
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
