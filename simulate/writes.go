package simulate

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RejectWrites makes the brokers reject the host's Produce requests for d, with an error that kgo does
// not retry.
func (h *Host) RejectWrites(d time.Duration) { h.rejected.Hold(d) }

// produce handles a Produce request of the host, and passes the stored records to c.onStored. It returns nil if
// the cluster closes first.
func (h *Host) produce(kfake *kfakeConnection, frame []byte) []byte {
	rejected := h.rejected.Holds()
	if !rejected && h.c.onStored == nil {
		return kfake.request(frame)
	}
	request := kmsg.NewPtrProduceRequest()
	if err := readRequest(frame, request); err != nil {
		h.c.t.Errorf("%s: %v", h.Name, err)
		return nil
	}
	if rejected {
		return appendResponse(frame, rejection(request))
	}
	encoded, response := kfake.request(frame), request.ResponseKind().(*kmsg.ProduceResponse)
	if encoded == nil {
		return nil
	}
	if err := readResponse(encoded, response); err != nil {
		h.c.t.Errorf("%s: %v", h.Name, err)
		return nil
	}
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			if partition.ErrorCode == 0 {
				h.c.stored(topic, partition, batchOf(request, topic, partition.Partition))
			}
		}
	}
	return encoded
}

func rejection(request *kmsg.ProduceRequest) kmsg.Response {
	response := request.ResponseKind().(*kmsg.ProduceResponse)
	for _, written := range request.Topics {
		topic := kmsg.NewProduceResponseTopic()
		topic.Topic, topic.TopicID = written.Topic, written.TopicID
		for _, p := range written.Partitions {
			partition := kmsg.NewProduceResponseTopicPartition()
			partition.Partition, partition.ErrorCode = p.Partition, kerr.TopicAuthorizationFailed.Code
			topic.Partitions = append(topic.Partitions, partition)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

func batchOf(request *kmsg.ProduceRequest, topic kmsg.ProduceResponseTopic, partition int32) []byte {
	for _, written := range request.Topics {
		for _, p := range written.Partitions {
			if written.Topic == topic.Topic && written.TopicID == topic.TopicID && p.Partition == partition {
				return p.Records
			}
		}
	}
	return nil
}

// stored decodes a batch that a broker has accepted. A batch that an idempotent producer repeats is
// reported again, with the same offsets.
func (c *Cluster) stored(topic kmsg.ProduceResponseTopic, partition kmsg.ProduceResponseTopicPartition, batch []byte) {
	options := kgo.ProcessFetchPartitionOpts{Topic: topic.Topic, Partition: partition.Partition}
	if options.Topic == "" {
		options.Topic = c.topicName(topic.TopicID)
	}
	decoded, _ := kgo.ProcessFetchPartition(options, &kmsg.FetchResponseTopicPartition{Partition: partition.Partition, RecordBatches: batch}, decompressor, nil)
	if decoded.Err != nil || len(decoded.Records) == 0 {
		c.t.Errorf("a batch for %s-%d has %d records and the error %v, want records", options.Topic, options.Partition, len(decoded.Records), decoded.Err)
	}
	for _, r := range decoded.Records {
		r.Offset += partition.BaseOffset
		c.onStored(r)
	}
}

var decompressor = kgo.DefaultDecompressor()
