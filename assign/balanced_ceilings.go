package assign

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// ceilings are how much members may have at most (Member.MaxPartitions and MaxWeight).
type ceilings struct {
	partitions []int32   // member → partitions
	weight     []float64 // member → weight, scaled like problem.weight
	units      []int32   // member → units, if all units are alike; see countUnits
}

const noCeiling = math.MaxInt32

// newCeilings returns nil if no member has a ceiling.
func newCeilings(p *problem) *ceilings {
	if !slices.ContainsFunc(p.ix.members, func(m *Member) bool { return m.MaxPartitions > 0 || m.MaxWeight > 0 }) {
		return nil
	}
	c := &ceilings{partitions: make([]int32, len(p.ix.members)), weight: make([]float64, len(p.ix.members))}
	for m, member := range p.ix.members {
		c.partitions[m], c.weight[m] = noCeiling, math.Inf(1)
		if member.MaxPartitions > 0 {
			c.partitions[m] = member.MaxPartitions
		}
		if member.MaxWeight > 0 {
			c.weight[m] = math.Ldexp(member.MaxWeight, p.scaled)
		}
	}
	return c
}

// countUnits converts the ceilings to numbers of units, for units that weigh the same. It
// returns false if units have different numbers of partitions.
func (c *ceilings) countUnits(p *problem) bool {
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
				break // all units of this lane are alike
			}
		}
	}
	size = max(size, 1)
	c.units = make([]int32, len(c.partitions))
	for m := range c.units {
		c.units[m] = noCeiling
		if c.partitions[m] != noCeiling {
			c.units[m] = c.partitions[m] / size
		}
		if most := math.Floor(c.weight[m] / weight * (1 + rounding)); most < float64(c.units[m]) {
			c.units[m] = int32(most)
		}
	}
	return true
}

// rounding is how much a sum can change with the order of its terms, as a part of it.
const rounding = 1e-12

// fits reports whether the member may have that much in all.
func (c *ceilings) fits(member int, partitions int32, weight float64) bool {
	return c == nil || partitions <= c.partitions[member] && weight <= c.weight[member]*(1+rounding)
}

// relax raises the ceilings, in units, if the kinds do not fit below them: by as little as
// possible in total, and by about the same for each member that is short of room. Who owns what
// does not matter, unless ownership already is such a plan.
func (c *ceilings) relax(kinds []kind) {
	merged, _ := mergeKinds(kinds)
	base := slices.Clone(c.units)
	if short := c.short(merged); short == nil {
		return
	}
	for {
		short := c.short(merged)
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
		c.takeBack(merged, base)
	}
	asOwned := &ceilings{units: slices.Clone(base)}
	for m, n := range ownedOf(kinds, len(base)) {
		asOwned.units[m] = max(base[m], n)
	}
	if asOwned.raise(base) == c.raise(base) && asOwned.short(merged) == nil {
		c.units = asOwned.units
	}
}

