package main

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

const drawnName, neighborName = "drawn", "neighbor"

// A drawnCoordinator responds for generated groups as Kafka does, because kfake cannot hold a group in a
// rebalance. Topics and records are kfake's own.
type drawnCoordinator struct {
	groups   map[string]*drawnGroup
	topicIDs map[string][16]byte
}

// serveGroup starts a cluster that has g under the name drawnName.
func serveGroup(t *testing.T, g *drawnGroup) cluster {
	t.Helper()
	c := drawnCoordinator{groups: map[string]*drawnGroup{drawnName: g}, topicIDs: map[string][16]byte{}}
	if g.HasNeighbor {
		c.groups[neighborName] = neighborOf(g)
	}
	topics := map[string]drawnTopic{}
	options := []kfake.Opt{kfake.NumBrokers(1), kfake.SeedTopics(1, "__consumer_offsets")}
	for _, group := range c.groups {
		for _, topic := range group.Topics {
			if len(topic.Partitions) > 0 {
				topics[topic.Name] = topic
				options = append(options, kfake.SeedTopics(int32(len(topic.Partitions)), topic.Name))
			}
		}
	}
	fake := cluster{kafkatest.NewCluster(t, options...)}
	producer := fake.NewClient(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	for _, topic := range topics {
		c.topicIDs[topic.Name] = fake.TopicInfo(topic.Name).TopicID
		produceDrawn(t, producer, topic)
	}
	deniedRequests := map[drawnAccess][]kmsg.Key{
		mayDescribe: {kmsg.Fetch},
		noAccess:    {kmsg.Fetch, kmsg.Metadata, kmsg.ListOffsets, kmsg.DescribeConfigs},
	}
	for _, topic := range g.Topics {
		if keys := deniedRequests[topic.Access]; keys != nil {
			fake.Fault(kfake.Fault{Keys: keys, Topic: topic.Name, Err: kerr.TopicAuthorizationFailed, Count: -1})
		}
	}
	respondWith(fake, c.listGroups)
	respondWith(fake, c.describeClassic)
	respondWith(fake, c.describeKIP848)
	respondWith(fake, c.offsetFetch)
	return fake
}

// neighborOf returns a stopped group that has finished g's first topic and a topic of its own.
func neighborOf(g *drawnGroup) *drawnGroup {
	own := drawnTopic{Name: "other", Access: mayRead, Partitions: []drawnPartition{{Records: 1, Committed: 1}}}
	shared := g.Topics[0]
	shared.Partitions = slices.Clone(shared.Partitions)
	for i := range shared.Partitions {
		shared.Partitions[i].Committed = shared.Partitions[i].Records
	}
	return &drawnGroup{Protocol: classicProtocol, Reported: "Empty", Topics: []drawnTopic{own, shared}}
}

func produceDrawn(t *testing.T, producer *kgo.Client, topic drawnTopic) {
	t.Helper()
	for number, p := range topic.Partitions {
		for offset := range p.Records {
			record := &kgo.Record{Topic: topic.Name, Partition: int32(number), Timestamp: time.Now().Add(-p.ageAt(offset))}
			if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func respondWith[Request kmsg.Request, Response kmsg.Response](fake cluster, respond func(Request, Response)) {
	var kind Request
	fake.ControlKey(kind.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		resp := req.ResponseKind()
		respond(req.(Request), resp.(Response))
		return resp, nil, true
	})
}

func (g *drawnGroup) protocolType() string {
	if g.Protocol == selfAssigned {
		return ""
	}
	return "consumer"
}

func (g *drawnGroup) subscription() (topics []string) {
	for _, topic := range g.Topics {
		if !topic.Former {
			topics = append(topics, topic.Name)
		}
	}
	return topics
}

func (c drawnCoordinator) listGroups(_ *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) {
	for name, g := range c.groups {
		listed := kmsg.ListGroupsResponseGroup{Group: name, ProtocolType: g.protocolType(), GroupState: g.Reported, GroupType: "classic"}
		if g.usesKIP848() {
			listed.GroupType = "consumer"
		}
		if g.isListed() {
			resp.Groups = append(resp.Groups, listed)
		}
	}
}

// describeError returns the error code for describing a group with the API of either protocol.
func (g *drawnGroup) describeError(asKIP848 bool) int16 {
	switch {
	case g.Denied:
		return kerr.GroupAuthorizationFailed.Code
	case g.Reported == "", g.usesKIP848() != asKIP848:
		return kerr.GroupIDNotFound.Code
	case g.revealsDeniedTopic():
		return kerr.TopicAuthorizationFailed.Code
	}
	return 0
}

func (c drawnCoordinator) describeClassic(req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) {
	for _, name := range req.Groups {
		g := c.groups[name]
		described := kmsg.DescribeGroupsResponseGroup{Group: name, ErrorCode: g.describeError(false)}
		if described.ErrorCode == 0 {
			described.State = g.Reported
			described.ProtocolType = g.protocolType()
			described.Members = c.classicMembers(g)
		}
		resp.Groups = append(resp.Groups, described)
	}
}

func (c drawnCoordinator) classicMembers(g *drawnGroup) []kmsg.DescribeGroupsResponseGroupMember {
	if !g.hasMembers() {
		return nil
	}
	member := kmsg.DescribeGroupsResponseGroupMember{MemberID: "member"}
	if g.Reported == "Stable" {
		var assignment kmsg.ConsumerMemberAssignment
		for _, of := range c.assignment(g, isAssignedNow).TopicPartitions {
			assignment.Topics = append(assignment.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: of.Topic, Partitions: of.Partitions})
		}
		metadata := kmsg.ConsumerMemberMetadata{Topics: g.subscription()}
		member.ProtocolMetadata = metadata.AppendTo(nil)
		member.MemberAssignment = assignment.AppendTo(nil)
	}
	return []kmsg.DescribeGroupsResponseGroupMember{member}
}

func (c drawnCoordinator) describeKIP848(req *kmsg.ConsumerGroupDescribeRequest, resp *kmsg.ConsumerGroupDescribeResponse) {
	for _, name := range req.Groups {
		g := c.groups[name]
		described := kmsg.ConsumerGroupDescribeResponseGroup{Group: name, ErrorCode: g.describeError(true)}
		if described.ErrorCode == 0 {
			described.State = g.Reported
			described.Members = c.kip848Members(g)
		}
		resp.Groups = append(resp.Groups, described)
	}
}

func (c drawnCoordinator) kip848Members(g *drawnGroup) []kmsg.ConsumerGroupDescribeResponseGroupMember {
	if !g.hasMembers() {
		return nil
	}
	member := kmsg.ConsumerGroupDescribeResponseGroupMember{
		MemberID: "member", MemberType: 1,
		Assignment: c.assignment(g, isAssignedNow), TargetAssignment: c.assignment(g, g.isTarget),
	}
	if g.Protocol == kip848Pattern {
		member.SubscribedTopicRegex = new("topic-.*")
	} else {
		member.SubscribedTopics = g.subscription()
	}
	return []kmsg.ConsumerGroupDescribeResponseGroupMember{member}
}

func isAssignedNow(_ drawnTopic, p drawnPartition) bool { return p.Assigned }

func (c drawnCoordinator) assignment(g *drawnGroup, has func(drawnTopic, drawnPartition) bool) (a kmsg.Assignment) {
	for _, topic := range g.Topics {
		of := kmsg.AssignmentTopicPartition{Topic: topic.Name, TopicID: c.topicIDs[topic.Name]}
		for number, p := range topic.Partitions {
			if has(topic, p) {
				of.Partitions = append(of.Partitions, int32(number))
			}
		}
		if len(of.Partitions) > 0 {
			a.TopicPartitions = append(a.TopicPartitions, of)
		}
	}
	return a
}

func (c drawnCoordinator) offsetFetch(req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	for _, requested := range req.Groups {
		g := c.groups[requested.Group]
		result := kmsg.OffsetFetchResponseGroup{Group: requested.Group}
		if g.Denied {
			result.ErrorCode = kerr.GroupAuthorizationFailed.Code
		} else {
			result.Topics = c.commits(g)
		}
		resp.Groups = append(resp.Groups, result)
	}
}

func (c drawnCoordinator) commits(g *drawnGroup) (all []kmsg.OffsetFetchResponseGroupTopic) {
	for _, topic := range g.Topics {
		of := kmsg.OffsetFetchResponseGroupTopic{Topic: topic.Name, TopicID: c.topicIDs[topic.Name]}
		for number, p := range topic.Partitions {
			if p.Committed != noCommit {
				of.Partitions = append(of.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{Partition: int32(number), Offset: p.Committed})
			}
		}
		if topic.showsCommit() {
			all = append(all, of)
		}
	}
	return all
}
