package assign

import "slices"

// Sticky returns the "sticky" assignor (KIP-54). Partition counts are as even
// as subscriptions and Member.Refused allow, and as few partitions as possible
// change owner. Sticky finds the optimum for both goals, whereas Java's
// StickyAssignor approximates it.
//
// Sticky also spreads each topic over the members, by its choice of which
// partitions move and where they go. It never moves a partition only for this
// purpose. In a new group with equal subscriptions, the members' counts of each
// topic differ by at most one.
//
// Sticky ignores weights, capacities, caps and racks. A draining member gets no
// partitions, as long as the topic has another subscriber. It uses the
// algorithm of [Balanced] under the standard protocol name, so other Kafka
// clients can join the group.
func Sticky() Assignor { return sticky("sticky") }

// CooperativeSticky returns the "cooperative-sticky" assignor. It computes the
// same assignment as [Sticky], but moves partitions with the cooperative
// protocol (KIP-429); see [Withhold].
func CooperativeSticky() Assignor { return sticky("cooperative-sticky") }

// sticky is count-based Balanced under the given protocol name.
type sticky string

func (s sticky) Name() string { return string(s) }

func (s sticky) Assign(g Group) (Plan, error) {
	if err := g.Check(); err != nil {
		return Plan{}, err
	}
	members, topics := slices.Clone(g.Members), slices.Clone(g.Topics)
	for i := range members {
		m := &members[i]
		m.Capacity = 0
		m.MaxPartitions = 0
		m.MaxWeight = 0
	}
	for i := range topics {
		topics[i].Weights = nil
	}
	return Balanced{IgnoreTopics: true, IgnoreRacks: true}.Assign(Group{Members: members, Topics: topics})
}
