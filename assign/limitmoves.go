package assign

import "slices"

// LimitMoves wraps an assignor to limit how many partitions change owner in one
// rebalance. The second argument is the limit; values below 1 mean 1. If the
// assignor proposes more moves than that, the wrapper first moves partitions
// off the members that have the most. Later rebalances make the remaining
// moves; see [Plan.Postponed]. The wrapper keeps the assignor's name.
//
// This also works for an assignor that ignores current ownership, such as
// [Range]: each rebalance brings the group closer to that assignor's plan.
// Partition counts can be uneven until the plan is reached.
//
// LimitMoves moves single partitions. If the assignor keeps topics
// co-partitioned, equal partition numbers can be on different members between two
// plans, and a join misses matches meanwhile. The next plan makes those moves
// first; see [Plan.Split]. If that is not acceptable, use
// [Balanced.CoPartition] with [Balanced.MaxMoves], which moves them together.
// An assignor whose plan keeps changing with the ownership can prevent those
// moves from ending. The leader then stops, and reports that in its Health.Err.
//
// If the assignor gives a member a partition that it refuses (see
// [Member.Refused]), no owned partition with that number moves to that member.
//
// The limit does not apply to a partition that has no owner, or whose owner is
// draining or no longer subscribes to the topic. Nor does it apply to an
// invalid plan (see [Validate]) or to the plan of a [Partial] assignor.
//
// With [Balanced], use [Balanced.MaxMoves] instead, unless you also want to
// postpone the moves that a pin, a rule or a cap requires. If a is the result of
// [Prefer] or [Require], the moves that its rule requires come first. A partition
// that Require leaves unassigned is revoked at once.
func LimitMoves(a Assignor, most int) Assignor {
	if _, isWrapped := a.(partial); isWrapped {
		return a
	}
	limit := func(g Group) (Plan, error) {
		plan, err := call(a, g)
		isRequired := IsPartial(a)
		isExempt := len(plan.Withheld) > 0 || (plan.Partial && !isRequired)
		if err != nil || isExempt || Validate(g, plan) != nil {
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
		if !isRequired { // the leader undoes none of its moves
			p.dropRefusedMoves()
		}
		p.split = p.findSplitNumbers()
		p.ruled = p.findRuledMoves(asBalanced(a).rule)
		p.limitMoves(max(most, 1), p.uniform(), true)
		p.unmet = nil
		limited := p.plan()
		limited.Unmet, limited.Data = plan.Unmet, plan.Data
		limited.Partial = plan.Partial
		limited.Postponed += plan.Postponed
		limited.Split = limited.Split || plan.Split
		return limited, nil
	}
	return moveLimiter{assignorFunc{a.Name(), limit}, a}
}

type moveLimiter struct {
	assignorFunc
	wrapped Assignor
}

// Unwrap lets package member check the settings of the wrapped assignor.
func (a moveLimiter) Unwrap() Assignor { return a.wrapped }

// splitNumbers says, by topic and partition, whether a partition that has not moved yet is apart from the same
// number in a co-partitioned topic. Co-partitioned topics share one slice.
type splitNumbers [][]bool

// findSplitNumbers takes topics of several partitions for co-partitioned if they are placed alike. Each lane must
// be one topic.
func (p *problem) findSplitNumbers() splitNumbers {
	split := make(splitNumbers, len(p.placed))
	for t, placed := range p.placed {
		first := slices.IndexFunc(p.placed[:t], func(other []int32) bool { return slices.Equal(placed, other) })
		if first < 0 || len(placed) == 1 {
			split[t] = make([]bool, len(placed))
			continue
		}
		split[t] = split[first]
		for n := range placed {
			if p.owner[t][n] != p.owner[first][n] {
				split[t][n] = true
			}
		}
	}
	return split
}

// dropRefusedMoves reverts the moves that the leader would undo because of a refusal. They would use up the
// limit of every plan. Each lane must be one topic.
func (p *problem) dropRefusedMoves() {
	for m, member := range p.ix.members {
		isPlaced := func(topic int, n int32) bool {
			return n >= 0 && int(n) < len(p.placed[topic]) && p.placed[topic][n] == int32(m)
		}
		var numbers []int32
		for _, refused := range member.Refused {
			if t, known := p.ix.topicNumber[refused.Topic]; known {
				for _, n := range refused.Partitions {
					if isPlaced(t, n) && !slices.Contains(numbers, n) {
						numbers = append(numbers, n)
					}
				}
			}
		}
		for _, n := range numbers {
			for t := range p.placed {
				if isPlaced(t, n) && p.owner[t][n] != unassigned {
					p.placed[t][n] = p.owner[t][n]
				}
			}
		}
	}
}
