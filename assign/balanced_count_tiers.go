package assign

import (
	"slices"

	"github.com/groupkit/groupkit/assign/internal/mincostflow"
)

// balanceMixed is balanceCounts for kinds with different eligible members, or with binding caps.
// Steps that depend only on totals run on merged kinds, which keeps the networks small when only a
// few members have a different subscription.
func balanceMixed(kinds []kind, members int, perKind bool, room []int32) {
	merged, of := mergeKinds(kinds)
	for _, t := range tiers(merged, members, room) {
		if !perKind {
			placeTier(merged, t, members, anyShare, room)
			continue
		}
		var parts tier
		inTier := make([]bool, len(merged))
		for _, k := range t.kinds {
			inTier[k] = true
		}
		for k := range kinds {
			if inTier[of[k]] {
				parts.kinds = append(parts.kinds, k)
			}
		}
		parts.members = t.members
		// Try even shares first: they usually suffice, and need a network of half the size.
		if !placeTier(kinds, parts, members, evenShares, room) {
			placeTier(kinds, parts, members, aboveShares, room)
		}
	}
	if !perKind {
		splitWant(kinds, merged, of)
	}
}

// mergeKinds merges kinds that have the same eligible members. of maps each kind to its index in
// merged.
func mergeKinds(kinds []kind) (merged []kind, of []int) {
	byFirst := make(map[[3]int32][]int) // digest of the eligible members → merged kinds
	of = make([]int, len(kinds))
	for k := range kinds {
		e := kinds[k].eligible
		digest := [3]int32{int32(len(e)), e[0], e[len(e)-1]}
		at := slices.IndexFunc(byFirst[digest], func(i int) bool { return sameList(merged[i].eligible, e) })
		if at < 0 {
			at = len(byFirst[digest])
			byFirst[digest] = append(byFirst[digest], len(merged))
			merged = append(merged, kind{eligible: e, owned: make([]int32, len(e)), want: make([]int32, len(e))})
		}
		of[k] = byFirst[digest][at]
		m := &merged[of[k]]
		m.size += kinds[k].size
		for i, n := range kinds[k].owned {
			m.owned[i] += n
		}
	}
	return merged, of
}

// splitWant distributes the quotas of merged kinds over the original kinds. Members keep owned
// units of the first kinds, and the remaining units go to the first members below their quota.
func splitWant(kinds, merged []kind, of []int) {
	for k := range kinds {
		m := &merged[of[k]]
		for i, n := range kinds[k].owned {
			kinds[k].want[i] = min(n, m.want[i])
			m.want[i] -= kinds[k].want[i]
		}
	}
	for k := range kinds {
		m := &merged[of[k]]
		free := kinds[k].size
		for _, n := range kinds[k].want {
			free -= n
		}
		for i := 0; free > 0; i++ {
			taken := min(free, m.want[i])
			kinds[k].want[i] += taken
			m.want[i] -= taken
			free -= taken
		}
	}
}

// shares limits how many units of a kind one member can get.
type shares int

const (
	anyShare    shares = iota
	tiedShares         // any number; the even share breaks ties between equally many moves
	evenShares         // the even share of the kind, rounded up
	aboveShares        // more than that if necessary
)

// placeTier assigns the kinds of one tier to its members. Each member gets the tier's even share,
// rounded down or up, or less if it is capped. If some unit cannot be placed, placeTier returns
// false and changes nothing.
func placeTier(kinds []kind, t tier, members int, allowed shares, room []int32) bool {
	const source, sink = 0, 1
	place := make([]int32, members) // member → its node, 0 if it is not in the tier
	for i, m := range t.members {
		place[m] = 2 + int32(len(t.kinds)) + int32(i)
	}
	arcs := len(t.members) + len(t.kinds)
	cellCount := 0
	for _, k := range t.kinds {
		for at := range kinds[k].eligible {
			cellCount++
			arcs++
			if kinds[k].owned[at] > 0 {
				arcs++
			}
		}
		if allowed == aboveShares || allowed == tiedShares {
			arcs += 2 * len(kinds[k].eligible)
		}
	}
	nodes := int32(2 + len(t.kinds) + len(t.members))
	n := mincostflow.New(int(nodes), arcs)
	// The costs of a move and of exceeding the even share. The higher one outweighs any path of the other.
	move, exceed := int64(1), int64(nodes)
	if allowed == tiedShares {
		move, exceed = exceed, move
	}
	total := int32(0)
	type cell struct {
		arc, arcs int32 // the first arc, and the number of arcs
		kind, at  int32 // the kind, and the member's index in eligible
	}
	cells := make([]cell, 0, cellCount)
	for i, k := range t.kinds {
		kd := &kinds[k]
		total += kd.size
		node := 2 + int32(i)
		n.AddArc(source, node, kd.size, 0)
		inTier := int32(0)
		for _, m := range kd.eligible {
			if place[m] != 0 {
				inTier++
			}
		}
		share := kd.size
		if allowed != anyShare {
			share = (kd.size + inTier - 1) / inTier
		}
		for at, m := range kd.eligible {
			if place[m] == 0 {
				continue
			}
			c := cell{arc: n.NumArcs(), kind: int32(k), at: int32(at)}
			arc := func(capacity int32, cost int64) {
				if capacity > 0 {
					n.AddArc(node, place[m], capacity, cost)
					c.arcs++
				}
			}
			owned := min(kd.owned[at], kd.size)
			arc(min(owned, share), 0)
			arc(share-min(owned, share), move)
			if allowed == aboveShares || allowed == tiedShares {
				over := max(owned-share, 0)
				arc(over, exceed)
				arc(kd.size-share-over, exceed+move)
			}
			cells = append(cells, c)
		}
	}
	x := newExits(n, t, place, total, room)
	sent := n.Solve(source, sink)
	if sent < x.each {
		return false // a member would get less than the tier's share
	}
	x.widen(n)
	sent += n.Solve(source, sink)
	if sent < total {
		return false
	}
	for _, c := range cells {
		for a := range c.arcs {
			kinds[c.kind].want[c.at] += n.Flow(c.arc + a)
		}
	}
	return true
}

