package poll

import (
	"context"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/watch"
)

// dropFenced removes the fenced brokers that a migrating metadata source still lists. It follows
// the rule of [rpc.Cluster.ListedButFenced], within the rate limit. A broker stays removed until
// it rejoins an ISR, so that a dead host delays only one poll.
func (a *metadataPoller) dropFenced(ctx context.Context, resp *kmsg.MetadataResponse, snapshot *watch.PartitionsLook) {
	source := *a.node
	outOfSync := rpc.OutOfSync(snapshot.Brokers, partitionsIn(resp), func(p kmsg.MetadataResponseTopicPartition) (bool, []int32, []int32) {
		return p.Leader >= 0, p.Replicas, p.ISR
	})
	a.fenced = slices.DeleteFunc(outOfSync, func(node int32) bool {
		switch {
		case node == source:
			return true
		case slices.Contains(a.fenced, node):
			return false
		case a.notMigrating:
			return true
		}
		migrating, err := a.isMigrating(ctx, source)
		if !migrating {
			a.notMigrating = err == nil
			return true
		}
		_, err = a.isMigrating(ctx, node)
		return err == nil
	})
	snapshot.Brokers = slices.DeleteFunc(snapshot.Brokers, func(node int32) bool { return slices.Contains(a.fenced, node) })
}

// partitionsIn yields the partitions of the topics without an error.
func partitionsIn(resp *kmsg.MetadataResponse) iter.Seq[kmsg.MetadataResponseTopicPartition] {
	return func(yield func(kmsg.MetadataResponseTopicPartition) bool) {
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if topic.ErrorCode == 0 && !yield(p) {
					return
				}
			}
		}
	}
}

func (w *watcher) isMigrating(ctx context.Context, node int32) (bool, error) {
	if !w.limiter.Wait(ctx, node, true) {
		return false, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	return rpc.IsMigrating(ctx, w.Client, w.Client.Broker(int(node)))
}
