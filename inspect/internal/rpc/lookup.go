package rpc

import "context"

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

// relocate finds the coordinators of groups that have moved, if FindCoordinator may not be sent.
// mayFind reports that it may, and at is then nil.
func (cluster *Cluster) relocate(ctx context.Context, groups []string) (at map[string]int32, mayFind bool) {
	ctx, cancel := Step(ctx, Half)
	defer cancel()
	topic, metadata, err := cluster.OffsetsTopicAndBrokers(ctx)
	if err != nil {
		return nil, false
	}
	if topic.MayFindCoordinator(LookupGrounds{HasGroups: true}) {
		return nil, true
	}
	at, _ = cluster.CoordinatorsByDescribing(ctx, metadata.Brokers, groups) // the caller retries
	return at, false
}
