package ask

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// firstRecordBytes is asked for first, of each partition. It holds a batch of Java's default
	// size (batch.size) and its head.
	firstRecordBytes = 17 << 10
	// firstRecordsAtOnce is how many partitions are asked for in one request.
	firstRecordsAtOnce = 200
	// moreRecordBytes is asked for after that, to get past ends of transactions.
	moreRecordBytes = 256 << 10
	// mostRecordBytes bounds what is read for one offset.
	mostRecordBytes = 4 << 20
	// recordWait is for brokers that keep old records elsewhere (KIP-405): they answer with nothing
	// if that takes longer.
	recordWait = 500 * time.Millisecond
)

// RecordBytes is what [Cluster.FirstRecords] may read in all.
const RecordBytes = 64 << 20

// RecordsFrom is what groups get from an offset of a partition on.
type RecordsFrom struct {
	PartitionID
	At int64
	// Records are the first ones from At on, none if there are none before the end. Ends of
	// transactions and records of aborted ones are left out, and those of open ones are not.
	Records []*kgo.Record
	// Open is whether they may be of a transaction that is open, and so may be aborted yet.
	Open bool
	Err  error
}

// FirstRecords reads the first records from offsets of partitions on, each partition at most
// once, from one leader. Whatever a shared request does not return, such as a large batch, is
// asked for alone, as long as there are bytes left. Then each is called. It takes READ on the topics.
func (cluster *Cluster) FirstRecords(ctx context.Context, leader int32, wanted []RecordsFrom, end func(PartitionID) int64, left *atomic.Int64, inflater kgo.Decompressor, each func(RecordsFrom)) {
	for batch := range slices.Chunk(wanted, firstRecordsAtOnce) {
		answers, _, err := cluster.fetchRecords(ctx, leader, batch, firstRecordBytes, true)
		for _, from := range batch {
			if from.Err = err; err == nil {
				from.Records, from.Open, from.Err = cluster.firstRecords(ctx, leader, from, end(from.PartitionID), answers[from.PartitionID], left, inflater)
			}
			each(from)
		}
	}
}

// firstRecords goes on from the answer to a shared request, which is nil if that left it out.
func (cluster *Cluster) firstRecords(ctx context.Context, leader int32, from RecordsFrom, end int64, answer *kmsg.FetchResponseTopicPartition, left *atomic.Int64, inflater kgo.Decompressor) (records []*kgo.Record, open bool, err error) {
	committed, most, read := true, int32(firstRecordBytes), 0
	inflater = &BoundedInflater{Decompressor: inflater, Left: InflatedBytes}
	shared := answer != nil
	for from.At < end {
		if read > mostRecordBytes || left.Load() <= 0 {
			return nil, false, ErrBudget
		}
		var throttled time.Duration
		if !shared {
			answers, wait, err := cluster.fetchRecords(ctx, leader, []RecordsFrom{from}, most, committed)
			if err != nil {
				return nil, false, err
			}
			if answer, throttled = answers[from.PartitionID], wait; answer == nil {
				return nil, false, ErrLeftOut
			}
		}
		if err := kerr.ErrorForCode(answer.ErrorCode); err != nil {
			return nil, false, err
		}
		options := kgo.ProcessFetchPartitionOpts{Topic: from.Topic, Partition: from.Partition, Offset: from.At}
		if committed {
			options.IsolationLevel = kgo.ReadCommitted()
		}
		found, next := kgo.ProcessFetchPartition(options, answer, inflater, nil)
		read += len(answer.RecordBatches)
		left.Add(-int64(len(answer.RecordBatches)))
		switch {
		case len(found.Records) > 0 && found.Records[0].Offset >= end:
			return nil, !committed, nil
		case len(found.Records) > 0:
			return found.Records, !committed, nil
		case next > from.At:
			from.At, most = next, moreRecordBytes
		case committed && answer.LastStableOffset >= 0 && from.At >= answer.LastStableOffset:
			committed = false // from here on transactions are open
		case shared: // the batch was cut off, or the request was full
		case found.Err != nil:
			return nil, false, found.Err
		case len(answer.RecordBatches) > 0:
			return nil, false, errors.New("the fetch response makes no progress")
		case throttled > 0: // a quota is used up, and the broker answers with nothing
			if !Pause(ctx, throttled) {
				return nil, false, ctx.Err()
			}
		case committed:
			committed = false
		default: // compaction leaves at least an empty batch
			return nil, false, errors.New("the broker did not return the record in time")
		}
		shared = false
	}
	return nil, !committed, nil
}

// fetchRecords reads from partitions, and returns how long the broker asks to wait before the next
// request. most is the number of bytes for each.
func (cluster *Cluster) fetchRecords(ctx context.Context, leader int32, wanted []RecordsFrom, most int32, committed bool) (map[PartitionID]*kmsg.FetchResponseTopicPartition, time.Duration, error) {
	req := fetchRequest(wanted, most)
	if committed {
		req.IsolationLevel = 1
	} else {
		req.MaxWaitMillis = int32(recordWait.Milliseconds())
	}
	return cluster.fetchWith(ctx, leader, req)
}

// fetchRequest asks for records, at most so many bytes of each partition.
func fetchRequest(wanted []RecordsFrom, most int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch = -1, -1 // a consumer, without a session
	req.MinBytes, req.MaxBytes = 1, most*int32(len(wanted))
	for _, from := range wanted {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != from.Topic {
			topic := kmsg.NewFetchRequestTopic()
			topic.Topic = from.Topic
			req.Topics = append(req.Topics, topic)
		}
		partition := kmsg.NewFetchRequestTopicPartition()
		partition.Partition, partition.FetchOffset = from.Partition, from.At
		partition.CurrentLeaderEpoch, partition.PartitionMaxBytes = -1, most
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, partition)
	}
	return req
}

// fetchWith sends a request of fetchRequest. It returns the answers by partition, and how long the
// broker asks to wait before the next request.
func (cluster *Cluster) fetchWith(ctx context.Context, leader int32, req *kmsg.FetchRequest) (map[PartitionID]*kmsg.FetchResponseTopicPartition, time.Duration, error) {
	resp, err := One[*kmsg.FetchResponse](ctx, cluster, leader, fetchByName{req})
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, 0, err
	}
	answers := map[PartitionID]*kmsg.FetchResponseTopicPartition{}
	for _, t := range resp.Topics {
		for i := range t.Partitions {
			one := &t.Partitions[i]
			answers[PartitionID{t.Topic, one.Partition}] = one
		}
	}
	return answers, time.Duration(resp.ThrottleMillis) * time.Millisecond, nil
}
