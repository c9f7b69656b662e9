package assign

// LimitMoves wraps the assignor a to limit how many partitions change owner in
// one plan. The argument most is that limit, and must be at least 1. Each plan
// moves partitions toward the target assignment that the wrapped assignor
// computes, starting with the fullest members, and later rebalances continue
// from there. The wrapper keeps the assignor's name.
//
// If the target does not depend on current ownership, as with [Range], the
// group reaches it once enough rebalances have made all the moves. Partition
// counts can be less even in the meantime.
//
// Unowned partitions go directly to their target. So do partitions whose owner
// is draining or no longer subscribed, and these moves do not count. If the
// wrapped assignor returns an invalid plan (see [Validate]), that plan is
// returned unchanged. A [Partial] assignor is not limited.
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
