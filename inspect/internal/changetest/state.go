package changetest

import (
	"cmp"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
)

const (
	brokers      = 3
	pageSize     = 2 // partitions in a DescribeTopicPartitions response
	offsetsTopic = "__consumer_offsets"
)

// None stands for a missing leader or controller.
const None = -1

// Groups are the cluster's groups. With three partitions of __consumer_offsets, each hashes to its index.
var Groups = []string{"f", "g", "h"}

// A State is a cluster with the brokers 0, 1 and 2. So that a result shows its origin, a broker returns its own
// ID as every offset, unless Log is set.
type State struct {
	Offsets []int32            // the leaders of __consumer_offsets, nil if it does not exist
	Modulus int32              // its partition count when the brokers started, 0 if unchanged
	Topics  map[string][]int32 // the leaders of the other topics
	TopicID byte               // of all topics; another value means that they were recreated
	Log     *Log               // of every partition; each group then has a member

	Controller int32
	Epoch      int32 // of the controller and of every partition leader

	Down      []int32 // brokers that have crashed
	Unfenced  bool    // metadata still lists them
	Resigned  bool    // the leaders and the controller reject requests, although metadata names them
	Concealed bool    // metadata omits __consumer_offsets
	ZooKeeper bool    // there is neither DescribeQuorum nor DescribeTopicPartitions
}

// A Log has a partition's offsets, and the groups' committed offset there.
type Log struct{ Start, Committed, Stable, End int64 }

func (s State) logAt(node int32) Log {
	if s.Log != nil {
		return *s.Log
	}
	id := int64(node)
	return Log{id, id, id, id}
}

func (l Log) offset(timestamp int64, isolation int8) int64 {
	const earliest, readCommitted = -2, 1
	switch {
	case timestamp == earliest:
		return l.Start
	case isolation == readCommitted:
		return l.Stable
	}
	return l.End
}

func (s State) describe(node int32, group string) kmsg.DescribeGroupsResponseGroup {
	described := kmsg.DescribeGroupsResponseGroup{Group: group, State: "Empty", ErrorCode: s.groupCode(node, group)}
	if s.Log != nil {
		described.State, described.ProtocolType = "PreparingRebalance", "consumer"
		described.Members = []kmsg.DescribeGroupsResponseGroupMember{{MemberID: "m"}}
	}
	return described
}

func (s State) respond(node int32, req kmsg.Request) kmsg.Response {
	if slices.Contains(s.Down, node) {
		return nil
	}
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.ApiVersionsResponse:
		resp.ApiKeys = slices.DeleteFunc(scripted.APIKeys(), s.lacks)
	case *kmsg.MetadataResponse:
		s.metadata(req.(*kmsg.MetadataRequest), resp)
	case *kmsg.DescribeTopicPartitionsResponse:
		s.page(req.(*kmsg.DescribeTopicPartitionsRequest), resp)
	case *kmsg.DescribeQuorumResponse:
		s.quorum(resp)
	case *kmsg.FindCoordinatorResponse:
		s.findCoordinators(req.(*kmsg.FindCoordinatorRequest), resp)
	case *kmsg.ListOffsetsResponse:
		s.listOffsets(node, req.(*kmsg.ListOffsetsRequest), resp)
	case *kmsg.ListGroupsResponse:
		for _, group := range Groups {
			if s.groupCode(node, group) == 0 {
				resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{Group: group, GroupState: "Empty"})
			}
		}
	case *kmsg.DescribeGroupsResponse:
		for _, group := range req.(*kmsg.DescribeGroupsRequest).Groups {
			resp.Groups = append(resp.Groups, s.describe(node, group))
		}
	case *kmsg.ConsumerGroupDescribeResponse:
		for _, group := range req.(*kmsg.ConsumerGroupDescribeRequest).Groups {
			resp.Groups = append(resp.Groups, kmsg.ConsumerGroupDescribeResponseGroup{Group: group, ErrorCode: kerr.GroupIDNotFound.Code})
		}
	case *kmsg.OffsetFetchResponse:
		commits := []kmsg.OffsetFetchResponseGroupTopic{{Topic: "a", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: s.logAt(node).Committed}}}}
		for _, g := range req.(*kmsg.OffsetFetchRequest).Groups {
			resp.Groups = append(resp.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, Topics: commits, ErrorCode: s.groupCode(node, g.Group)})
		}
	}
	return resp
}

func (s State) lacks(api kmsg.ApiVersionsResponseApiKey) bool {
	key := kmsg.Key(api.ApiKey)
	needsKRaft := key == kmsg.DescribeQuorum || key == kmsg.DescribeTopicPartitions
	return s.ZooKeeper && needsKRaft
}

