package rpc

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
)

// LookupGrounds are a caller's reasons to send FindCoordinator although metadata does not show the
// state topic. The zero value has none.
type LookupGrounds struct {
	// MayCreate: the user allows the topic to be created.
	MayCreate bool
	// HasGroups: a broker has listed a group, or has responded as a group's coordinator.
	HasGroups bool
	// NoAlternative: the client routes the caller's requests, so the caller cannot use
	// [Cluster.CoordinatorsByDescribing].
	NoAlternative bool
}

// MayFindCoordinator decides whether FindCoordinator may be sent. That request makes the brokers
// create the topic if it does not exist.
func (t *StateTopic) MayFindCoordinator(grounds LookupGrounds) bool {
	switch {
	case grounds.MayCreate:
		return true
	case t.Hidden:
		return grounds.HasGroups
	case t.Absent:
		// The service probably conceals the topic, but groups can also outlive a deleted topic briefly.
		return grounds.HasGroups && grounds.NoAlternative
	}
	return true
}

// locate finds the coordinators of groups, with FindCoordinator if that may be sent. If
// __consumer_offsets is hidden, the caller must have seen a group. The result has an entry for every group.
func (cluster *Cluster) locate(ctx context.Context, groups []string) map[string]CoordinatorOrProblem {
	topic, metadata, err := cluster.OffsetsTopicAndBrokers(ctx)
	var at map[string]int32
	var failed map[string]error
	switch {
	case err != nil:
	case topic.MayFindCoordinator(LookupGrounds{HasGroups: true}):
		return cluster.FindCoordinators(ctx, groups)
	default:
		describing, cancel := Step(ctx, Half)
		defer cancel()
		at, failed = cluster.CoordinatorsByDescribing(describing, metadata.Brokers, groups)
	}
	found := make(map[string]CoordinatorOrProblem, len(groups))
	for _, group := range groups {
		if node, ok := at[group]; ok {
			found[group] = CoordinatorOrProblem{Node: &node}
			continue
		}
		found[group] = GroupKind.lookupFailed(group, cmp.Or[error](err, failed[group], kerr.CoordinatorNotAvailable))
	}
	return found
}
