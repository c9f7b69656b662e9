package incidents

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"sort"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

const (
	groupName    = "workers"
	offsetsTopic = "__consumer_offsets"
	assignor     = "roundrobin"
	host         = "/10.0.0.1"
)

// A broker responds with the state that a group has at the current time.
type broker struct {
	*group
	view     view
	created  time.Time
	topicIDs map[string][16]byte
	logs     []*partition
}

// serve starts a cluster in which it is now the time of the question.
func serve(t *testing.T, g *group, v view) *kafkatest.Cluster {
	options := []kfake.Opt{kfake.NumBrokers(1), kfake.SeedTopics(int32(g.Partitions), mainTopic, sideTopic)}
	topics := []string{mainTopic, sideTopic}
	if v.showsLog() {
		options = append(options, kfake.SeedTopics(1, offsetsTopic))
		topics = append(topics, offsetsTopic)
	}
	cluster := kafkatest.NewCluster(t, options...)
	b := &broker{group: g, view: v, created: time.Now().Add(-g.Asked), topicIDs: map[string][16]byte{}}
	for _, topic := range topics {
		b.topicIDs[topic] = cluster.TopicInfo(topic).TopicID
	}
	b.logs = slices.Clone(g.partitions)
	if v.showsLog() {
		b.logs = append(b.logs, b.offsetsLog())
	}
	handle(cluster, b.listGroups)
	handle(cluster, b.offsetFetch)
	handle(cluster, b.listOffsets)
	handle(cluster, b.fetch)
	if g.KIP848 {
		handle(cluster, b.describeKIP848)
	} else {
		handle(cluster, b.describeClassic)
	}
	return cluster
}

func handle[Request kmsg.Request, Response kmsg.Response](cluster *kafkatest.Cluster, respond func(Request, Response)) {
	var kind Request
	cluster.ControlKey(kind.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		resp := req.ResponseKind()
		respond(req.(Request), resp.(Response))
		return resp, nil, true
	})
}

func (b *broker) now() time.Duration { return time.Since(b.created) }

func (b *broker) millis(at time.Duration) int64 { return b.created.Add(at).UnixMilli() }

// records returns the records that a partition has received so far.
func (b *broker) records(topicID [16]byte, number int32) []record {
	for _, p := range b.logs {
		if b.topicIDs[p.topic] == topicID && p.number == number {
			return p.records[:p.endAt(b.now())]
		}
	}
	return nil
}

// membership returns the generation that the coordinator knows.
func (b *broker) membership() generation {
	if b.Manual {
		return generation{}
	}
	return b.generationAt(b.now())
}

func (b *broker) state() string {
	if len(b.membership().members) == 0 {
		return "Empty"
	}
	return "Stable"
}

func (b *broker) listGroups(_ *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) {
	listed := kmsg.ListGroupsResponseGroup{Group: groupName, ProtocolType: "consumer", GroupState: b.state(), GroupType: "classic"}
	if b.KIP848 {
		listed.GroupType = "consumer"
	}
	resp.Groups = append(resp.Groups, listed)
}

func (b *broker) describeClassic(_ *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) {
	g := b.membership()
	described := kmsg.DescribeGroupsResponseGroup{Group: groupName, State: b.state(), ProtocolType: "consumer", Protocol: assignor}
	for _, m := range g.members {
		subscription, assignment := g.classicBytes(m)
		described.Members = append(described.Members, kmsg.DescribeGroupsResponseGroupMember{
			MemberID: m.id, ClientID: m.client, ClientHost: host, ProtocolMetadata: subscription, MemberAssignment: assignment,
		})
	}
	resp.Groups = append(resp.Groups, described)
}

func (b *broker) describeKIP848(_ *kmsg.ConsumerGroupDescribeRequest, resp *kmsg.ConsumerGroupDescribeResponse) {
	g := b.membership()
	described := kmsg.ConsumerGroupDescribeResponseGroup{Group: groupName, State: b.state(), Epoch: g.number, AssignmentEpoch: g.number, AssignorName: "uniform"}
	for _, m := range g.members {
		var assignment kmsg.Assignment
		if partitions := g.assigned[m]; len(partitions) > 0 {
			assignment.TopicPartitions = []kmsg.AssignmentTopicPartition{{TopicID: b.topicIDs[m.topic], Topic: m.topic, Partitions: partitions}}
		}
		described.Members = append(described.Members, kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.id, MemberEpoch: g.number, MemberType: 1, ClientID: m.client, ClientHost: host,
			SubscribedTopics: []string{m.topic}, Assignment: assignment, TargetAssignment: assignment,
		})
	}
	resp.Groups = append(resp.Groups, described)
}

