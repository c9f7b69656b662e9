package assign

import (
	"cmp"
	"slices"

	"github.com/groupkit/groupkit/assign/internal/mincostflow"
)

// planByCount assigns units when all weights are equal and all capacities are equal.
func (p *problem) planByCount(b *Balanced) {
	var room []int32
	if p.caps != nil {
		p.countOwned()
		p.caps.relax(p.kinds)
		room = p.caps.units
	}
	var r *racks
	if !b.IgnoreRacks {
		r = newRacks(p, b.FollowerFetching)
	}
	if b.RacksFirst && r != nil {
		p.placeRacksFirst(r, !b.IgnoreTopics, room)
		p.swapsForRacks = true
		return
	}
	if b.IgnoreTopics && r == nil {
		p.placeByTotals(room)
		return
	}
	p.countOwned()
	balanceCounts(p.kinds, len(p.ix.members), !b.IgnoreTopics, room)
	p.placeUnits(r)
}

// balanceCounts sets kind.want, the number of units of each kind that each member gets. room holds
// each member's unit cap, or is nil; the caps must leave room for all units. The goals, in order of
// priority:
//
//  1. Minimize the highest count, then the second highest, and so on.
//  2. With perKind, spread each kind and each class evenly.
//  3. Keep as many units as possible with their owner.
//
// The result is optimal in all three if every kind has the same eligible members and no cap is
// below the even share. Otherwise it is optimal in 1 and 3, and minimizes the number of units above
// a kind's even share within its tier.
func balanceCounts(kinds []kind, members int, perKind bool, room []int32) {
	var used []kind
	for k := range kinds {
		kinds[k].want = make([]int32, len(kinds[k].eligible))
		if kinds[k].size > 0 {
			used = append(used, kinds[k]) // the copy shares want with the original
		}
	}
	kinds = used
	switch {
	case !sameEligible(kinds):
		balanceMixed(kinds, members, perKind, room)
	case !perKind:
		balanceTotals(kinds, room)
	case binding(kinds, room):
		balanceMixed(kinds, members, perKind, room)
	default:
		balancePerKind(kinds)
	}
}

// binding reports whether some member's cap is below the even share. All kinds must have the same
// eligible members.
func binding(kinds []kind, room []int32) bool {
	if room == nil || len(kinds) == 0 {
		return false
	}
	total, eligible := int32(0), kinds[0].eligible
	for k := range kinds {
		total += kinds[k].size
	}
	share := (total + int32(len(eligible)) - 1) / int32(len(eligible))
	return slices.ContainsFunc(eligible, func(m int32) bool { return room[m] < share })
}

// balanceTotals is balanceCounts without perKind, for kinds with the same eligible members.
func balanceTotals(kinds []kind, room []int32) {
	if len(kinds) == 0 {
		return
	}
	eligible := kinds[0].eligible
	total, owned := int32(0), make([]int32, len(eligible))
	for k := range kinds {
		total += kinds[k].size
		for i, n := range kinds[k].owned {
			owned[i] += n
		}
	}
	lacking := totalQuotas(total, owned, roomOf(eligible, room))
	for i := range lacking {
		lacking[i] -= owned[i]
	}
	// Members release units of the last kinds first. Unowned units go to the first members below
	// their quota.
	free := make([]int32, len(kinds))
	for k := len(kinds) - 1; k >= 0; k-- {
		free[k] = kinds[k].size
		for i, n := range kinds[k].owned {
			given := min(n, max(0, -lacking[i]))
			lacking[i] += given
			kinds[k].want[i] = n - given
			free[k] -= n - given
		}
	}
	i := 0
	for k := range kinds {
		for free[k] > 0 {
			for lacking[i] <= 0 {
				i++
			}
			taken := min(free[k], lacking[i])
			kinds[k].want[i] += taken
			free[k] -= taken
			lacking[i] -= taken
		}
	}
}

// totalQuotas divides total evenly among members, subject to room. To minimize moves, the remainder
// goes to the members that own the most.
func totalQuotas(total int32, owned, room []int32) []int32 {
	want := make([]int32, len(owned))
	level := levelOf(total, len(want), room)
	more := total
	byOwned := make([]int32, 0, len(want))
	for i := range want {
		want[i] = level
		if room != nil {
			want[i] = min(level, room[i])
		}
		more -= want[i]
		if room == nil || room[i] > level {
			byOwned = append(byOwned, int32(i))
		}
	}
	if more > 0 {
		slices.SortStableFunc(byOwned, func(l, r int32) int { return cmp.Compare(owned[r], owned[l]) })
		for _, i := range byOwned[:more] {
			want[i]++
		}
	}
	return want
}

// levelOf returns the largest n such that giving each member min(n, its room) uses at most total.
func levelOf(total int32, members int, room []int32) int32 {
	if room == nil {
		return total / int32(members)
	}
	low, high := int32(0), total
	for low < high {
		middle := low + (high-low+1)/2
		used := int64(0)
		for _, n := range room {
			used += int64(min(n, middle))
		}
		if used <= int64(total) {
			low = middle
		} else {
			high = middle - 1
		}
	}
	return low
}

