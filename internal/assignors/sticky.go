package assignors

import (
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// TopicSticky is a member's default assignor: assign.CooperativeSticky, which also balances each topic.
type TopicSticky struct{}

// Name implements assign.Assignor.
func (TopicSticky) Name() string { return assign.CooperativeSticky().Name() }

// Assign implements assign.Assignor. It ignores weights, capacities, caps, classes and racks.
func (TopicSticky) Assign(g assign.Group) (assign.Plan, error) {
	// Even totals already balance a single topic, which then gets the same plan as from assign.CooperativeSticky.
	return assign.Balanced{IgnoreTopics: len(g.Topics) == 1, IgnoreRacks: true}.Assign(byCount(g))
}

// RackSticky is assign.CooperativeSticky with assign.Balanced.RacksFirst, as kgo.BalanceRacks selects it.
type RackSticky struct{}

// Name implements assign.Assignor.
func (RackSticky) Name() string { return assign.CooperativeSticky().Name() }

// Assign implements assign.Assignor. It ignores weights, capacities and caps.
func (RackSticky) Assign(g assign.Group) (assign.Plan, error) {
	return assign.Balanced{IgnoreTopics: true, RacksFirst: true}.Assign(byCount(g))
}

// Default returns the assignor of a member without Protocols. racks is kgo.BalanceRacks.
func Default(racks bool) assign.Assignor {
	if racks {
		return RackSticky{}
	}
	return TopicSticky{}
}

// byCount returns a group in which all members and all partitions count alike.
func byCount(g assign.Group) assign.Group {
	g.Members = slices.Clone(g.Members)
	for i := range g.Members {
		m := &g.Members[i]
		m.Capacity = 0
		m.MaxPartitions = 0
		m.MaxWeight = 0
	}
	g.Topics = slices.Clone(g.Topics)
	for i := range g.Topics {
		g.Topics[i].Weights = nil
		g.Topics[i].Class = ""
	}
	return g
}
