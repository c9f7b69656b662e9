package rpc

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/leaders"
)

// Lookups is what the leader lookups of one call have learned about the brokers. It is safe for concurrent use.
type Lookups struct {
	mu       sync.Mutex
	silent   []int32 // they are not asked again, so that they delay the call only once
	outdated []problem.Problem
}

// TrackLookups returns a copy of the Cluster for one call, whose leader lookups share their findings. If the client
// has not been used yet, the first lookup connects to all brokers.
func (cluster *Cluster) TrackLookups() (*Cluster, *Lookups) {
	tracking := *cluster
	tracking.lookups = new(Lookups)
	return &tracking, tracking.lookups
}

// Warnings returns a problem for each broker that was found to have outdated metadata.
func (l *Lookups) Warnings() []problem.Problem {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.outdated)
}

func (l *Lookups) addSilent(nodes []int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.silent = append(l.silent, nodes...)
}

func (l *Lookups) withoutSilent(brokers []kmsg.MetadataResponseBroker) []kmsg.MetadataResponseBroker {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(brokers, func(b kmsg.MetadataResponseBroker) bool { return slices.Contains(l.silent, b.NodeID) })
}

// findOutdated asks all brokers for a topic whose leaders they disagreed on, and notes those that are still behind the
// newest response. The others had only not heard of a recent election.
func (l *Lookups) findOutdated(ctx context.Context, cluster *Cluster, topic string, newest kmsg.Response) {
	if len(l.Warnings()) > 0 {
		return
	}
	ctx, cancelStep := Step(ctx, Third)
	defer cancelStep()
	ctx, cancel := context.WithTimeout(ctx, stragglerWait)
	defer cancel()
	// Only itself lists a fenced broker, so it may be known only as a seed.
	nodes := slices.Concat(NodesOf(l.withoutSilent(cluster.knownBrokers())), kgox.SeedNodes(cluster.client))
	responses, _ := fanOut(ctx, nodes, 0, func(ctx context.Context, node int32) (*kmsg.MetadataResponse, error) {
		return once[*kmsg.MetadataResponse](ctx, cluster, node, MetadataRequest([]string{topic}))
	})

	var brokers, seeds []problem.Problem
	addresses := kgox.Seeds(cluster.client)
	for _, node := range wire.SortedKeys(responses) {
		switch seed := int(node) - int(kgox.SeedNode(0)); {
		case !leaders.IsBehind(responses[node], newest):
		case node >= 0:
			brokers = append(brokers, outdatedProblem(fmt.Sprintf("broker %d", node)))
		case seed < len(addresses):
			seeds = append(seeds, outdatedProblem("broker "+addresses[seed]))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outdated = brokers
	if len(brokers) == 0 {
		l.outdated = seeds
	}
}

func outdatedProblem(broker string) problem.Problem {
	return problem.Problem{
		Code: problem.NoController, Target: broker,
		Message: broker + " has outdated metadata, so the leaders are taken from another broker; clients that use it can stall or rewind, so check its connection to the controllers, or stop it",
	}
}
