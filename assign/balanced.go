package assign

import (
	"cmp"
	"errors"
	"fmt"
)

// DefaultTolerance is the default for Balanced.Tolerance.
const DefaultTolerance = 0.05

// Exact is a value for Balanced.Tolerance. Balancing continues until no move
// would reduce the imbalance by more than 0.1% of the fair share. It moves more
// partitions and takes longer than the default.
const Exact = -1

// exactTolerance is the tolerance used for Exact. Smaller gains are not worth a move, and finding
// them among 100,000 partitions takes minutes.
const exactTolerance = 0.001

// Balanced is the "balanced" assignor. It distributes partition weight in
// proportion to member capacity. The zero value is ready to use. Its goals are,
// in order of priority:
//
//  1. A valid plan that satisfies the constraints: Member.Draining,
//     CoPartition, Pins, Member.Refused, and the caps Member.MaxPartitions and
//     Member.MaxWeight. A constraint that cannot be satisfied for a partition
//     is dropped for that partition and listed in Plan.Unmet. A cap is exceeded
//     only if no eligible member has room, and then by as few partitions as
//     possible.
//  2. Balanced load (weight divided by capacity): minimize the highest load,
//     then the second highest, and so on.
//  3. Balance within each topic and each topic class (Topic.Class), unless
//     IgnoreTopics is set.
//  4. Few partition moves.
//  5. Rack locality, unless IgnoreRacks is set: partitions go to members in the
//     rack of the partition leader. This affects which partitions a member
//     gets, but not how many.
//
// With equal weights and equal capacities, Balanced balances partition counts
// and the result is optimal: no plan has more even counts, and no equally even
// plan moves fewer partitions. If subscriptions are equal too, any two members
// differ by at most one partition per topic, per class and in total. If
// subscriptions differ, or a cap keeps a member below its share, Balanced
// minimizes the number of partitions above each topic's even share, and ignores
// classes.
//
// With unequal weights or capacities, the result is a heuristic:
//
//   - Unowned partitions go to the least loaded member, heaviest first. Single
//     moves and pairwise swaps then reduce the loads until neither helps.
//   - Owned partitions move only if a member exceeds a cap, or is more than
//     Tolerance from its fair share, which is computed over the whole group. An
//     assignment within the tolerance is kept, even if individual topics are
//     uneven.
//   - Topic, class and rack goals apply only to partitions that are unowned or
//     moving anyway, and only while loads stay within half the tolerance. A
//     member's share of a topic or class is proportional to its capacity, plus
//     the tolerance, rounded up.
//   - Fitting partitions under weight caps is a bin-packing problem, so a
//     weight cap can be exceeded even when a packing exists.
//
// Time and memory grow with the number of partitions and with the total number
// of subscriptions (member-topic pairs).
type Balanced struct {
	// ProtocolName overrides the protocol name "balanced", to distinguish
	// variants of the assignor. All members of a group must use the same name.
	ProtocolName string

	// Tolerance is how far a member's load may deviate from its fair share, as
	// a fraction of that share, before partitions move. Balancing then
	// continues to half the tolerance, so that small changes do not cause
	// further moves. Zero means [DefaultTolerance]; [Exact] allows almost no
	// imbalance. Tolerance has no effect if all weights and all capacities are
	// equal.
	Tolerance float64

	// MaxMoves limits how many partitions change owner in one plan; 0 means no
	// limit. The most loaded members are relieved first, and later rebalances
	// continue the work. Moves forced by a constraint, such as a cap, always
	// happen and do not count.
	MaxMoves int

	// IgnoreTopics disables balancing within each topic and class.
	IgnoreTopics bool

	// IgnoreRacks disables rack-aware assignment. FollowerFetching indicates
	// that members fetch from replicas in their own rack (KIP-392), so that any
	// replica counts as rack-local, not only the leader.
	IgnoreRacks      bool
	FollowerFetching bool

	// CoPartition lists sets of topics to keep co-partitioned, as joins
	// require: within a set, partitions with the same number go to the same
	// member. Sets that share a topic are merged. A set uses the class and
	// racks of its first topic by name.
	//
	// Co-partitioned partitions count as one unit with their combined weight,
	// so Balanced balances by weight unless all topics are in sets of the same
	// size. Tolerance has no effect if all partitions have the same weight,
	// even when the sets differ in size.
	CoPartition [][]string

	// Pins restrict partitions to certain members. If several pins cover a
	// partition, all of them apply as long as some member satisfies them;
	// otherwise earlier pins take precedence.
	Pins []Pin
}

// Name returns the protocol name.
func (b Balanced) Name() string { return cmp.Or(b.ProtocolName, "balanced") }

// Assign returns the target assignment for g. It returns an error if g fails
// [Group.Check], if Tolerance is neither [Exact] nor a finite, non-negative
// number, if MaxMoves is negative, or if a pin is invalid.
func (b Balanced) Assign(g Group) (Plan, error) {
	if err := g.Check(); err != nil {
		return Plan{}, err
	}
	if err := b.check(); err != nil {
		return Plan{}, err
	}
	p := newProblem(g, &b)
	p.caps = newCaps(p)
	uniform := p.uniform()
	if uniform {
		p.planByCount(&b)
	} else {
		p.planByWeight(&b)
	}
	if b.MaxMoves > 0 {
		p.limitMoves(b.MaxMoves, uniform, false)
	}
	return p.plan(), nil
}

func (b Balanced) check() error {
	var errs []error
	if b.Tolerance != Exact && !finite(b.Tolerance) {
		errs = append(errs, fmt.Errorf("assignor %q has invalid Tolerance %v: use a finite, non-negative number or assign.Exact", b.Name(), b.Tolerance))
	}
	if b.MaxMoves < 0 {
		errs = append(errs, fmt.Errorf("assignor %q has invalid MaxMoves %d: use a positive number, or 0 for no limit", b.Name(), b.MaxMoves))
	}
	for _, pin := range b.Pins {
		errs = append(errs, pin.check())
	}
	return errors.Join(errs...)
}

func (b Balanced) tolerance() float64 {
	switch b.Tolerance {
	case Exact:
		return exactTolerance
	case 0:
		return DefaultTolerance
	}
	return b.Tolerance
}
