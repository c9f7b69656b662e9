package autobalance

import (
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// maxIdle is the load that an idle topic puts on a member at most, if it is spread by count.
const maxIdle = 0.02

// assign runs a on g, which has the weights of l. If a is assign.Balanced, idle topics are spread by count:
// their weights say nothing about the day on which they are used.
func (l *loads) assign(g assign.Group, a assign.Assignor) (assign.Plan, error) {
	b, isBalanced := a.(assign.Balanced)
	idle := assign.Group{Members: l.declared(g.Members)}
	topics := slices.Clone(g.Topics)
	coPartitioned := slices.Concat(b.CoPartition...)
	isSpread := make(map[string]bool)
	for i, t := range topics {
		needsSource := t.Source != "" && assign.IsPartial(b) // assign.Require
		isSeparable := !needsSource && !slices.Contains(coPartitioned, t.Name)
		if isBalanced && l.isIdle(t.Name) && isSeparable {
			t.Weights = nil
			topics[i].Weights = make([]float64, t.Partitions)
			idle.Topics = append(idle.Topics, t)
			isSpread[t.Name] = true
		}
	}
	if len(idle.Topics) == 0 || len(idle.Topics) == len(topics) || hasCaps(g) {
		return assign.NewReview(g).Assign(a)
	}
	spread, err := assign.NewReview(idle).Assign(a)
	if err != nil {
		return spread, err
	}
	// Balanced does not move a partition that has an owner and no weight.
	g.Topics = topics
	g.Members = slices.Clone(g.Members)
	for i := range g.Members {
		m := &g.Members[i]
		busy := slices.DeleteFunc(slices.Clone(m.Owned), func(tp assign.TopicPartitions) bool { return isSpread[tp.Topic] })
		m.Owned = append(busy, spread.Assignment[m.ID]...)
	}
	return assign.NewReview(g).Assign(a)
}

// isIdle reports whether a topic stays within maxIdle even on a member that gets its heaviest partitions. By
// count, a member gets at most ⌈partitions / members⌉.
func (l *loads) isIdle(topic string) bool {
	demands := l.topics[topic]
	perMember := float64((len(demands) + len(l.members) - 1) / max(len(l.members), 1))
	isBusy := func(d demand) bool { return (d.weight+d.catchUp)*perMember > maxIdle }
	return len(demands) > 0 && !slices.ContainsFunc(demands, isBusy)
}

// declared returns a copy of members with the capacities that they declare.
func (l *loads) declared(members []assign.Member) []assign.Member {
	members = slices.Clone(members)
	for i := range members {
		if m := l.members[members[i].ID]; m != nil {
			members[i].Capacity = m.declared
		}
	}
	return members
}

func hasCaps(g assign.Group) bool {
	return slices.ContainsFunc(g.Members, func(m assign.Member) bool { return m.MaxPartitions > 0 || m.MaxWeight > 0 })
}

// reassign returns the plan for a rebalance that the load did not cause, as when a member joins. Weights
// are noisy and moves have a price, so it balances counts unless that puts a member at risk.
func (l *loads) reassign(g assign.Group, b assign.Balanced) (assign.Plan, error) {
	if b.Tolerance == 0 && l.mean > 0 {
		// Tolerate any imbalance that puts nobody at risk: mean × (1 + tolerance) = risk.
		b.Tolerance = min(max(l.risk()/l.mean-1, assign.DefaultTolerance), maxTolerance)
	}
	weighted, err := l.assign(g, b)
	if err != nil || slices.ContainsFunc(g.Members, func(m assign.Member) bool { return m.MaxWeight > 0 || l.members[m.ID] == nil }) {
		return weighted, err
	}
	unweighted := assign.Group{Members: l.declared(g.Members), Topics: slices.Clone(g.Topics)}
	for i := range unweighted.Topics {
		unweighted.Topics[i].Weights = nil
	}
	counted, err := b.Assign(unweighted)
	if err != nil {
		return counted, err
	}
	owned := g.Ownership()
	// The weighted plan was fitted to the noise too, so only the counted plan gets the benefit of the doubt.
	if l.limited && l.burden(owned, weighted.Assignment, 0) < l.burden(owned, counted.Assignment, certainty)-minGain {
		return weighted, nil
	}
	return counted, nil
}

// burden returns the load that target puts on members above the level of risk, plus the price of its moves.
// It lowers each member's utilization by doubt standard errors.
func (l *loads) burden(owned, target assign.Assignment, doubt float64) (burden float64) {
	owners := owned.Owners()
	for _, id := range target.Members() {
		s := l.share(id, target[id], owners)
		utilization := s.steady - doubt*s.stdErr
		atRisk := max(utilization-l.risk(), 0)
		overload := max(utilization-1, 0) // atRisk has counted it once already
		burden += (atRisk + (overloadWeight-1)*overload + l.movePrice()*s.moved) * l.members[id].capacity
	}
	return burden
}