// exits are the arcs from the members of a tier to the sink.
type exits struct {
	arcs  []int32
	wider []bool // the member has room for one more unit
	each  int32  // total capacity of the arcs
}

// newExits adds an arc with an even share of total, rounded down, for each member.
func newExits(n *mincostflow.Network, t tier, place []int32, total int32, room []int32) exits {
	x := exits{arcs: make([]int32, len(t.members)), wider: make([]bool, len(t.members))}
	of := roomOf(t.members, room)
	level := levelOf(total, len(t.members), of)
	for i, m := range t.members {
		share := level
		if of != nil {
			share = min(level, of[i])
		}
		x.wider[i] = of == nil || of[i] > level
		x.arcs[i] = n.AddArc(place[m], 1, share, 0)
		x.each += share
	}
	return x
}

// widen allows one extra unit for each member that has room.
func (x exits) widen(n *mincostflow.Network) {
	for i, arc := range x.arcs {
		if x.wider[i] {
			n.Widen(arc, 1)
		}
	}
}

// A tier is an independent subproblem: its kinds go only to its members, and its members get
// nothing else. In an optimal assignment, the counts of a tier's uncapped members differ by at most
// one.
type tier struct {
	kinds   []int   // ascending
	members []int32 // ascending
}

// tiers splits a group into tiers by repeated minimum cuts. It tries to give every member the even
// share. Members that cannot reach it form a lower tier, with the kinds that they are eligible for.
// Kinds that overflow their eligible members form a higher tier with those members. Both sides are
// then split again.
func tiers(kinds []kind, members int, room []int32) []tier {
	all := tier{}
	inUse := make([]bool, members)
	for k := range kinds {
		if kinds[k].size == 0 {
			continue
		}
		all.kinds = append(all.kinds, k)
		for _, m := range kinds[k].eligible {
			inUse[m] = true
		}
	}
	for m, used := range inUse {
		if used {
			all.members = append(all.members, int32(m))
		}
	}
	var done []tier
	open := []tier{all}
	for len(open) > 0 {
		t := open[len(open)-1]
		open = open[:len(open)-1]
		if len(t.kinds) == 0 || len(t.members) == 0 {
			continue
		}
		if one, other, split := t.cut(kinds, members, room); split {
			open = append(open, one, other)
		} else {
			done = append(done, t)
		}
	}
	return done
}

// cut splits t in two if its members cannot all get the even share.
func (t tier) cut(kinds []kind, members int, room []int32) (one, other tier, split bool) {
	const source, sink = 0, 1
	place := make([]int32, members)
	for i, m := range t.members {
		place[m] = 2 + int32(len(t.kinds)) + int32(i)
	}
	total, arcs := int32(0), len(t.kinds)+len(t.members)
	for _, k := range t.kinds {
		total += kinds[k].size
		arcs += len(kinds[k].eligible)
	}
	n := mincostflow.New(2+len(t.kinds)+len(t.members), arcs)
	for i, k := range t.kinds {
		n.AddArc(source, 2+int32(i), kinds[k].size, 0)
		for _, m := range kinds[k].eligible {
			if place[m] != 0 {
				n.AddArc(2+int32(i), place[m], kinds[k].size+1, 0) // never saturated, so never part of a minimum cut
			}
		}
	}
	x := newExits(n, t, place, total, room)
	sent := n.Solve(source, sink)
	if sent < x.each {
		return t.divide(n.Reaching(sink), 2)
	}
	x.widen(n)
	sent += n.Solve(source, sink)
	if sent < total {
		return t.divide(n.ReachableFrom(source), 2)
	}
	return tier{}, tier{}, false
}

// divide splits t by whether each node is marked in in. first is the node of t's first kind.
func (t tier) divide(in []bool, first int) (one, other tier, split bool) {
	for i, k := range t.kinds {
		if in[first+i] {
			one.kinds = append(one.kinds, k)
		} else {
			other.kinds = append(other.kinds, k)
		}
	}
	for i, m := range t.members {
		if in[first+len(t.kinds)+i] {
			one.members = append(one.members, m)
		} else {
			other.members = append(other.members, m)
		}
	}
	return one, other, true
}