// roomOf selects the given members' entries from room. It returns nil if room is nil.
func roomOf(members, room []int32) []int32 {
	if room == nil {
		return nil
	}
	of := make([]int32, len(members))
	for i, m := range members {
		of[i] = room[m]
	}
	return of
}

// balancePerKind is balanceCounts with perKind, for kinds with the same eligible members. Each
// member gets the even share of each kind, rounded down. A min-cost flow then distributes the
// remainders, at most one unit per kind and member. A unit costs 0 if the member already owns it,
// and 1 if it has to move.
func balancePerKind(kinds []kind) {
	if len(kinds) == 0 {
		return
	}
	members := int32(len(kinds[0].eligible))
	left := make([]int32, len(kinds))
	total := int32(0)
	owned := false
	for k := range kinds {
		each := kinds[k].size / members
		left[k] = kinds[k].size % members
		total += left[k]
		for i := range kinds[k].want {
			kinds[k].want[i] = each
			owned = owned || kinds[k].owned[i] > 0
		}
	}
	classes := make(map[string][]int)
	for k := range kinds {
		if kinds[k].class != "" {
			classes[kinds[k].class] = append(classes[kinds[k].class], k)
		}
	}
	if !owned && len(classes) == 0 {
		// Without owners or classes, round-robin is optimal.
		next := int32(0)
		for k := range kinds {
			for range left[k] {
				kinds[k].want[next]++
				next = (next + 1) % members
			}
		}
		return
	}

	const source, sink = 0, 1
	kindNode := func(k int) int32 { return 2 + int32(k) }
	memberNode := func(i int32) int32 { return 2 + int32(len(kinds)) + i }
	nodes := 2 + int32(len(kinds)) + members
	classNode := make(map[string]int32, len(classes)) // class → node of its first member
	names := make([]string, 0, len(classes))
	for name, list := range classes {
		if len(list) > 1 { // a single-kind class is balanced whenever its kind is
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range names {
		classNode[name] = nodes
		nodes += members
	}
	n := mincostflow.New(int(nodes), (len(kinds)+len(names)*2+1)*int(members)+len(kinds))
	// Rounding a class's share up costs more than any path of moves, so that the rounded-down
	// shares fill first.
	roundUp := int64(nodes)
	for _, name := range names {
		sum := int32(0)
		for _, k := range classes[name] {
			sum += left[k]
		}
		for i := range members {
			n.AddArc(classNode[name]+i, memberNode(i), sum/members, 0)
			n.AddArc(classNode[name]+i, memberNode(i), 1, roundUp)
		}
	}
	cells := make([]int32, len(kinds)) // kind → arc to its first member; arcs to the others are consecutive
	for k := range kinds {
		if left[k] == 0 {
			continue
		}
		n.AddArc(source, kindNode(k), left[k], 0)
		to := memberNode(0)
		if node, many := classNode[kinds[k].class]; many {
			to = node
		}
		cells[k] = n.NumArcs()
		for i := range members {
			moves := int64(1)
			if kinds[k].owned[i] > kinds[k].want[i] {
				moves = 0
			}
			n.AddArc(kindNode(k), to+i, 1, moves)
		}
	}
	exits := make([]int32, members)
	for i := range members {
		exits[i] = n.AddArc(memberNode(i), sink, total/members, 0)
	}
	n.Solve(source, sink)
	for _, exit := range exits {
		n.Widen(exit, 1)
	}
	n.Solve(source, sink)
	for k := range kinds {
		if left[k] > 0 {
			for i := range members {
				kinds[k].want[i] += n.Flow(cells[k] + i)
			}
		}
	}
}

// placeUnits turns the counts from balanceCounts into specific units. Members keep the units that
// they own, up to their quota, and receive unowned or released units for the rest. If r is not nil,
// the choice maximizes rack locality.
func (p *problem) placeUnits(r *racks) {
	members := len(p.ix.members)
	pl := unitPlacer{problem: p, racks: r, keep: make([]int32, members), lack: make([]int32, members)}
	for _, pt := range p.parts() {
		pl.place(pt)
	}
}

type unitPlacer struct {
	*problem
	racks *racks
	keep  []int32 // member → owned units left to keep
	lack  []int32 // member → units left to receive
	local rackScratch
}

// place assigns the units of a part.
func (pl *unitPlacer) place(pt part) {
	kd := &pl.kinds[pt.kind]
	for at, m := range kd.eligible {
		pl.keep[m] = min(kd.owned[at], kd.want[at])
		pl.lack[m] = kd.want[at] - pl.keep[m]
	}
	if pl.racks != nil {
		pl.placeByRack(pt)
		return
	}
	placed := pl.placed[pt.lane]
	for _, u := range pt.units {
		if m := pl.owner[pt.lane][u]; m != unassigned && pl.keep[m] > 0 {
			placed[u] = m
			pl.keep[m]--
		}
	}
	next := 0
	for _, u := range pt.units {
		if placed[u] != unassigned {
			continue
		}
		for pl.lack[kd.eligible[next]] == 0 {
			next++
		}
		placed[u] = kd.eligible[next]
		pl.lack[kd.eligible[next]]--
	}
}
