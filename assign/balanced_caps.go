package assign

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/groupkit/groupkit/assign/internal/mincostflow"
)

// caps holds each member's limits (Member.MaxPartitions and Member.MaxWeight).
type caps struct {
	partitions []int32   // member → partitions
	weight     []float64 // member → weight, scaled like problem.weight
	units      []int32   // member → units; set by countUnits
}

const noCap = math.MaxInt32

// newCaps returns nil if no member has a cap.
func newCaps(p *problem) *caps {
	if !slices.ContainsFunc(p.ix.members, func(m *Member) bool { return m.MaxPartitions > 0 || m.MaxWeight > 0 }) {
		return nil
	}
	c := &caps{partitions: make([]int32, len(p.ix.members)), weight: make([]float64, len(p.ix.members))}
	for m, member := range p.ix.members {
		c.partitions[m], c.weight[m] = noCap, math.Inf(1)
		if member.MaxPartitions > 0 {
			c.partitions[m] = member.MaxPartitions
		}
		if member.MaxWeight > 0 {
			c.weight[m] = math.Ldexp(member.MaxWeight, p.scaled)
		}
	}
	return c
}

// countUnits converts the caps to unit counts, assuming that all units have the same weight. It
// returns false if units differ in their number of partitions.
func (c *caps) countUnits(p *problem) bool {
	size, weight := int32(0), 1.0
	for i := range p.lanes {
		for u := range p.placed[i] {
			n := p.unitPartitions(i, u)
			if size == 0 {
				size, weight = n, p.unitWeight(i, u)
			}
			if n != size {
				return false
			}
			if len(p.lanes[i].topics) == 1 {
				break // every unit of this lane is one partition
			}
		}
	}
	size = max(size, 1)
	c.units = make([]int32, len(c.partitions))
	for m := range c.units {
		c.units[m] = noCap
		if c.partitions[m] != noCap {
			c.units[m] = c.partitions[m] / size
		}
		if most := math.Floor(c.weight[m] / weight * (1 + rounding)); most < float64(c.units[m]) {
			c.units[m] = int32(most)
		}
	}
	return true
}

// rounding is the relative floating-point error tolerated in a sum of weights.
const rounding = 1e-12

// fits reports whether the given totals are within the member's caps. c may be nil.
func (c *caps) fits(member int, partitions int32, weight float64) bool {
	if c == nil {
		return true
	}
	return partitions <= c.partitions[member] && weight <= c.weight[member]*(1+rounding)
}

// relax raises the unit caps until all units fit. The total increase is minimal, and is spread
// about evenly over the members that lack room. If current ownership needs an equally small and
// even increase, relax chooses that one, to avoid moves.
func (c *caps) relax(kinds []kind) {
	merged, _ := mergeKinds(kinds)
	base := slices.Clone(c.units)
	if short := c.findShortage(merged); short == nil {
		return
	}
	for {
		short := c.findShortage(merged)
		if short == nil {
			break
		}
		more := short.deficit
		for place, m := range short.members {
			share := more / int32(len(short.members)-place)
			if share*int32(len(short.members)-place) < more {
				share++
			}
			c.units[m] += share
			more -= share
		}
		c.trim(merged, base)
	}
	asOwned := &caps{units: slices.Clone(base)}
	for m, n := range ownedOf(kinds, len(base)) {
		asOwned.units[m] = max(base[m], n)
	}
	if asOwned.increase(base) == c.increase(base) && asOwned.findShortage(merged) == nil {
		c.units = asOwned.units
	}
}

// increase returns the sum, and the sum of squares, of the increases over base.
func (c *caps) increase(base []int32) (raised [2]int64) {
	for m, n := range c.units {
		more := int64(n) - int64(base[m])
		raised[0] += more
		raised[1] += more * more
	}
	return raised
}

// ownedOf returns how many units each member owns.
func ownedOf(kinds []kind, members int) []int32 {
	owned := make([]int32, members)
	for k := range kinds {
		for at, n := range kinds[k].owned {
			owned[kinds[k].eligible[at]] += n
		}
	}
	return owned
}

// A shortage is a set of members whose caps are too low for the units that no other member can
// take.
type shortage struct {
	members []int32
	deficit int32
}

