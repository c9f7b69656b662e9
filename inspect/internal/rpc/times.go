package rpc

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/kgox"
)

// OffsetsAfter returns, for each partition, the offset and timestamp of the first record at or
// after the given time in milliseconds. The offset is negative if there is no such record.
// Partitions are omitted if they have an error, or their leader cannot find that record. It requires
// DESCRIBE on the topics.
func (cluster *Cluster) OffsetsAfter(ctx context.Context, leader int32, times map[PartitionID]int64) (kgox.Listed, error) {
	send := kgox.Leader(func(req *kmsg.ListOffsetsRequest) (*kmsg.ListOffsetsResponse, error) {
		return One[*kmsg.ListOffsetsResponse](ctx, cluster, leader, req)
	})
	partitions := slices.SortedFunc(maps.Keys(times), PartitionID.Compare)
	found, err := send.List(kgox.OffsetsRequest(partitions, func(p PartitionID) int64 { return times[p] }))
	maps.DeleteFunc(found, func(_ PartitionID, p *kmsg.ListOffsetsResponseTopicPartition) bool {
		return p.ErrorCode != 0 || p.Offset == kgox.AtStart
	})
	return found, err
}

// ScanForTime completes a result of [Cluster.Logs]. Where a leader cannot find the first record at or after the time,
// it reads a wanted partition from its start, within [DefaultLogBudget]. That requires READ on the topic.
func (cluster *Cluster) ScanForTime(ctx context.Context, topics map[string]*TopicLeaders, logs map[PartitionID]Log, wanted []PartitionID, millis int64) {
	ctx, cancel := Step(ctx, Half)
	defer cancel()
	byLeader := map[int32][]PartitionID{}
	for _, p := range wanted {
		if logs[p].AfterErr != nil {
			leader := LeaderIn(topics, p)
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	unscanned := maps.Clone(logs)
	var mu sync.Mutex
	EachNode(wire.SortedKeys(byLeader), func(leader int32) {
		for _, p := range byLeader[leader] {
			log := cluster.scanForTime(ctx, leader, p, unscanned[p], millis)
			mu.Lock()
			logs[p] = log
			mu.Unlock()
		}
	})
}

func (cluster *Cluster) scanForTime(ctx context.Context, leader int32, p PartitionID, log Log, millis int64) Log {
	inflater, err := cluster.Inflater()
	if err != nil {
		log.AfterErr = err
		return log
	}
	reader := LogReader{Cluster: cluster, Node: leader, Topic: p.Topic, Partition: p.Partition, Budget: DefaultLogBudget, Inflater: inflater}
	first, err := reader.first(ctx, log.Start, log.End, func(r *kgo.Record) bool { return r.Timestamp.UnixMilli() >= millis })
	log.AfterErr = err
	if first != nil {
		log.After, log.AfterMillis = first.Offset, first.Timestamp.UnixMilli()
	} else if err == nil {
		log.After = log.End
	}
	return log
}

// OffsetAt returns the first offset at or after a time, limited to the range from low to end. The log's timestamps
// must rise, as those of __consumer_offsets do.
func (l *LogReader) OffsetAt(ctx context.Context, at time.Time, low, end int64) (int64, error) {
	millis := max(at.UnixMilli(), 0)
	offset, err := l.listOffset(ctx, millis)
	if !errors.Is(err, errNoOffset) {
		return min(max(low, offset), end), err
	}
	// Kafka's search ends at a segment that compaction has emptied, so bisect the records. Usually it is right, and
	// the last record shows that.
	l.oneBatch = true
	defer func() { l.oneBatch = false }()
	for probe := end - 1; low < end; probe = low + (end-low)/2 {
		first, err := l.first(ctx, probe, end, func(*kgo.Record) bool { return true })
		if err != nil {
			return end, err
		}
		if first != nil && first.Timestamp.UnixMilli() < millis {
			low = first.Offset + 1
		} else {
			end = probe
		}
	}
	return end, nil
}

// first returns the first matching record in [low, end), or nil.
func (l *LogReader) first(ctx context.Context, low, end int64, matches func(*kgo.Record) bool) (*kgo.Record, error) {
	var first *kgo.Record
	var left LogBudget
	err := l.Scan(ctx, low, end, func(r *kgo.Record) {
		if first == nil && matches(r) {
			first, left = r, l.Budget
			l.Budget = LogBudget{} // ends the scan without canceling a request
		}
	})
	if first == nil {
		return nil, err
	}
	l.Budget = left
	return first, nil
}
