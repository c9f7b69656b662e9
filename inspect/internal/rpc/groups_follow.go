package rpc

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
)

// FollowGroups is like [Cluster.Groups], but lists once more if groups have moved meanwhile, because a group
// that moves between two brokers' responses may be in neither. metadata must include __consumer_offsets. The
// second result is the metadata that belongs to the listing.
//
// A move goes unnoticed if metadata already shows it, but the new coordinator has not begun to load the groups.
// Probing every partition on every call would show that, but needs DESCRIBE on groups that do not exist.
func (cluster *Cluster) FollowGroups(ctx context.Context, metadata *kmsg.MetadataResponse, wanted []string) (Listing, *kmsg.MetadataResponse) {
	listing := cluster.Groups(ctx, metadata.Brokers, wanted)
	before := OffsetsTopicFrom(metadata)
	hasFailover := slices.ContainsFunc(listing.Problems, func(p problem.Problem) bool { return errors.Is(p, errFenced) })
	claimsAllGroups := len(wanted) == 0 && len(listing.Problems) == 0
	mayHideMove := claimsAllGroups && before.Count != nil
	if !hasFailover && !mayHideMove {
		return listing, metadata
	}
	checking, cancel := Optional(ctx)
	defer cancel()
	after, latest, err := cluster.OffsetsTopicAndBrokers(checking)
	if err != nil {
		return listing, metadata
	}
	if !hasFailover && after.hasLeadersOf(before) {
		return listing, metadata
	}

	areLoaded := cluster.awaitLoaded(ctx, before, after)
	again := cluster.Groups(ctx, latest.Brokers, wanted)
	maps.Copy(listing.Groups, again.Groups)
	listing.Responded = max(listing.Responded, again.Responded)
	// A fenced broker stays an error unless its groups are known to have arrived elsewhere.
	if areLoaded || !hasFailover {
		listing.Problems = again.Problems
	}
	return listing, latest
}

// awaitLoaded waits for the new coordinators of the partitions that have moved, and reports whether all are known
// to be ready. Until a broker begins to load a partition, ListGroups silently omits its groups, whereas
// DescribeGroups returns NOT_COORDINATOR.
func (cluster *Cluster) awaitLoaded(ctx context.Context, before, after *OffsetsTopic) bool {
	if after.Count == nil {
		return false
	}
	ctx, cancel := Step(ctx, Half)
	defer cancel()
	probes := probesOfMoved(before, after)
	for _, result := range Coordinators(ctx, cluster, wire.SortedKeys(probes), probes, cluster.probe) {
		if result.Err != nil && !errors.Is(result.Err, kerr.GroupIDNotFound) {
			return false
		}
	}
	return true
}

// probesOfMoved returns a synthetic group name in each partition that has a new leader, mapped to that leader.
func probesOfMoved(before, after *OffsetsTopic) map[string]int32 {
	moved := map[int32]int32{}
	for partition := range *after.Count {
		leader := after.LeaderOf(partition)
		if leader != nil && *leader != before.Partitions[partition].Leader {
			moved[partition] = *leader
		}
	}
	probes := map[string]int32{}
	for i := 0; len(moved) > 0; i++ {
		name := probeName("groupkit", i)
		partition := offsetslog.Partition(name, *after.Count)
		if leader, isMoved := moved[partition]; isMoved {
			probes[name] = leader
			delete(moved, partition)
		}
	}
	return probes
}

// probe describes groups, and keeps only the errors.
func (cluster *Cluster) probe(ctx context.Context, node int32, groups []string) (map[string]GroupResult[struct{}], error) {
	resp, err := One[*kmsg.DescribeGroupsResponse](ctx, cluster, node, DescribeRequest(wire.TypeClassic, groups))
	if err != nil {
		return nil, err
	}
	results := map[string]GroupResult[struct{}]{}
	for _, g := range resp.Groups {
		results[g.Group] = GroupResult[struct{}]{Err: kerr.ErrorForCode(g.ErrorCode)}
	}
	return results, nil
}
