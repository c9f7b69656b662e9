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

// eligible is the state that a partition had when its ELR was read. The ELR is read again only
// after that state has changed.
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

// poll reads the outdated ELRs from node, and passes them to the differ. The next poll retries any that it
// misses. Like send, it returns false if ctx was done before it could deliver a result.
func (e *elrReader) poll(ctx context.Context, node int32, partitions []watch.Partition) bool {
	if e.unsupportedAt != nil && *e.unsupportedAt != node {
		e.unsupportedAt = nil
		clear(e.known)
	}
	e.forgetRecovered(partitions)
	wanted := e.outdated(partitions)
	if len(wanted) == 0 {
		return e.clearFailure(ctx, time.Now())
	}
	if time.Now().Before(e.due) {
		return true
	}
	var found []watch.Partition
	if e.unsupportedAt == nil {
		found = e.fetch(ctx, node, wanted)
	} else {
		for _, p := range wanted {
			p.ELR, p.LastKnownELR = []int32{}, []int32{}
			found = append(found, p)
		}
	}
	if len(found) == 0 {
		return true
	}
	for _, p := range found {
		e.known[partitionID(p)] = eligible{*p.LeaderEpoch, p.ISR}
	}
	return e.send(ctx, func(d *watch.Differ) []watch.Event {
		d.Eligible(found)
		return nil
	})
}

func partitionID(p watch.Partition) rpc.PartitionID {
	return rpc.PartitionID{Topic: p.Topic, Partition: p.Partition}
}

func mayHaveELR(p watch.Partition) bool { return p.Degraded() && p.LeaderEpoch != nil }

// forgetRecovered drops the state of partitions that are in sync again, or deleted.
func (e *elrReader) forgetRecovered(partitions []watch.Partition) {
	kept := make(map[rpc.PartitionID]eligible, len(e.known))
	for _, p := range partitions {
		if state, known := e.known[partitionID(p)]; known && mayHaveELR(p) {
			kept[partitionID(p)] = state
		}
	}
	e.known = kept
}

// outdated returns up to elrBatchSize partitions whose ELR has not been read in their current state.
func (e *elrReader) outdated(partitions []watch.Partition) map[rpc.PartitionID]watch.Partition {
	wanted := map[rpc.PartitionID]watch.Partition{}
	for _, p := range partitions {
		if !mayHaveELR(p) {
			continue
		}
		previous, known := e.known[partitionID(p)]
		isCurrent := known && previous.epoch == *p.LeaderEpoch && slices.Equal(previous.isr, p.ISR)
		if !isCurrent {
			wanted[partitionID(p)] = p
		}
		if len(wanted) == elrBatchSize {
			break
		}
	}
	return wanted
}

// fetch reads up to elrPages pages, each starting at the first wanted partition not yet reached.
func (e *elrReader) fetch(ctx context.Context, node int32, wanted map[rpc.PartitionID]watch.Partition) (found []watch.Partition) {
	pending := slices.SortedFunc(maps.Keys(wanted), rpc.PartitionID.Compare)
	// Resume where the previous poll stopped, so that failing partitions cannot starve the rest.
	start, _ := slices.BinarySearchFunc(pending, e.next, rpc.PartitionID.Compare)
	pending = slices.Concat(pending[start:], pending[:start])
	for range elrPages {
		page := e.requestPage(ctx, node, pending)
		if page == nil {
			break
		}
		read := readELRs(page, wanted)
		found = slices.AppendSeq(found, maps.Values(read))

		pending = pending[1:] // even if it failed, or the next page would be the same
		pending = slices.DeleteFunc(pending, func(id rpc.PartitionID) bool {
			_, isRead := read[id]
			return isRead
		})
		if len(pending) == 0 {
			e.next = rpc.PartitionID{}
			break
		}
		e.next = pending[0]
	}
	return found
}

// requestPage returns the page that starts at pending[0]. If the request fails, it records why and returns nil.
func (e *elrReader) requestPage(ctx context.Context, node int32, pending []rpc.PartitionID) *kmsg.DescribeTopicPartitionsResponse {
	cursor := pending[0]
	var topics []string
	for _, id := range pending {
		if id.Compare(cursor) >= 0 { // a page does not wrap around
			topics = append(topics, id.Topic)
		}
	}
	slices.Sort(topics)
	topics = slices.Compact(topics)
	req := rpc.PartitionsRequest(topics, &cursor).(*kmsg.DescribeTopicPartitionsRequest)
	req.ResponsePartitionLimit = elrBatchSize
	resp, began, err := sendLimited[*kmsg.DescribeTopicPartitionsResponse](ctx, e.watcher, node, true, metadataTimeout, req)
	if err == nil {
		e.clearFailure(ctx, began)
		return resp
	}
	err = e.checkUnsupported(ctx, node, req.Key(), err)
	if errors.Is(err, kerr.UnsupportedVersion) {
		e.unsupportedAt = &node
		return nil
	}
	e.failing = true
	e.due = time.Now().Add(elrBackoff)
	p := problem.From(err, "", "read the eligible leader replicas, so the causes of elections may be unknown", "DESCRIBE on each topic")
	e.failed(ctx, subject{part: partELR}, began, p)
	return nil
}

// clearFailure clears an earlier failure, because a request succeeded or none is needed. Its result is that of poll.
func (e *elrReader) clearFailure(ctx context.Context, at time.Time) bool {
	if !e.failing {
		return true
	}
	e.failing = false
	return e.succeeded(ctx, subject{part: partELR}, at, noEvents)
}

// readELRs returns the wanted partitions of a page. It also takes their leader and ISR from the page, because
// the ELR belongs to that state, which may be newer than the metadata.
func readELRs(page *kmsg.DescribeTopicPartitionsResponse, wanted map[rpc.PartitionID]watch.Partition) map[rpc.PartitionID]watch.Partition {
	read := map[rpc.PartitionID]watch.Partition{}
	for _, topic := range page.Topics {
		if topic.Topic == nil || topic.ErrorCode != 0 {
			continue
		}
		for _, reported := range topic.Partitions {
			id := rpc.PartitionID{Topic: *topic.Topic, Partition: reported.Partition}
			p, isWanted := wanted[id]
			_, isRepeat := read[id]
			isValid := reported.ErrorCode == 0 && reported.LeaderEpoch >= 0
			if !isWanted || isRepeat || !isValid {
				continue
			}
			p.Leader = wire.Known(reported.LeaderID)
			p.LeaderEpoch = wire.Known(reported.LeaderEpoch)
			p.ISR = reported.ISR
			p.ELR = wire.EmptyIfNil(reported.EligibleLeaderReplicas)
			p.LastKnownELR = wire.EmptyIfNil(reported.LastKnownELR)
			read[id] = p
		}
	}
	return read
}
