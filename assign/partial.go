package assign

// Partial wraps an assignor that deliberately leaves some partitions
// unassigned, which [Validate] would otherwise reject. The wrapper sets
// [Plan.Partial] in each plan, and keeps the assignor's name. No member
// consumes the unassigned partitions.
//
// If a plan assigns some of a topic and none of its retry topic (see
// [Topic.Source]), the leader of package member gives the retry partitions to
// the topic's owners, before it calls OnPlan.
//
// If a partial assignor fails during a rebalance, package member keeps the
// current owners and leaves all other partitions unassigned.
func Partial(a Assignor) Assignor { return partial{a} }

// IsPartial reports whether the assignor may leave partitions unassigned, because
// it was returned by [Partial] or [Require].
func IsPartial(a Assignor) bool {
	switch a := a.(type) {
	case partial:
		return true
	case moveLimiter:
		return IsPartial(a.wrapped)
	}
	return asBalanced(a).required
}

type partial struct{ Assignor }

// Unwrap lets package member check the settings of the wrapped assignor.
func (a partial) Unwrap() Assignor { return a.Assignor }

func (a partial) Assign(g Group) (Plan, error) {
	plan, err := call(a.Assignor, g)
	plan.Partial = true
	return plan, err
}
