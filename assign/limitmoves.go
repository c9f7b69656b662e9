package assign

// LimitMoves wraps an assignor to limit how many partitions change owner in one
// rebalance. The argument most is the limit; values below 1 mean 1. The wrapper
// runs the assignor, but makes only some of the moves that it proposes,
// starting with the members that have the most partitions. Later rebalances
// make the remaining moves. The wrapper keeps the assignor's name.
//
// This also works for an assignor that ignores current ownership, such as
// [Range]: each rebalance brings the group closer to that assignor's plan.
// Partition counts can be uneven until the plan is reached.
//
// The limit does not apply to a partition that has no owner, or whose owner is
// draining or no longer subscribes to the topic. The wrapper returns a plan
// unchanged if it is invalid (see [Validate]) or comes from a [Partial]
// assignor.
//
// With [Balanced], use [Balanced.MaxMoves] instead, which also respects its
// constraints.
func LimitMoves(a Assignor, most int) Assignor {
	if IsPartial(a) {
		return a
	}
	return New(a.Name(), func(g Group) (Plan, error) {
		plan, err := a.Assign(g)
		if err != nil || len(plan.Withheld) > 0 || plan.Partial || Validate(g, plan) != nil {
			return plan, err
		}
		p := newProblem(g, &Balanced{})
		for id, list := range plan.Assignment {
			m := int32(p.ix.memberNumber[id])
			for _, tp := range list {
				for _, n := range tp.Partitions {
					p.placed[p.ix.topicNumber[tp.Topic]][n] = m
				}
			}
		}
		p.limitMoves(max(most, 1), p.uniform(), true)
		p.unmet = nil
		limited := p.plan()
		limited.Unmet, limited.Data = plan.Unmet, plan.Data
		return limited, nil
	})
}
