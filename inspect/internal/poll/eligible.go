package poll

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// eligible is the state that a partition had when its ELR was read.
type eligible struct {
	epoch int32
	isr   []int32
}

// elrReader reads eligible leader replicas (KIP-966). Only partitions with an out-of-sync replica
// can have any, so it skips the others.
type elrReader struct {
	*watcher
	known map[rpc.PartitionID]eligible
	// next is the first partition that the previous poll did not reach.
	next rpc.PartitionID
	// unsupportedAt is the broker that lacks DescribeTopicPartitions. The ELR counts as empty until
	// another broker is used, which may be newer during an upgrade.
	unsupportedAt *int32
	// failing is set if the last request failed. The next one waits until due.
	failing bool
	due     time.Time
}

// elrBackoff is the backoff after a failure. It is long because metadata polling waits for this
// request, and a hung request blocks others on its connection.
const elrBackoff = 10 * time.Second

const (
	// elrBatchSize bounds the partitions per poll and per request. The brokers' default limit is
	// 2,000 (max.request.partition.size.limit).
	elrBatchSize = 1000
	// elrPages bounds the requests per poll. A page also includes unwanted partitions of the same
	// topics, so one may not be enough.
	elrPages = 2
)

func (e *elrReader) poll(ctx context.Context, node int32, partitions []watch.Partition) bool {
	if e.unsupportedAt != nil && *e.unsupportedAt != node {
		e.unsupportedAt = nil
		clear(e.known)
	}
	present := make(map[rpc.PartitionID]bool, len(e.known))
	wanted := map[rpc.PartitionID]watch.Partition{}
	for _, p := range partitions {
		name := rpc.PartitionID{Topic: p.Topic, Partition: p.Partition}
		previous, known := e.known[name]
		if known {
			present[name] = true
		}
		switch {
		case !p.Degraded() || p.LeaderEpoch == nil:
			delete(e.known, name)
		case known && previous.epoch == *p.LeaderEpoch && slices.Equal(previous.isr, p.ISR), len(wanted) >= elrBatchSize:
		default:
			wanted[name] = p
		}
	}
	maps.DeleteFunc(e.known, func(name rpc.PartitionID, _ eligible) bool { return !present[name] })
	if len(wanted) == 0 {
		if e.failing {
			e.failing = false
			return e.succeeded(ctx, subject{part: partELR}, time.Now(), noEvents)
		}
		return true
	}
	if time.Now().Before(e.due) {
		return true
	}
	found := make([]watch.Partition, 0, len(wanted))
	if e.unsupportedAt != nil {
		for _, p := range wanted {
			p.ELR, p.LastKnownELR = []int32{}, []int32{}
			found = append(found, p)
		}
	} else {
		found = e.fetch(ctx, node, wanted) // the next poll retries any that are missing
	}
	if len(found) == 0 {
		return true
	}
	for _, p := range found {
		e.known[rpc.PartitionID{Topic: p.Topic, Partition: p.Partition}] = eligible{*p.LeaderEpoch, p.ISR}
	}
	return e.send(ctx, func(d *watch.Differ) []watch.Event {
		d.Eligible(found)
		return nil
	})
}

// fetch reads up to elrPages pages, each starting at the first wanted partition not yet reached.
func (e *elrReader) fetch(ctx context.Context, node int32, wanted map[rpc.PartitionID]watch.Partition) []watch.Partition {
	names := slices.SortedFunc(maps.Keys(wanted), rpc.PartitionID.Compare)
	// Resume where the previous poll stopped, so that failing partitions cannot starve the rest.
	start, _ := slices.BinarySearchFunc(names, e.next, rpc.PartitionID.Compare)
	names = slices.Concat(names[start:], names[:start])
	found := []watch.Partition{}
	for range elrPages {
		if len(names) == 0 {
			break
		}
		first := names[0]
		var topics []string
		for _, name := range names {
			if name.Compare(first) >= 0 && !slices.Contains(topics, name.Topic) {
				topics = append(topics, name.Topic)
			}
		}
		slices.Sort(topics)
		req := rpc.PartitionsRequest(topics, &first).(*kmsg.DescribeTopicPartitionsRequest)
		req.ResponsePartitionLimit = elrBatchSize
		resp, began, err := sendLimited[*kmsg.DescribeTopicPartitionsResponse](ctx, e.watcher, node, true, metadataTimeout, req)
		if err != nil {
			err = e.checkUnsupported(ctx, node, req.Key(), err)
			p := problem.From(err, "", "read the eligible leader replicas, so the causes of elections may be unknown", "DESCRIBE on each topic")
			if errors.Is(err, kerr.UnsupportedVersion) {
				e.unsupportedAt = &node
			} else {
				e.failing = true
				e.due = time.Now().Add(elrBackoff)
				e.failed(ctx, subject{part: partELR}, began, p)
			}
			break
		}
		if e.failing {
			e.failing = false
			e.succeeded(ctx, subject{part: partELR}, began, noEvents)
		}
		passed := map[rpc.PartitionID]bool{first: true}
		for _, topic := range resp.Topics {
			if topic.Topic == nil || topic.ErrorCode != 0 {
				continue
			}
			for _, p := range topic.Partitions {
				name := rpc.PartitionID{Topic: *topic.Topic, Partition: p.Partition}
				want, ok := wanted[name]
				isRepeat := passed[name] && name != first
				if !ok || isRepeat || p.ErrorCode != 0 || p.LeaderEpoch < 0 {
					continue
				}
				passed[name] = true
				want.Leader = wire.Known(p.LeaderID)
				want.LeaderEpoch = wire.Known(p.LeaderEpoch)
				want.ISR = p.ISR
				want.ELR, want.LastKnownELR = wire.EmptyIfNil(p.EligibleLeaderReplicas), wire.EmptyIfNil(p.LastKnownELR)
				found = append(found, want)
			}
		}
		names = slices.DeleteFunc(names, func(name rpc.PartitionID) bool { return passed[name] })
		e.next = rpc.PartitionID{}
		if len(names) > 0 {
			e.next = names[0]
		}
	}
	return found
}
