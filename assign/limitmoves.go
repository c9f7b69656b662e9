package assign

// LimitMoves wraps an assignor to limit how many partitions change owner in one
// rebalance. The second argument is the limit; values below 1 mean 1. If the
// assignor proposes more moves than that, the wrapper first moves partitions
// off the members that have the most. Later rebalances make the remaining
// moves. The wrapper keeps the assignor's name.
//
// This also works for an assignor that ignores current ownership, such as
// [Range]: each rebalance brings the group closer to that assignor's plan.
// Partition counts can be uneven until the plan is reached.
//
// The limit does not apply to a partition that has no owner, or whose owner is
// draining or no longer subscribes to the topic. Nor does it apply to an
// invalid plan (see [Validate]) or to the plan of a [Partial] assignor.
//
// With [Balanced], use [Balanced.MaxMoves] instead. Unlike LimitMoves, it never
// postpones a move that a pin or a cap requires.
func LimitMoves(a Assignor, most int) Assignor {
	if IsPartial(a) {
		return a
	}
	limit := func(g Group) (Plan, error) {
		plan, err := call(a, g)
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
	}
	return builtin{assignorFunc{a.Name(), limit}}
}