func (b *broker) offsetFetch(req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	for _, requested := range req.Groups {
		result := kmsg.OffsetFetchResponseGroup{Group: requested.Group}
		if requested.Group == groupName {
			result.Topics = b.committedOffsets()
		}
		resp.Groups = append(resp.Groups, result)
	}
}

func (b *broker) committedOffsets() []kmsg.OffsetFetchResponseGroupTopic {
	var topics []kmsg.OffsetFetchResponseGroupTopic
	for partitions := range slices.Chunk(b.partitions, b.Partitions) {
		name := partitions[0].topic
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: name, TopicID: b.topicIDs[name]}
		for _, p := range partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{Partition: p.number, Offset: p.committedAt(b.now())})
		}
		topics = append(topics, topic)
	}
	return topics
}

func (b *broker) listOffsets(req *kmsg.ListOffsetsRequest, resp *kmsg.ListOffsetsResponse) {
	const latest, earliest = -1, -2
	for _, requested := range req.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: requested.Topic}
		for _, p := range requested.Partitions {
			records := b.records(b.topicIDs[requested.Topic], p.Partition)
			result := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Timestamp: -1}
			switch p.Timestamp {
			case earliest:
			case latest:
				result.Offset = int64(len(records))
			default:
				from := time.UnixMilli(p.Timestamp).Sub(b.created)
				result.Offset = b.firstFrom(records, from)
				if result.Offset >= 0 {
					result.Timestamp = b.millis(records[result.Offset].timestamp)
				}
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
}

// firstFrom returns the first offset with at least the given timestamp, or -1.
func (b *broker) firstFrom(records []record, from time.Duration) int64 {
	offset := 0
	if b.Timestamps != shuffled {
		offset = sort.Search(len(records), func(i int) bool { return records[i].timestamp >= from })
	}
	for ; offset < len(records); offset++ {
		if records[offset].timestamp >= from {
			return int64(offset)
		}
	}
	return -1
}

func (b *broker) fetch(req *kmsg.FetchRequest, resp *kmsg.FetchResponse) {
	for _, requested := range req.Topics {
		topic := kmsg.FetchResponseTopic{Topic: requested.Topic, TopicID: requested.TopicID}
		if requested.Topic != "" {
			topic.TopicID = b.topicIDs[requested.Topic]
		}
		for _, p := range requested.Partitions {
			records := b.records(topic.TopicID, p.Partition)
			end := int64(len(records))
			result := kmsg.NewFetchResponseTopicPartition()
			result.Partition = p.Partition
			result.HighWatermark, result.LastStableOffset = end, end
			result.LogStartOffset = 0
			if p.FetchOffset > end {
				result.ErrorCode = kerr.OffsetOutOfRange.Code
			}
			if b.view == describeOnly {
				result.ErrorCode = kerr.TopicAuthorizationFailed.Code
				end = 0
			}
			for offset := p.FetchOffset; offset < end && len(result.RecordBatches) <= int(p.PartitionMaxBytes); offset++ {
				result.RecordBatches = append(result.RecordBatches, b.batch(offset, records[offset])...)
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
}

// batch encodes a batch of one record.
func (b *broker) batch(offset int64, r record) []byte {
	const (
		transactionalControl   = 0x30
		lengthFrom, lengthTo   = 8, 12
		checksumFrom, dataFrom = 17, 21
	)
	timestamp := b.millis(r.timestamp)
	batch := kmsg.RecordBatch{FirstOffset: offset, Magic: 2, FirstTimestamp: timestamp, MaxTimestamp: timestamp, NumRecords: 1}
	content := kmsg.Record{Key: r.key, Value: r.value}
	if r.isMarker {
		batch.Attributes = transactionalControl
		content.Key = []byte{0, 0, 0, 1} // commit
	}
	content.Length = int32(len(content.AppendTo(nil)) - 1)
	batch.Records = content.AppendTo(nil)
	encoded := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[lengthFrom:], uint32(len(encoded)-lengthTo))
	binary.BigEndian.PutUint32(encoded[checksumFrom:], crc32.Checksum(encoded[dataFrom:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded
}
