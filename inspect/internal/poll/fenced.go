package poll

import (
	"context"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/watch"
)

// dropFenced removes the fenced brokers that a migrating metadata source still lists. It follows
// the rule of [rpc.Cluster.ListedButFenced], within the rate limit. A broker stays removed until
// it rejoins an ISR, so that a dead host delays only one poll.
func (a *metadataPoller) dropFenced(ctx context.Context, snapshot *watch.PartitionsLook) {
	source := *a.node
	outOfSync := rpc.OutOfSync(snapshot.Brokers, snapshot.Partitions, func(p watch.Partition) (*int32, []int32, []int32) {
		return p.Leader, p.Replicas, p.ISR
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

func (w *watcher) isMigrating(ctx context.Context, node int32) (bool, error) {
	if !w.limiter.Wait(ctx, node, true) {
		return false, ctx.Err()
	}
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	return rpc.IsMigrating(ctx, w.Client.Broker(int(node)))
}
