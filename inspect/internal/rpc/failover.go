package rpc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/internal/exchange"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	// fencingPoll is the interval of the checks whether a broker that does not respond has been fenced.
	fencingPoll = 2 * time.Second
	// failoverTime is how long KRaft can take to fence a broker: its session of nine seconds, which starts
	// again after an election if the broker was also the controller.
	failoverTime = 20 * time.Second
)

// errFenced is the error of a request to a broker that the cluster no longer lists.
var errFenced = fmt.Errorf("the broker is down: %w", kerr.CoordinatorNotAvailable)

// AwaitFailover returns a copy of the Cluster whose requests to an unreachable coordinator or partition leader are
// repeated until it is fenced. They share one deadline, so a broker that stays unreachable delays a call only once.
func (cluster *Cluster) AwaitFailover() *Cluster {
	awaiting := *cluster
	awaiting.failoverUntil = time.Now().Add(failoverTime)
	return &awaiting
}

func (cluster *Cluster) awaitsFailover() bool { return time.Now().Before(cluster.failoverUntil) }

// unlessFenced calls send, which sends requests to a broker. A broker that has crashed or hangs cannot say that
// its groups and partitions have moved. So once the cluster no longer lists it, send is canceled, and the error
// is errFenced.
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
	for isDisconnected(err) && cluster.awaitsFailover() && xtime.Sleep(sending, coordinatorPause) {
		value, err = send(sending)
	}
	cancel()
	polling.Wait()

	if !isUnanswered(err) || ctx.Err() != nil {
		return value, err
	}
	if fenced || cluster.isFenced(ctx, node) {
		err = problem.BrokerError{Node: node, Err: errFenced}
	}
	return value, err
}

// throughFailover is unlessFenced if the cluster awaits a failover. Otherwise it only calls send, because the checks
// would delay a partial answer.
func throughFailover[T any](ctx context.Context, cluster *Cluster, node int32, send func(context.Context) (T, error)) (T, error) {
	if !cluster.awaitsFailover() {
		return send(ctx)
	}
	return unlessFenced(ctx, cluster, node, send)
}

// LeadersAfterFailover looks up the leaders of topics again if the cluster awaits a failover, because a request since the
// last lookup may have outlasted one.
func (cluster *Cluster) LeadersAfterFailover(ctx context.Context, topics map[string]*TopicLeaders) map[string]*TopicLeaders {
	if !cluster.awaitsFailover() {
		return topics
	}
	ctx, cancel := Optional(ctx)
	defer cancel()
	latest := maps.Clone(topics)
	for name, topic := range cluster.Leaders(ctx, wire.SortedKeys(topics), nil).ByName {
		if topic.Err == nil {
			latest[name] = topic
		}
	}
	return latest
}

// isDisconnected reports whether err may come from a broker that has crashed or hangs.
func isDisconnected(err error) bool { return isUnanswered(err) && exchange.IsTransient(err) }

// isUnanswered reports whether a request failed without a Kafka error code.
func isUnanswered(err error) bool {
	_, hasCode := errors.AsType[*kerr.Error](err)
	return err != nil && !hasCode
}

// isFenced reports whether Metadata omits a broker. It returns false if that request fails.
func (cluster *Cluster) isFenced(ctx context.Context, node int32) bool {
	ctx, cancel := Optional(ctx)
	defer cancel()
	metadata, err := cluster.Metadata(ctx, []string{})
	return err == nil && !slices.Contains(NodesOf(metadata.Brokers), node)
}
