package assign

import (
	"cmp"
	"slices"
	"strconv"
)

// Failover is the "failover" assignor, for active/standby groups. The member
// with the lowest priority number gets all partitions. While that member is
// away, the member with the next lowest number takes over. If subscriptions
// differ, each topic goes to its subscriber with the lowest number. The zero
// value is ready to use.
//
// The priority is read from a member label. Members with a missing or
// non-numeric label rank after those with a priority, and draining members rank
// last. Ties are broken in favor of static members, then by instance ID, then
// by member ID.
type Failover struct {
	// ProtocolName overrides the protocol name "failover".
	ProtocolName string

	// Label is the name of the label that holds the priority, an integer. The
	// default is "priority".
	Label string

	// StayPut disables failback: a topic stays with its owner until the owner
	// leaves or drains, even if a preferred member joins.
	StayPut bool
}

// Name returns the protocol name.
func (f Failover) Name() string { return cmp.Or(f.ProtocolName, "failover") }

// Assign returns the target assignment for g. It returns an error if g fails
// [Group.Check].
func (f Failover) Assign(g Group) (Plan, error) {
	if err := g.Check(); err != nil {
		return Plan{}, err
	}
	p := newProblem(g, &Balanced{})
	for i := range p.lanes {
		l := &p.lanes[i]
		first := f.first(p, l.baseKind)
		if f.StayPut {
			if owner, all := l.onlyOwner(p.owner[i]); all {
				first = owner
			}
		}
		for u := range p.placed[i] {
			p.placed[i][u] = first
			if kind := l.kind(int32(u)); kind != l.baseKind && !slices.Contains(p.kinds[kind].eligible, first) {
				p.placed[i][u] = f.first(p, kind)
			}
		}
	}
	return p.plan(), nil
}

// first returns the highest-priority member that is eligible for a kind.
func (f Failover) first(p *problem, kind int32) int32 {
	return slices.MinFunc(p.kinds[kind].eligible, func(a, b int32) int {
		return cmp.Or(cmp.Compare(f.priority(p.ix.members[a]), f.priority(p.ix.members[b])), cmp.Compare(a, b))
	})
}

// onlyOwner returns the sole owner of the lane's owned units, ignoring refused units. It returns
// false if there is no owner, or more than one.
func (l *lane) onlyOwner(owners []int32) (owner int32, one bool) {
	owner = unassigned
	for u, m := range owners {
		if m != unassigned && l.kind(int32(u)) == l.baseKind {
			if owner != unassigned && owner != m {
				return unassigned, false
			}
			owner = m
		}
	}
	return owner, owner != unassigned
}

func (f Failover) priority(m *Member) int {
	n, err := strconv.Atoi(m.Labels[cmp.Or(f.Label, "priority")])
	if err != nil {
		return int(^uint(0) >> 1) // sorts last
	}
	return n
}