// findShortage returns nil if all units fit.
func (c *caps) findShortage(kinds []kind) *shortage {
	n, _ := c.network(kinds, c.units)
	s := &shortage{}
	for k := range kinds {
		s.deficit += kinds[k].size
	}
	s.deficit -= n.Solve(0, 1)
	if s.deficit == 0 {
		return nil
	}
	for m, in := range n.ReachableFrom(0)[2+len(kinds):] {
		if in {
			s.members = append(s.members, int32(m))
		}
	}
	return s
}

// trim lowers raised caps back toward base wherever the increase is not needed.
func (c *caps) trim(kinds []kind, base []int32) {
	n, raised := c.network(kinds, base)
	n.Solve(0, 1)
	for m, arc := range raised {
		if arc != none {
			c.units[m] = base[m] + n.Flow(arc)
		}
	}
}

// network builds a flow network from kinds to members. Its nodes are the source (0), the sink (1),
// the kinds and the members. raised maps each member to the arc that carries units above its base
// cap at a cost of 1 each, or to none.
func (c *caps) network(kinds []kind, base []int32) (n *mincostflow.Network, raised []int32) {
	const source, sink = 0, 1
	arcs := len(kinds) + 2*len(c.units)
	for k := range kinds {
		arcs += len(kinds[k].eligible)
	}
	n = mincostflow.New(2+len(kinds)+len(c.units), arcs)
	for k := range kinds {
		n.AddArc(source, 2+int32(k), kinds[k].size, 0)
		for _, m := range kinds[k].eligible {
			n.AddArc(2+int32(k), 2+int32(len(kinds))+m, kinds[k].size+1, 0) // never saturated, so never part of a minimum cut
		}
	}
	raised = make([]int32, len(c.units))
	for m, room := range c.units {
		node := 2 + int32(len(kinds)) + int32(m)
		n.AddArc(node, sink, base[m], 0)
		raised[m] = none
		if room > base[m] {
			raised[m] = n.AddArc(node, sink, room-base[m], 1)
		}
	}
	return n, raised
}

// reportCaps records as unmet the smallest set of partitions that puts each member over its caps,
// preferring light partitions.
func (p *problem) reportCaps() {
	c := p.caps
	if c == nil {
		return
	}
	type held struct {
		lane, unit int
		partitions int32
		weight     float64
	}
	has := make([][]held, len(p.ix.members))
	for i := range p.lanes {
		for u, m := range p.placed[i] {
			has[m] = append(has[m], held{i, u, p.unitPartitions(i, u), p.unitWeight(i, u)})
		}
	}
	report := func(h held, constraint Constraint, reason string) {
		l := &p.lanes[h.lane]
		p.reportUnit(l, l.number(h.unit), constraint, reason)
	}
	for m, list := range has {
		member := p.ix.members[m]
		slices.Reverse(list) // on ties, report the last partition first
		slices.SortStableFunc(list, func(l, r held) int { return cmp.Compare(l.weight, r.weight) })
		partitions, weight := int32(0), 0.0
		for _, h := range list {
			partitions += h.partitions
			weight += h.weight
		}
		at := 0
		for ; partitions > c.partitions[m]; at++ {
			partitions -= list[at].partitions
			weight -= list[at].weight
			report(list[at], ConstraintMaxPartitions, fmt.Sprintf("no eligible member has room; %s is limited to %s", member.ID, counted(int(member.MaxPartitions), "partition")))
		}
		list = list[at:]
		for !c.fits(m, 0, weight) && len(list) > 0 {
			excess := weight - c.weight[m]
			at, _ := slices.BinarySearchFunc(list, excess, func(h held, w float64) int { return cmp.Compare(h.weight, w) })
			at = min(at, len(list)-1)
			weight -= list[at].weight
			report(list[at], ConstraintMaxWeight, fmt.Sprintf("no eligible member has room; %s is limited to a weight of %v", member.ID, member.MaxWeight))
			list = slices.Delete(list, at, at+1)
		}
	}
}

func counted(n int, what string) string {
	if n == 1 {
		return fmt.Sprintf("1 %s", what)
	}
	return fmt.Sprintf("%d %ss", n, what)
}