func (s State) coordinator(group string) int32 {
	if s.Offsets == nil {
		return None
	}
	return s.Offsets[offsetslog.Partition(group, cmp.Or(s.Modulus, int32(len(s.Offsets))))]
}

func (s State) groupCode(node int32, group string) int16 {
	if s.Resigned || s.coordinator(group) != node {
		return kerr.NotCoordinator.Code
	}
	return 0
}

func (s State) findCoordinators(req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) {
	for _, key := range req.CoordinatorKeys {
		found := scripted.Found(key, s.coordinator(key))
		if found.NodeID == None {
			found.ErrorCode = kerr.CoordinatorNotAvailable.Code
		}
		resp.Coordinators = append(resp.Coordinators, found)
	}
}

// topic returns a topic's leaders and ID, or an error code.
func (s State) topic(name string) (leaders []int32, id [16]byte, code int16) {
	leaders = s.Topics[name]
	if name == offsetsTopic && !s.Concealed {
		leaders = s.Offsets
	}
	if leaders == nil {
		return nil, id, kerr.UnknownTopicOrPartition.Code
	}
	return leaders, [16]byte{name[0], s.TopicID}, 0
}

var replicas = []int32{0, 1, 2}

func (s State) metadata(req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	resp.ControllerID = s.Controller
	for node := range int32(brokers) {
		if s.Unfenced || !slices.Contains(s.Down, node) {
			resp.Brokers = append(resp.Brokers, scripted.Broker(node))
		}
	}
	var names []string
	for _, requested := range req.Topics {
		names = append(names, *requested.Topic)
	}
	if req.Topics == nil {
		names = slices.Sorted(maps.Keys(s.Topics))
	}
	for _, name := range names {
		leaders, id, code := s.topic(name)
		topic := kmsg.MetadataResponseTopic{Topic: &name, TopicID: id, ErrorCode: code}
		for n, leader := range leaders {
			topic.Partitions = append(topic.Partitions, kmsg.MetadataResponseTopicPartition{
				Partition: int32(n), Leader: leader, LeaderEpoch: s.Epoch, Replicas: replicas, ISR: replicas,
			})
		}
		resp.Topics = append(resp.Topics, topic)
	}
}

func (s State) page(req *kmsg.DescribeTopicPartitionsRequest, resp *kmsg.DescribeTopicPartitionsResponse) {
	var names []string
	for _, requested := range req.Topics {
		names = append(names, requested.Topic)
	}
	if names == nil {
		names = slices.Sorted(maps.Keys(s.Topics))
	}
	var from kmsg.DescribeTopicPartitionsRequestCursor
	if req.Cursor != nil {
		from = *req.Cursor
	}
	room := pageSize
	for _, name := range names {
		if name < from.Topic {
			continue
		}
		if room == 0 {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name}
			return
		}
		leaders, id, code := s.topic(name)
		topic := kmsg.DescribeTopicPartitionsResponseTopic{Topic: &name, TopicID: id, ErrorCode: code}
		var n int32
		if name == from.Topic {
			n = from.Partition
		}
		for ; int(n) < len(leaders) && room > 0; n++ {
			room--
			topic.Partitions = append(topic.Partitions, kmsg.DescribeTopicPartitionsResponseTopicPartition{
				Partition: n, LeaderID: leaders[n], LeaderEpoch: s.Epoch, Replicas: replicas, ISR: replicas,
			})
		}
		resp.Topics = append(resp.Topics, topic)
		if int(n) < len(leaders) {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: n}
			return
		}
	}
}

func (s State) quorum(resp *kmsg.DescribeQuorumResponse) {
	partition := kmsg.DescribeQuorumResponseTopicPartition{LeaderID: s.Controller, LeaderEpoch: s.Epoch}
	if s.Resigned {
		partition.ErrorCode = kerr.NotLeaderForPartition.Code
	}
	resp.Topics = []kmsg.DescribeQuorumResponseTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumResponseTopicPartition{partition}}}
}

func (s State) listOffsets(node int32, req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	for _, requested := range req.Topics {
		leaders := s.Topics[requested.Topic]
		topic := kmsg.ListOffsetsResponseTopic{Topic: requested.Topic}
		for _, p := range requested.Partitions {
			result := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: s.logAt(node).offset(p.Timestamp, req.IsolationLevel)}
			switch {
			case int(p.Partition) >= len(leaders):
				result.ErrorCode = kerr.UnknownTopicOrPartition.Code
			case s.Resigned || leaders[p.Partition] != node:
				result.ErrorCode = kerr.NotLeaderForPartition.Code
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
}
