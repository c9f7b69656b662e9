package rpc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/internal/xtime"
)

// fencingPoll is the interval of the checks whether a coordinator that does not respond has been fenced.
const fencingPoll = 2 * time.Second

// unlessFenced calls send, which sends requests to a coordinator. A broker that has crashed or hangs cannot say
// that its groups have moved. So if the cluster no longer lists it, send is canceled, and the error is
// COORDINATOR_NOT_AVAILABLE.
func unlessFenced[T any](ctx context.Context, cluster *Cluster, node int32, send func(context.Context) (T, error)) (T, error) {
	sending, cancel := context.WithCancel(ctx)
	var fenced bool
	var polling sync.WaitGroup
	polling.Go(func() {
		defer cancel()
		for !fenced && xtime.Sleep(sending, fencingPoll) {
			fenced = cluster.isFenced(sending, node)
		}
	})
	value, err := send(sending)
	cancel()
	polling.Wait()

	_, responded := errors.AsType[*kerr.Error](err)
	if err == nil || responded || ctx.Err() != nil {
		return value, err
	}
	if fenced || cluster.isFenced(ctx, node) {
		err = fmt.Errorf("broker %d is down: %w", node, kerr.CoordinatorNotAvailable)
	}
	return value, err
}

// isFenced reports whether Metadata omits a broker. It returns false if that request fails.
func (cluster *Cluster) isFenced(ctx context.Context, node int32) bool {
	ctx, cancel := Optional(ctx)
	defer cancel()
	metadata, err := cluster.Metadata(ctx, []string{})
	return err == nil && !slices.Contains(NodesOf(metadata.Brokers), node)
}
