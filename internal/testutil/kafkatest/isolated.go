package kafkatest

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
)

// Isolate makes a broker act like a KRaft broker that has lost its controller, until end is called. Its partitions move
// to the next broker, but it keeps reporting the leaders and offsets that it had. It returns no records.
func (c *Cluster) Isolate(t testing.TB, node int32) (end func()) {
	t.Helper()
	b := &isolatedBroker{cluster: c, logs: make(map[kgox.TopicPartition]*kfake.PartitionInfo), names: make(map[[16]byte]string)}
	var err error
	b.metadata, err = kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), c.NewClient(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, topic := range b.metadata.Topics {
		b.names[topic.TopicID] = *topic.Topic
		for _, p := range c.PartitionInfos(*topic.Topic) {
			b.logs[kgox.TP(*topic.Topic, p.Partition)] = p
		}
	}

	var ended atomic.Bool
	c.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if ended.Load() || c.CurrentNode() != node {
			return nil, nil, false
		}
		resp := b.respond(req)
		return resp, nil, resp != nil
	})
	for tp, log := range b.logs {
		if log.Leader != node {
			continue
		}
		if err := c.MoveTopicPartition(tp.Topic, tp.Partition, (node+1)%int32(len(b.metadata.Brokers))); err != nil {
			t.Fatal(err)
		}
	}
	return func() { ended.Store(true) }
}

// An isolatedBroker has a cluster's state at one moment.
type isolatedBroker struct {
	cluster  *Cluster
	metadata *kmsg.MetadataResponse
	logs     map[kgox.TopicPartition]*kfake.PartitionInfo
	names    map[[16]byte]string
}

// respond returns nil for a request that does not depend on partition leaders.
func (b *isolatedBroker) respond(request kmsg.Request) kmsg.Response {
	switch req := request.(type) {
	case *kmsg.MetadataRequest:
		return b.describe(req)
	case *kmsg.DescribeTopicPartitionsRequest:
		return b.describePartitions(req)
	case *kmsg.ListOffsetsRequest:
		return b.listOffsets(req)
	case *kmsg.OffsetForLeaderEpochRequest:
		return b.endEpochs(req)
	case *kmsg.FetchRequest:
		return b.fetch(req)
	}
	return nil
}

func (b *isolatedBroker) describe(req *kmsg.MetadataRequest) kmsg.Response {
	resp := *b.metadata
	resp.Version = req.Version
	resp.Topics = slices.DeleteFunc(slices.Clone(resp.Topics), func(t kmsg.MetadataResponseTopic) bool {
		isRequested := slices.ContainsFunc(req.Topics, func(r kmsg.MetadataRequestTopic) bool {
			return r.TopicID == t.TopicID || (r.Topic != nil && *r.Topic == *t.Topic)
		})
		return req.Topics != nil && !isRequested
	})
	return &resp
}

// describePartitions returns a single page.
func (b *isolatedBroker) describePartitions(req *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
	for _, t := range b.metadata.Topics {
		isRequested := slices.ContainsFunc(req.Topics, func(r kmsg.DescribeTopicPartitionsRequestTopic) bool { return r.Topic == *t.Topic })
		if len(req.Topics) > 0 && !isRequested {
			continue
		}
		topic := kmsg.DescribeTopicPartitionsResponseTopic{Topic: t.Topic, TopicID: t.TopicID, IsInternal: t.IsInternal}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.DescribeTopicPartitionsResponseTopicPartition{
				Partition: p.Partition, LeaderID: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas, ISR: p.ISR,
			})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// log returns a partition's state, and an error code unless the broker was its leader.
func (b *isolatedBroker) log(topic string, partition int32) (_ kfake.PartitionInfo, code int16) {
	log := b.logs[kgox.TP(topic, partition)]
	if log == nil || log.Leader != b.cluster.CurrentNode() {
		return kfake.PartitionInfo{}, kerr.NotLeaderForPartition.Code
	}
	return *log, 0
}

func (b *isolatedBroker) listOffsets(req *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, t := range req.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			log, code := b.log(t.Topic, p.Partition)
			result := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: code, Timestamp: -1, Offset: log.LogStartOffset, LeaderEpoch: log.Epoch}
			if p.Timestamp == kgox.AtEnd {
				result.Offset = log.HighWatermark
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (b *isolatedBroker) endEpochs(req *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	for _, t := range req.Topics {
		topic := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			log, code := b.log(t.Topic, p.Partition)
			result := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, ErrorCode: code, LeaderEpoch: -1, EndOffset: -1}
			if p.LeaderEpoch <= log.Epoch {
				result.LeaderEpoch, result.EndOffset = p.LeaderEpoch, log.HighWatermark
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (b *isolatedBroker) fetch(req *kmsg.FetchRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.FetchResponse)
	if req.SessionEpoch > 0 {
		resp.ErrorCode = kerr.FetchSessionIDNotFound.Code
		return resp
	}
	for _, t := range req.Topics {
		topic := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			log, code := b.log(b.names[t.TopicID], p.Partition)
			if code == 0 && p.FetchOffset > log.HighWatermark {
				code = kerr.OffsetOutOfRange.Code
			}
			result := kmsg.NewFetchResponseTopicPartition()
			result.Partition, result.ErrorCode = p.Partition, code
			result.LogStartOffset, result.LastStableOffset, result.HighWatermark = log.LogStartOffset, log.LastStableOffset, log.HighWatermark
			topic.Partitions = append(topic.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	b.cluster.SleepControl(func() { time.Sleep(time.Duration(req.MaxWaitMillis) * time.Millisecond) })
	return resp
}
