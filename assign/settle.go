package assign

import (
	"errors"
	"fmt"
	"math"
)

// ErrUnsettled is wrapped by the error that [Settle] returns if partitions are
// still withheld when the rebalance limit is reached.
var ErrUnsettled = errors.New("the group has not settled")

// Settle simulates the rebalances of a cooperative group (KIP-429) until no
// partition is withheld. It returns the final plan and the number of
// rebalances, which is 1 if nothing had to be withheld. In each rebalance,
// [Withhold] holds back the partitions that change owner, and their old owners
// revoke them. Membership does not change, and g is not modified.
//
// Settle calls the assignor once and reuses its result in the follow-up
// rebalance, as package member does. An assignor that follows the [Assignor]
// contract therefore settles in at most two rebalances.
//
// limit is the maximum number of rebalances; 0 or less means 10. If partitions
// are still withheld at the limit, Settle returns the last plan and an error
// that wraps [ErrUnsettled]. An assignor that sets [Plan.Withheld] itself
// always causes this error. If the assignor fails or returns an invalid plan (a
// [*PlanError]), Settle returns that error and rounds is 0.
func Settle(g Group, a Assignor, limit int) (plan Plan, rounds int, err error) {
	if limit <= 0 {
		limit = 10
	}
	target, err := call(a, g)
	if err != nil {
		return Plan{}, 0, fmt.Errorf("assignor %q failed: %w", a.Name(), err)
	}
	if err := Validate(g, target); err != nil {
		return Plan{}, 0, fmt.Errorf("assignor %q: %w", a.Name(), err)
	}
	for rounds < limit {
		rounds++
		plan = Withhold(g, target)
		plan.Unmet = target.Unmet
		if len(plan.Withheld) == 0 {
			return plan, rounds, nil
		}
		g = g.adopt(plan)
	}
	first := plan.Withheld[0]
	return plan, rounds, fmt.Errorf("%w: %d partitions are still withheld in rebalance %d, such as %s[%d] from %s; raise the limit, or check whether the assignor itself withholds partitions",
		ErrUnsettled, len(plan.Withheld), rounds, first.Topic, first.Partition, first.Member)
}

// adopt returns g at the next rebalance: every member claims its partitions from plan, in a new
// generation. The result shares everything except the claims with g.
func (g Group) adopt(plan Plan) Group {
	generation := int32(0)
	for i := range g.Members {
		generation = max(generation, g.Members[i].Generation)
	}
	if generation < math.MaxInt32 {
		generation++
	}
	members := make([]Member, len(g.Members))
	for i, m := range g.Members {
		m.Owned, m.Generation = plan.Assignment[m.ID], generation
		members[i] = m
	}
	return Group{Members: members, Topics: g.Topics}
}