// raise measures how far ceilings were raised: the total, and the sum of squares.
func (c *ceilings) raise(base []int32) (raised [2]int64) {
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

// A shortage is a set of members without room for the units that only they may have.
type shortage struct {
	members []int32
	deficit int32
}

// short returns a shortage, or nil if everything fits.
func (c *ceilings) short(kinds []kind) *shortage {
	n, _ := c.fill(kinds, c.units)
	s := &shortage{}
	for k := range kinds {
		s.deficit += kinds[k].size
	}
	if s.deficit -= n.run(0, 1); s.deficit == 0 {
		return nil
	}
	for m, in := range n.reachable(0)[2+len(kinds):] {
		if in {
			s.members = append(s.members, int32(m))
		}
	}
	return s
}

// takeBack lowers raised ceilings again as far as they are not needed.
func (c *ceilings) takeBack(kinds []kind, base []int32) {
	n, raised := c.fill(kinds, base)
	n.run(0, 1)
	for m, arc := range raised {
		if arc != none {
			c.units[m] = base[m] + n.flow(arc)
		}
	}
}

// fill returns a network from kinds to members. Node 0 is the source, 1 is the sink, then come
// kinds and members. raised holds, by member, the arc for units above the base, each of which
// costs 1, or none.
func (c *ceilings) fill(kinds []kind, base []int32) (n *network, raised []int32) {
	const source, sink = 0, 1
	arcs := len(kinds) + 2*len(c.units)
	for k := range kinds {
		arcs += len(kinds[k].eligible)
	}
	n = newNetwork(2+len(kinds)+len(c.units), arcs)
	for k := range kinds {
		n.add(source, 2+int32(k), kinds[k].size, 0)
		for _, m := range kinds[k].eligible {
			n.add(2+int32(k), 2+int32(len(kinds))+m, kinds[k].size+1, 0) // more than can flow, so that a cut never passes here
		}
	}
	raised = make([]int32, len(c.units))
	for m, room := range c.units {
		node := 2 + int32(len(kinds)) + int32(m)
		n.add(node, sink, base[m], 0)
		if raised[m] = none; room > base[m] {
			raised[m] = n.add(node, sink, room-base[m], 1)
		}
	}
	return n, raised
}

// reportCeilings lists the partitions that exceed a member's ceilings: the lightest ones, and
// as few as possible.
func (p *problem) reportCeilings() {
	c := p.ceilings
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
		for _, t := range p.lanes[h.lane].topics {
			if int32(h.unit) < p.ix.topics[t].Partitions {
				p.giveUp(t, int32(h.unit), constraint, reason)
			}
		}
	}
	for m, list := range has {
		member := p.ix.members[m]
		slices.Reverse(list) // of equal ones, the last is reported first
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

// enforceCeilings moves units away from members that exceed a ceiling, as long as there is room
// elsewhere. To make room, members may pass units on to others. It reports whether it moved
// any. If the same members may have all units and ceilings are of partitions, it finds all the
// room there is. Ceilings of weight are a packing problem, and it may miss some.
func (s *spreading) enforceCeilings() (changed bool) {
	if s.most == nil {
		return false
	}
	budget := 1 << 22 // how many pairs of unit and member are tried; enough except for the largest groups
	for m := range s.capacity {
		for s.exceeds(int32(m)) && s.makeRoom(int32(m), &budget) {
			changed = true
		}
	}
	return changed
}

// exceeds reports whether the member exceeds a ceiling.
func (s *spreading) exceeds(m int32) bool {
	return s.count[m] > s.p.ceilings.partitions[m] || s.carried[m] > s.most[m]*(1+rounding)
}

// A hop moves a unit to a member. The hop before brought that unit's old member another one.
type hop struct {
	rank, to int32
	before   int // index of the hop before, or none
}

// makeRoom searches breadth-first for a member with room for a unit of the full member. Members
// in between pass on a unit and get another one in its place. It makes the hops that it finds.
func (s *spreading) makeRoom(full int32, budget *int) bool {
	hops := []hop{}
	seen := make([]bool, len(s.capacity))
	seen[full] = true
	if last, found := s.findHop(full, none, seen, &hops, budget); found {
		s.makeHops(hops, last)
		return true
	}
	for i := 0; i < len(hops); i++ {
		if last, found := s.findHop(hops[i].to, i, seen, &hops, budget); found {
			s.makeHops(hops, last)
			return true
		}
	}
	return false
}

// findHop tries all hops from a member. before is the hop that brings it a unit, or none for
// the full member.
func (s *spreading) findHop(from int32, before int, seen []bool, hops *[]hop, budget *int) (last int, found bool) {
	for _, rank := range s.inLeavingOrder(from) {
		if before != none {
			if in := (*hops)[before].rank; rank == in || !s.fitsFor(in, rank, from) {
				continue
			}
		} else if s.count[from] <= s.p.ceilings.partitions[from] && s.weight[rank] == 0 {
			continue // it has too much weight, and this unit has none
		}
		lightest := int32(none)
		for _, to := range s.p.kinds[s.p.lanes[s.lane[rank]].kind(s.unit[rank])].eligible {
			if *budget--; *budget < 0 {
				return 0, false
			}
			if to == from {
				continue
			}
			if s.fits(rank, to) && !s.isOnPath(*hops, before, to) {
				if lightest == none || s.lighter(to, lightest, s.weight[rank]) {
					lightest = to
				}
			} else if !seen[to] {
				seen[to] = true
				*hops = append(*hops, hop{rank, to, before})
			}
		}
		if lightest != none {
			*hops = append(*hops, hop{rank, lightest, before})
			return len(*hops) - 1, true
		}
	}
	return 0, false
}

// isOnPath reports whether a member takes part in the hops up to this one.
func (s *spreading) isOnPath(hops []hop, i int, m int32) bool {
	for ; i != none; i = hops[i].before {
		if hops[i].to == m || s.at[hops[i].rank] == m {
			return true
		}
	}
	return false
}

// makeHops makes the hops, the last one first.
func (s *spreading) makeHops(hops []hop, i int) {
	for ; i != none; i = hops[i].before {
		s.transfer(hops[i].rank, hops[i].to)
	}
}

// inLeavingOrder lists the units of a member in the order in which they should leave: the
// lightest first. If it has too much weight, the lightest unit that is enough comes first, and
// those that are not enough come last.
func (s *spreading) inLeavingOrder(m int32) []int32 {
	order := slices.Clone(s.held[m])
	slices.Reverse(order)
	if s.carried[m] <= s.most[m]*(1+rounding) {
		return order
	}
	enough := len(order) - s.lighterThan(s.held[m], s.carried[m]-s.most[m])
	slices.Reverse(order[:enough])
	return append(order[enough:len(order):len(order)], order[:enough]...)
}
