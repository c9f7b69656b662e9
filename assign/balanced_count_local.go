package assign

import (
	"maps"
	"slices"

	"github.com/groupkit/groupkit/assign/internal/mincostflow"
)

// placeRacksFirst assigns units with the balance that balanceCounts reaches. Within that, it makes
// the most units rack-local, and then moves the fewest.
func (p *problem) placeRacksFirst(r *racks, perKind bool, room []int32) {
	parts := p.parts()
	kinds := make([]kind, len(parts))
	for i, pt := range parts {
		kinds[i] = p.kinds[pt.kind]
	}
	merged, of := mergeKinds(kinds)
	partsOf := make([][]part, len(merged))
	for i, pt := range parts {
		partsOf[of[i]] = append(partsOf[of[i]], pt)
	}
	allowed := anyShare
	if perKind {
		allowed = aboveShares
		if sameEligible(kinds) && !binding(kinds, room) {
			allowed = evenShares
		}
	}

	s := newSpreader(p)
	for _, t := range tiers(merged, len(p.ix.members), room) {
		f := newLocalFlow(p, r, t, merged, partsOf, allowed)
		for _, k := range t.kinds {
			members := intersect(merged[k].eligible, t.members)
			if !perKind {
				f.addPool(partsOf[k], members)
				continue
			}
			for one := range slices.Chunk(partsOf[k], 1) {
				f.addPool(one, members)
			}
		}
		f.solve(room)
		for _, b := range f.batches {
			s.place(b.parts, f.setQuotas(b, s.quotas))
		}
	}
}

// A localFlow is the network for one tier of placeRacksFirst. A pool is a set of units with the same
// eligible members, and a batch holds those of its units that have the same rack set.
//
//	source ─► batch ─────── stays ──────► pool's share ─► class's share ─► member ─► sink
//	            └─ moves ─► pool's hub ──────┘
//
// Each pool has a hub per rack, which saves an arc for each pair of batch and member.
type localFlow struct {
	problem *problem
	racks   *racks
	tier    tier
	allowed shares
	total   int32 // units

	// The costs of a unit outside its rack, and of a unit above an even share. A move costs 1.
	remote, uneven int64

	network    *mincostflow.Network
	memberNode []int32
	classes    map[string]*classShares
	batches    []batch

	// Indexed by member, for the current pool and batch.
	shareNode, owned []int32
}

const localSource, localSink = 0, 1

type batch struct {
	parts []part
	stays []memberArc
	moves []hubArc
}

// A hub passes moving units on to the members in one rack.
type hub struct {
	node      int32
	receivers []memberArc // that have not been given all their units yet
	given     int32       // to the first receiver
}

type memberArc struct{ member, arc int32 }

type hubArc struct {
	hub *hub
	arc int32
}

type classShares struct {
	size  int32
	nodes []int32 // by member
}

func newLocalFlow(p *problem, r *racks, t tier, kinds []kind, partsOf [][]part, allowed shares) *localFlow {
	members := len(p.ix.members)
	f := &localFlow{
		problem: p, racks: r, tier: t, allowed: allowed, classes: make(map[string]*classShares),
		shareNode: make([]int32, members), owned: make([]int32, members),
	}
	arcs := 0 // of the pools' shares, which are most of a large network
	for _, k := range t.kinds {
		f.total += kinds[k].size
		pairs := len(partsOf[k]) * min(len(kinds[k].eligible), len(t.members))
		switch allowed {
		case evenShares:
			arcs += pairs
		case aboveShares:
			arcs += 2 * pairs
		}
	}
	f.network = mincostflow.New(2, arcs+arcs/4)
	f.memberNode = f.addMemberNodes()
	// Each cost outweighs the lower costs of all units.
	f.remote = int64(f.total) + 1
	f.uneven = f.remote * f.remote
	return f
}

// addMemberNodes returns a new node for each member of the tier, indexed by member.
func (f *localFlow) addMemberNodes() []int32 {
	nodes := make([]int32, len(f.problem.ix.members))
	for _, m := range f.tier.members {
		nodes[m] = f.network.AddNode()
	}
	return nodes
}

// addPool adds units that can go to the given members. Unless any share is allowed, they must be one part.
func (f *localFlow) addPool(parts []part, members []int32) {
	size := int32(0)
	bySet := make(map[int32][]part)
	for _, pt := range parts {
		size += pt.size()
		for set, units := range groupUnits(pt.units, f.racks.set[pt.lane]) {
			bySet[set] = append(bySet[set], part{pt.lane, pt.kind, units})
		}
	}
	next := f.addToClass(size, f.problem.kinds[parts[0].kind].class)
	f.countOwned(parts)
	hubs := f.addHubs(size, members, next)
	clear(f.owned)
	for _, set := range slices.Sorted(maps.Keys(bySet)) {
		f.addBatch(bySet[set], set, hubs)
	}
}

