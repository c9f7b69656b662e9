// Package listoffsets lists the offsets of whole topics for resets and dead-letter topics. It is separate from
// package rpc so that importers of package inspect do not depend on kadm.
package listoffsets

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// List is like kadm's ListOffsetsAfterMilli, and also takes kgox.AtStart and kgox.AtEnd. Unlike kadm,
// it does not retry a leader that is down, which would use up the deadline of the other partitions.
// It sets no Timestamp or LeaderEpoch.
//
// A topic's error is in its partition -1. If a request fails, its partitions have that error, which is also
// returned along with the other offsets.
func List(ctx context.Context, client *kgo.Client, timestamp int64, topics ...string) (kadm.ListedOffsets, error) {
	return exchange.Await(ctx, func() (kadm.ListedOffsets, error) {
		metadata, err := rpc.New(client).Metadata(ctx, topics)
		if err != nil {
			return nil, err
		}
		l := &lister{client: client, listed: kadm.ListedOffsets{}}
		byLeader := map[int32][]rpc.PartitionID{}
		for _, topic := range metadata.Topics {
			if topic.Topic == nil {
				continue
			}
			if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
				l.add(kadm.ListedOffset{Topic: *topic.Topic, Partition: -1, Err: err})
				continue
			}
			for _, p := range topic.Partitions {
				byLeader[p.Leader] = append(byLeader[p.Leader], topicpart.Of(*topic.Topic, p.Partition))
			}
		}
		rpc.EachNode(wire.SortedKeys(byLeader), func(leader int32) {
			if timestamp >= 0 { // first, because a later end could be past a record that has arrived meanwhile
				l.list(ctx, leader, byLeader[leader], kgox.AtEnd)
			}
			l.list(ctx, leader, byLeader[leader], timestamp)
		})
		return l.listed, l.failure
	})
}

// A lister collects the results of concurrent ListOffsets requests.
type lister struct {
	client *kgo.Client

	mu      sync.Mutex
	listed  kadm.ListedOffsets
	failure error // of the first request that failed
}

// list reads the offsets of one leader's partitions. A partition without a record at the timestamp keeps its entry.
func (l *lister) list(ctx context.Context, leader int32, partitions []rpc.PartitionID, timestamp int64) {
	shards := l.send(ctx, leader, rpc.OffsetsRequest(partitions, func(rpc.PartitionID) int64 { return timestamp }))
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, shard := range shards {
		resp, err := rpc.As[*kmsg.ListOffsetsResponse](shard.Resp, shard.Err)
		if err != nil {
			l.fail(shard.Req.(*kmsg.ListOffsetsRequest), err)
			continue
		}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				err := kerr.ErrorForCode(p.ErrorCode)
				hasNoRecord := timestamp >= 0 && err == nil && p.Offset < 0
				if !hasNoRecord {
					l.add(kadm.ListedOffset{Topic: topic.Topic, Partition: p.Partition, Offset: p.Offset, Err: err})
				}
			}
		}
	}
}

// send tries the leader directly. Unless that succeeds or the leader is down, the client routes and retries the request.
func (l *lister) send(ctx context.Context, leader int32, req *kmsg.ListOffsetsRequest) []kgo.ResponseShard {
	if leader < 0 {
		return l.client.RequestSharded(ctx, req)
	}
	broker := l.client.Broker(int(leader))
	resp, err := req.RequestWith(ctx, broker)
	lostConnection := rpc.IsUnreachable(err) && !isDialError(err)
	if lostConnection { // it may be from before a crash
		resp, err = req.RequestWith(ctx, broker)
	}
	succeeded := err == nil && !hasRetriableError(resp)
	if succeeded || l.isDown(err) {
		return []kgo.ResponseShard{{Req: req, Resp: resp, Err: err}}
	}
	return l.client.RequestSharded(ctx, req)
}

// isDown reports whether a broker, or a proxy in front of it, refuses a new connection or closes it at once.
func (l *lister) isDown(err error) bool {
	if network, ok := errors.AsType[*net.OpError](err); ok && network.Op == "dial" {
		return !network.Timeout()
	}
	_, closedAtOnce := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return closedAtOnce && !kgox.Value[bool](l.client, kgo.AlwaysRetryEOF)
}

func isDialError(err error) bool {
	network, ok := errors.AsType[*net.OpError](err)
	return ok && network.Op == "dial"
}

func hasRetriableError(resp *kmsg.ListOffsetsResponse) bool {
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if kerr.IsRetriable(kerr.ErrorForCode(p.ErrorCode)) {
				return true
			}
		}
	}
	return false
}

func (l *lister) fail(req *kmsg.ListOffsetsRequest, err error) {
	l.failure = cmp.Or(l.failure, err)
	for _, topic := range req.Topics {
		for _, p := range topic.Partitions {
			l.add(kadm.ListedOffset{Topic: topic.Topic, Partition: p.Partition, Offset: -1, Err: err})
		}
	}
}

func (l *lister) add(o kadm.ListedOffset) {
	if l.listed[o.Topic] == nil {
		l.listed[o.Topic] = map[int32]kadm.ListedOffset{}
	}
	l.listed[o.Topic][o.Partition] = o
}
