package assign

import (
	"slices"

	"github.com/groupkit/groupkit/assign/internal/mincostflow"
)

// rackScratch holds the buffers of placeByRack, which are reused across kinds. Slices indexed by
// rack have one extra entry for members without a rack.
type rackScratch struct {
	releases []int32   // members that release units
	give     []int32   // index in releases × set → units
	moves    []int32   // set × rack → units sent to that rack
	free     []int32   // set → unowned units
	lacking  []int32   // rack → units that its members receive
	byRack   [][]int32 // rack → receiving members
	next     []int     // rack → index in byRack of the next receiver
	at       []int32   // member → index in releases, plus 1
}

// placeByRack chooses which units of a part are released, and who receives them, to
// maximize rack locality. It solves a min-cost flow from releasing members through rack sets to the
// receivers' racks. Releasing a local unit costs 1, and so does a non-local placement.
func (pl *unitPlacer) placeByRack(pt part) {
	pl.countByRack(pt)
	pl.solve()
	sc := &pl.local
	r := pl.racks
	placed := pl.placed[pt.lane]
	sets, columns := len(r.sets), r.count+1
	// Iterate backward so that members keep their first units.
	for _, u := range slices.Backward(pt.units) {
		m := pl.owner[pt.lane][u]
		if m == unassigned {
			continue
		}
		if at := sc.at[m]; at > 0 {
			if give := &sc.give[int(at-1)*sets+int(r.set[pt.lane][u])]; *give > 0 {
				*give--
				continue
			}
		}
		placed[u] = m
	}
	for _, u := range pt.units {
		if placed[u] != unassigned {
			continue
		}
		moves := sc.moves[int(r.set[pt.lane][u])*columns:][:columns]
		column := slices.IndexFunc(moves, func(n int32) bool { return n > 0 })
		moves[column]--
		to := sc.byRack[column][sc.next[column]]
		placed[u] = to
		if pl.lack[to]--; pl.lack[to] == 0 {
			sc.next[column]++
		}
	}
	for _, m := range sc.releases {
		sc.at[m] = 0
	}
}

// countByRack counts releasable and unowned units per rack set, and units to receive per rack.
func (pl *unitPlacer) countByRack(pt part) {
	sc := &pl.local
	r := pl.racks
	kd := &pl.kinds[pt.kind]
	if sc.at == nil {
		sc.at = make([]int32, len(pl.keep))
		sc.free = make([]int32, len(r.sets))
		sc.lacking = make([]int32, r.count+1)
		sc.byRack = make([][]int32, r.count+1)
		sc.next = make([]int, r.count+1)
		sc.moves = make([]int32, len(r.sets)*(r.count+1))
	}
	sc.releases = sc.releases[:0]
	clear(sc.free)
	clear(sc.lacking)
	clear(sc.moves)
	clear(sc.next)
	for n := range sc.byRack {
		sc.byRack[n] = sc.byRack[n][:0]
	}
	for at, m := range kd.eligible {
		if kd.owned[at] > kd.want[at] {
			sc.releases = append(sc.releases, m)
			sc.at[m] = int32(len(sc.releases))
		}
		if pl.lack[m] > 0 {
			column := r.ofMember[m]
			if column == unassigned {
				column = int32(r.count)
			}
			sc.byRack[column] = append(sc.byRack[column], m)
			sc.lacking[column] += pl.lack[m]
		}
	}
	sc.give = append(sc.give[:0], make([]int32, len(sc.releases)*len(r.sets))...)
	for _, u := range pt.units {
		m := pl.owner[pt.lane][u]
		set := r.set[pt.lane][u]
		if m == unassigned {
			sc.free[set]++
		} else if at := sc.at[m]; at > 0 {
			sc.give[int(at-1)*len(r.sets)+int(set)]++
		}
	}
}

// solve replaces the owned counts in give with the counts to release, and fills in moves.
func (pl *unitPlacer) solve() {
	sc, r := &pl.local, pl.racks
	sets, columns := len(r.sets), r.count+1
	if len(sc.releases) == 0 && pl.solveFree() {
		return
	}
	const source, sink = 0, 1
	giver := func(at int) int32 { return int32(2 + at) }
	setNode := func(s int) int32 { return int32(2 + len(sc.releases) + s) }
	rackNode := func(n int) int32 { return int32(2 + len(sc.releases) + sets + n) }
	n := mincostflow.New(2+len(sc.releases)+sets+columns, len(sc.releases)*(1+sets)+sets*(1+columns)+columns)
	gives, moves := make([]int32, len(sc.give)), make([]int32, len(sc.moves))
	cost := func(one bool) int64 {
		if one {
			return 1
		}
		return 0
	}
	for at, m := range sc.releases {
		owned := int32(0)
		for s, has := range sc.give[at*sets : (at+1)*sets] {
			owned += has
			if has > 0 {
				gives[at*sets+s] = n.AddArc(giver(at), setNode(s), has, cost(r.isLocal(int32(s), m)))
			}
		}
		n.AddArc(source, giver(at), owned-pl.keep[m], 0)
	}
	for s, free := range sc.free {
		n.AddArc(source, setNode(s), free, 0)
		for c := range columns {
			local := c < r.count && r.local[s*r.count+c]
			moves[s*columns+c] = n.AddArc(setNode(s), rackNode(c), sc.lacking[c], cost(!local))
		}
	}
	for c, lacking := range sc.lacking {
		n.AddArc(rackNode(c), sink, lacking, 0)
	}
	n.Solve(source, sink)
	for i, has := range sc.give {
		if has > 0 {
			sc.give[i] = n.Flow(gives[i])
		}
	}
	for i, arc := range moves {
		sc.moves[i] = n.Flow(arc)
	}
}

// solveFree is the fast path of solve for when no member releases units. If every unit is local to
// at most one rack, assigning local units first is optimal. Otherwise it returns false.
func (pl *unitPlacer) solveFree() bool {
	sc, r := &pl.local, pl.racks
	columns := r.count + 1
	for _, set := range r.sets {
		if len(set) > 1 {
			return false
		}
	}
	for s, set := range r.sets {
		for _, rack := range set {
			taken := min(sc.free[s], sc.lacking[rack])
			sc.moves[s*columns+int(rack)] += taken
			sc.free[s] -= taken
			sc.lacking[rack] -= taken
		}
	}
	for s := range sc.free {
		for c := range sc.lacking {
			taken := min(sc.free[s], sc.lacking[c])
			sc.moves[s*columns+c] += taken
			sc.free[s] -= taken
			sc.lacking[c] -= taken
		}
	}
	return true
}