// addToClass adds a pool's units to its class, and returns the node that follows each member's share of the pool.
func (f *localFlow) addToClass(size int32, class string) []int32 {
	if f.allowed != evenShares || class == "" {
		return f.memberNode
	}
	if f.classes[class] == nil {
		f.classes[class] = &classShares{nodes: f.addMemberNodes()}
	}
	f.classes[class].size += size
	return f.classes[class].nodes
}

// limitShare adds the arcs that carry one member's share of size units.
func (f *localFlow) limitShare(from, to, size, members int32) {
	roundedUp := (size + members - 1) / members
	free, most := roundedUp, size
	if f.allowed == evenShares {
		free = max(size/members, 1) // the rounded-down shares must fill first, unless they are empty
		most = roundedUp
	}
	f.network.AddArc(from, to, free, 0)
	if most > free {
		f.network.AddArc(from, to, most-free, f.uneven)
	}
}

func (f *localFlow) addHubs(size int32, members, next []int32) (hubs []*hub) {
	byRack := make(map[int32]*hub)
	for _, m := range members {
		rack := f.racks.ofMember[m]
		h := byRack[rack]
		if h == nil {
			h = &hub{node: f.network.AddNode()}
			byRack[rack] = h
			hubs = append(hubs, h)
		}
		first := f.addShare(h.node, m, next[m], size, int32(len(members)))
		for arc := first; arc < f.network.NumArcs(); arc++ {
			h.receivers = append(h.receivers, memberArc{m, arc})
		}
	}
	return hubs
}

// addShare connects a hub to next through a member's share of the pool. The arcs that leave the hub are added last,
// and it returns the first of them. If the member owns units of the pool, it sets shareNode.
func (f *localFlow) addShare(hub, member, next, size, members int32) (first int32) {
	switch {
	case f.allowed == anyShare:
		f.shareNode[member] = next
	case f.owned[member] > 0:
		f.shareNode[member] = f.network.AddNode()
		f.limitShare(f.shareNode[member], next, size, members)
	default:
		// All units come from the hub, so the share needs no node. With small topics, this is the usual case.
		first = f.network.NumArcs()
		f.limitShare(hub, next, size, members)
		for arc := first; arc < f.network.NumArcs(); arc++ {
			f.network.Lengthen(arc)
		}
		return first
	}
	return f.network.AddArc(hub, f.shareNode[member], size, 0)
}

func (f *localFlow) addBatch(parts []part, set int32, hubs []*hub) {
	b := batch{parts: parts}
	node := f.network.AddNode()
	size, owners := f.countOwned(parts)
	f.network.AddArc(localSource, node, size, 0)
	for _, m := range owners {
		// For an owner in another tier, this arc leads back to the source, and so stays empty.
		arc := f.network.AddArc(node, f.shareNode[m], f.owned[m], f.rackCost(set, m))
		b.stays = append(b.stays, memberArc{m, arc})
		f.owned[m] = 0
	}
	for _, h := range hubs {
		arc := f.network.AddArc(node, h.node, size, 1+f.rackCost(set, h.receivers[0].member))
		b.moves = append(b.moves, hubArc{h, arc})
	}
	f.batches = append(f.batches, b)
}

// countOwned sets owned, and returns the number of units and their owners.
func (f *localFlow) countOwned(parts []part) (size int32, owners []int32) {
	for _, pt := range parts {
		size += pt.size()
		for _, u := range pt.units {
			m := f.problem.owner[pt.lane][u]
			if m == unassigned {
				continue
			}
			if f.owned[m] == 0 {
				owners = append(owners, m)
			}
			f.owned[m]++
		}
	}
	return size, owners
}

func (f *localFlow) rackCost(set, member int32) int64 {
	if f.racks.isLocal(set, member) {
		return 0
	}
	return f.remote
}

// solve completes the network, and sends all units through it.
func (f *localFlow) solve(room []int32) {
	for _, name := range slices.Sorted(maps.Keys(f.classes)) {
		class := f.classes[name]
		for _, m := range f.tier.members {
			f.limitShare(class.nodes[m], f.memberNode[m], class.size, int32(len(f.tier.members)))
		}
	}
	x := newExits(f.network, f.tier, f.memberNode, f.total, room)
	f.network.Solve(localSource, localSink)
	x.widen(f.network)
	f.network.Solve(localSource, localSink)
}

// setQuotas returns the members that own or get units of a batch, and sets their quotas. It must be
// called once per batch, because it uses up the hubs' receivers.
func (f *localFlow) setQuotas(b batch, quotas []quota) (members []int32) {
	gets := make(map[int32]int32, len(b.stays))
	for _, stay := range b.stays {
		gets[stay.member] = f.network.Flow(stay.arc)
	}
	for _, move := range b.moves {
		h := move.hub
		for left := f.network.Flow(move.arc); left > 0; {
			to := h.receivers[0]
			n := min(left, f.network.Flow(to.arc)-h.given)
			if n == 0 {
				h.receivers = h.receivers[1:]
				h.given = 0
				continue
			}
			gets[to.member] += n
			h.given += n
			left -= n
		}
	}
	for m, n := range gets {
		quotas[m] = quota{low: n, high: n}
	}
	return slices.Sorted(maps.Keys(gets))
}
