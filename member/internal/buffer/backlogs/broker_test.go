package backlogs

import (
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
)

// A broker is one connection's greynet.Broker. It serves the logs, and passes other requests to kfake, which
// neither cuts off batches nor lets a session's partitions take turns.
type broker struct {
	fake net.Conn
	logs []log

	topicID [16]byte
	session []kmsg.FetchRequestTopicPartition // in the order in which they are served
	batches []byte                            // of the last response
}

func (b *broker) Close() { b.fake.Close() }

func (b *broker) Serve(frame []byte) []byte {
	in := kbin.Reader{Src: frame}
	key := kmsg.Key(in.Int16())
	if key != kmsg.Fetch && key != kmsg.ListOffsets && key != kmsg.OffsetForLeaderEpoch {
		return b.forward(frame)
	}
	req := key.Request()
	req.SetVersion(in.Int16())
	correlationID := in.Int32()
	in.NullableString() // the client ID
	kmsg.SkipTags(&in)
	if req.ReadFrom(in.Src) != nil {
		return nil
	}
	var resp kmsg.Response
	switch req := req.(type) {
	case *kmsg.FetchRequest:
		resp = b.fetch(req)
	case *kmsg.ListOffsetsRequest:
		resp = b.listOffsets(req)
	case *kmsg.OffsetForLeaderEpochRequest:
		resp = b.epochEnds(req)
	}
	out := make([]byte, 0, len(b.batches)+64*(len(b.session)+1))
	out = kbin.AppendInt32(out, correlationID)
	out = append(out, 0) // no tags
	return resp.AppendTo(out)
}

func (b *broker) forward(frame []byte) []byte {
	if greynet.WriteFrame(b.fake, frame) != nil {
		return nil
	}
	response, _ := greynet.ReadFrame(b.fake)
	return response
}

func (b *broker) listOffsets(req *kmsg.ListOffsetsRequest) kmsg.Response {
	const latest = -1
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, t := range req.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			listed := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, LeaderEpoch: -1}
			if p.Timestamp == latest {
				listed.Offset = b.logs[p.Partition].until(time.Now()).end()
			}
			topic.Partitions = append(topic.Partitions, listed)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// epochEnds reports that no log was truncated.
func (b *broker) epochEnds(req *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	for _, t := range req.Topics {
		topic := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetForLeaderEpochResponseTopicPartition{
				Partition: p.Partition, LeaderEpoch: p.LeaderEpoch, EndOffset: b.logs[p.Partition].end(),
			})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (b *broker) fetch(req *kmsg.FetchRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.FetchResponse)
	if req.SessionEpoch > 0 && b.session == nil {
		resp.ErrorCode = kerr.FetchSessionIDNotFound.Code
		return resp
	}
	b.updateSession(req)
	b.awaitRecords(int(req.MinBytes), time.Duration(req.MaxWaitMillis)*time.Millisecond)

	topic := kmsg.FetchResponseTopic{TopicID: b.topicID}
	var waiting, served []kmsg.FetchRequestTopicPartition
	b.batches = b.batches[:0]
	for _, p := range b.session {
		written := b.logs[p.Partition].until(time.Now())
		before := len(b.batches)
		limit := min(int(p.PartitionMaxBytes), int(req.MaxBytes)-before)
		b.batches = written.from(p.FetchOffset).appendTo(b.batches, limit)
		if len(b.batches) == before {
			waiting = append(waiting, p)
			continue
		}
		served = append(served, p)
		topic.Partitions = append(topic.Partitions, kmsg.FetchResponseTopicPartition{
			Partition: p.Partition, HighWatermark: written.end(), LastStableOffset: written.end(), PreferredReadReplica: -1,
			RecordBatches: b.batches[before:],
		})
	}
	if req.SessionEpoch > 0 { // Kafka does not reorder a new session
		b.session = append(waiting, served...)
	}
	resp.SessionID = 1
	resp.Topics = []kmsg.FetchResponseTopic{topic}
	return resp
}

func (b *broker) updateSession(req *kmsg.FetchRequest) {
	if req.SessionEpoch <= 0 {
		b.session = nil
	}
	for _, t := range req.ForgottenTopics {
		b.session = slices.DeleteFunc(b.session, func(p kmsg.FetchRequestTopicPartition) bool { return slices.Contains(t.Partitions, p.Partition) })
	}
	for _, t := range req.Topics {
		b.topicID = t.TopicID
		for _, p := range t.Partitions {
			i := slices.IndexFunc(b.session, func(known kmsg.FetchRequestTopicPartition) bool { return known.Partition == p.Partition })
			if i < 0 {
				b.session = append(b.session, p)
			} else {
				b.session[i] = p
			}
		}
	}
}

func (b *broker) awaitRecords(minBytes int, wait time.Duration) {
	deadline := time.Now().Add(wait)
	for b.available() < minBytes && time.Now().Before(deadline) {
		wait = time.Until(deadline)
		for _, p := range b.session {
			all := b.logs[p.Partition]
			if written := len(all.until(time.Now())); written < len(all) {
				wait = min(wait, time.Until(all[written].written))
			}
		}
		time.Sleep(wait)
	}
}

// available returns the bytes that count toward a fetch's minimum.
func (b *broker) available() (total int) {
	for _, p := range b.session {
		limit := int(p.PartitionMaxBytes)
		bytes := 0
		for _, e := range b.logs[p.Partition].until(time.Now()).from(p.FetchOffset) {
			bytes = min(bytes+len(e.batch), limit)
			if bytes == limit {
				break
			}
		}
		total += bytes
	}
	return total
}
