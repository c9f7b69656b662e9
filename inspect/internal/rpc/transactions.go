package rpc

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// OpenTransactions identifies the transaction that begins at the given last stable offset of each
// partition (KIP-664). The result has every partition. Failures only leave fields nil, because the
// ACLs are optional.
func (cluster *Cluster) OpenTransactions(ctx context.Context, topics map[string]*TopicLeaders, stable map[PartitionID]int64) map[PartitionID]*watch.Transaction {
	open := make(map[PartitionID]*watch.Transaction, len(stable))
	byLeader := map[int32][]PartitionID{}
	for _, p := range slices.SortedFunc(maps.Keys(stable), PartitionID.Compare) {
		open[p] = &watch.Transaction{Offset: stable[p]}
		if leader := LeaderIn(topics, p); leader >= 0 {
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	var mu sync.Mutex
	byProducer := map[int64][]*watch.Transaction{}
	stepCtx, cancel := Step(ctx, Half)
	EachNode(slices.Collect(maps.Keys(byLeader)), func(leader int32) {
		producers := cluster.producersAt(stepCtx, leader, byLeader[leader], stable)
		mu.Lock()
		defer mu.Unlock()
		for p, id := range producers {
			open[p].ProducerID = &id
			byProducer[id] = append(byProducer[id], open[p])
		}
	})
	cancel()
	if len(byProducer) == 0 {
		return open
	}
	stepCtx, cancel = Step(ctx, Most)
	defer cancel()
	metadata, err := cluster.Metadata(stepCtx, []string{})
	if err != nil {
		return open
	}
	var brokers []int32
	for _, broker := range metadata.Brokers {
		brokers = append(brokers, broker.NodeID)
	}
	EachNode(brokers, func(node int32) {
		states := cluster.transactionsOf(stepCtx, node, slices.Sorted(maps.Keys(byProducer)))
		mu.Lock()
		defer mu.Unlock()
		for _, state := range states {
			if state.ErrorCode != 0 || state.StartTimestamp < 0 || state.State == "CompleteCommit" || state.State == "CompleteAbort" {
				continue
			}
			lasted := max(time.Since(time.UnixMilli(state.StartTimestamp)), 0)
			left := max(time.Duration(state.TimeoutMillis)*time.Millisecond-lasted, 0)
			for _, t := range byProducer[state.ProducerID] {
				t.ID = &state.TransactionalID
				t.OpenFor = new(watch.Millis(lasted))
				t.AbortsIn = new(watch.Millis(left))
			}
		}
	})
	return open
}

// producersAt returns the producers whose transactions begin at the last stable offsets of one
// leader's sorted partitions.
func (cluster *Cluster) producersAt(ctx context.Context, leader int32, partitions []PartitionID, stable map[PartitionID]int64) map[PartitionID]int64 {
	req := kmsg.NewPtrDescribeProducersRequest()
	for _, p := range partitions {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.Topic {
			topic := kmsg.NewDescribeProducersRequestTopic()
			topic.Topic = p.Topic
			req.Topics = append(req.Topics, topic)
		}
		topic := &req.Topics[len(req.Topics)-1]
		topic.Partitions = append(topic.Partitions, p.Partition)
	}
	resp, err := One[*kmsg.DescribeProducersResponse](ctx, cluster, leader, req)
	if err != nil {
		return nil
	}
	producers := map[PartitionID]int64{}
	for _, topic := range resp.Topics {
		for _, partition := range topic.Partitions {
			p := topicpart.Of(topic.Topic, partition.Partition)
			offset, wanted := stable[p]
			for _, producer := range partition.ActiveProducers {
				if wanted && producer.CurrentTxnStartOffset == offset {
					producers[p] = producer.ProducerID
				}
			}
		}
	}
	return producers
}

// transactionsOf describes the transactions of those producers that one broker coordinates.
func (cluster *Cluster) transactionsOf(ctx context.Context, node int32, producers []int64) []kmsg.DescribeTransactionsResponseTransactionState {
	list := kmsg.NewPtrListTransactionsRequest()
	list.ProducerIDFilters = producers
	listed, err := One[*kmsg.ListTransactionsResponse](ctx, cluster, node, list)
	if err != nil || len(listed.TransactionStates) == 0 {
		return nil
	}
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	for _, state := range listed.TransactionStates {
		describe.TransactionalIDs = append(describe.TransactionalIDs, state.TransactionalID)
	}
	described, err := One[*kmsg.DescribeTransactionsResponse](ctx, cluster, node, describe)
	if err != nil {
		return nil
	}
	return described.TransactionStates
}
