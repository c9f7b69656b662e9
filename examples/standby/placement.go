package main

import (
	"cmp"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// place changes the assignor's plan in two ways. A partition that nobody consumes goes to a member that has its
// state, and Plan.Data gives each member at most limit standbys. uncovered counts the partitions that got none.
func place(group assign.Group, proposed assign.Plan, limit int) (plan assign.Plan, uncovered int) {
	plan = proposed.Clone()
	nodes := readNodes(group)
	units := readUnits(group, plan, nodes)
	for _, u := range units {
		promote(&plan, u, nodes)
	}
	postponeColdMoves(&plan, units)
	plan.Assignment.Sort()
	chooseStandbys(units, nodes, limit)
	keepReplacedCopies(units, nodes)

	standbys := make(map[*node][]int32)
	for _, u := range units {
		if u.standby == nil {
			uncovered += len(u.topics)
		} else {
			standbys[u.standby] = append(standbys[u.standby], u.number)
		}
	}
	plan.Data = make(map[string][]byte)
	for _, n := range nodes {
		plan.Data[n.ID] = report{Standbys: standbys[n], Kept: n.kept}.encode()
	}
	return plan, uncovered
}

// A node is a member with its report.
type node struct {
	assign.Member
	reported                            bool
	active, loaded, wasStandby, wasKept map[int32]bool // by partition number

	standbys int           // in the new plan
	covers   map[*node]int // those standbys, by owner
	kept     []int32       // see keepReplacedCopies
}

func readNodes(group assign.Group) []*node {
	var nodes []*node
	for _, m := range group.Members {
		r, err := decodeReport(m.Data)
		if err != nil { // probably a release without standbys, so assume that it consumes its partitions
			for _, owned := range m.Owned {
				r.Active = append(r.Active, owned.Partitions...)
			}
		}
		nodes = append(nodes, &node{
			Member: m, reported: err == nil, covers: make(map[*node]int),
			active: setOf(r.Active), loaded: setOf(r.Loaded), wasStandby: setOf(r.Standbys), wasKept: setOf(r.Kept),
		})
	}
	slices.SortFunc(nodes, func(a, b *node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes
}

func (n *node) hasCopy(number int32) bool { return n.active[number] || n.loaded[number] }

func (n *node) canOwn(u *unit) bool {
	refuses := slices.ContainsFunc(n.Refused, func(refused assign.TopicPartitions) bool {
		return slices.Contains(refused.Partitions, u.number)
	})
	lacksTopic := slices.ContainsFunc(u.topics, func(topic string) bool { return !slices.Contains(n.Topics, topic) })
	return n.reported && !refuses && !lacksTopic
}

// A unit is the partitions with one number. They stay together, because a join needs all of them.
type unit struct {
	number     int32
	topics     []string
	consumed   bool  // a member has started it
	previous   *node // the owner before this plan, or nil
	owner      *node
	standby    *node   // nil if there is none
	candidates []*node // for the standby
}

func readUnits(group assign.Group, plan assign.Plan, nodes []*node) []*unit {
	var count int32
	for _, t := range group.Topics {
		count = max(count, t.Partitions)
	}
	previous := make([]*node, count)
	ownership := group.Ownership()
	for _, n := range nodes {
		for _, owned := range ownership[n.ID] {
			for _, number := range owned.Partitions {
				previous[number] = n
			}
		}
	}
	units := make([]*unit, count)
	for _, n := range nodes {
		for _, assigned := range plan.Assignment[n.ID] {
			for _, number := range assigned.Partitions {
				if units[number] == nil {
					consumed := slices.ContainsFunc(nodes, func(n *node) bool { return n.active[number] })
					units[number] = &unit{number: number, consumed: consumed, previous: previous[number], owner: n}
				}
				units[number].topics = append(units[number].topics, assigned.Topic)
			}
		}
	}
	return slices.DeleteFunc(units, func(u *unit) bool { return u == nil }) // a partial plan has gaps
}

// override replaces the assignor's choice. The leader plans again later, and restores it with a warm move.
func (u *unit) override(plan *assign.Plan, owner *node) {
	u.owner = owner
	for _, topic := range u.topics {
		plan.Move(topic, u.number, owner.ID)
		plan.Postponed++
	}
}

func (u *unit) setStandby(n *node) {
	if u.standby != nil {
		u.standby.standbys--
		u.standby.covers[u.owner]--
	}
	u.standby = n
	n.standbys++
	n.covers[u.owner]++
}

// promote gives u to a member with a loaded copy, if its records would otherwise wait for a load.
func promote(plan *assign.Plan, u *unit, nodes []*node) {
	if u.consumed || u.owner.loaded[u.number] {
		return
	}
	ready := filter(nodes, func(n *node) bool { return n.loaded[u.number] && n.canOwn(u) })
	if len(ready) == 0 {
		return
	}
	ready = prefer(ready, func(n *node) bool { return !n.Draining })
	ready = prefer(ready, func(n *node) bool { return n == u.previous })        // it is already starting
	ready = prefer(ready, func(n *node) bool { return n.wasStandby[u.number] }) // other copies may be about to expire
	u.override(plan, ready[0])
}

// postponeColdMoves keeps a promotion from waiting for another partition's load: with WarmUp, the partitions
// that move between the same two members move together.
func postponeColdMoves(plan *assign.Plan, units []*unit) {
	type route struct{ from, to *node }
	urgent := make(map[route]bool)
	for _, u := range units {
		moves := u.previous != nil && u.previous != u.owner
		if moves && !u.consumed && u.owner.loaded[u.number] {
			urgent[route{u.previous, u.owner}] = true
		}
	}
	for _, u := range units {
		delaysPromotion := urgent[route{u.previous, u.owner}] && !u.owner.loaded[u.number]
		if delaysPromotion && u.previous.canOwn(u) {
			u.override(plan, u.previous)
		}
	}
}

// chooseStandbys starts from the existing copies, and moves only as many as an even spread needs. Its own
// result needs no move, so standbys stay put while the group does not change.
func chooseStandbys(units []*unit, nodes []*node, limit int) {
	for _, u := range units {
		others := filter(nodes, func(n *node) bool { return n != u.owner && !n.Draining && n.canOwn(u) })
		u.candidates = prefer(others, func(n *node) bool { return n.Rack != u.owner.Rack })
	}
	reuse := func(hasCopy func(n *node, number int32) bool) {
		for _, u := range units {
			at := slices.IndexFunc(u.candidates, func(n *node) bool { return hasCopy(n, u.number) && n.standbys < limit })
			if u.standby == nil && at >= 0 {
				u.setStandby(u.candidates[at])
			}
		}
	}
	reuse(func(n *node, number int32) bool { return n.wasStandby[number] })
	reuse((*node).hasCopy)

	// Each step adds a standby or makes the counts more even, so the loop ends.
	for changed := true; changed; {
		changed = addStandbys(units, limit) || evenOut(units)
	}
}

func addStandbys(units []*unit, limit int) (added bool) {
	for _, u := range units {
		if u.standby != nil || len(u.candidates) == 0 {
			continue
		}
		if n := leastBusy(u); n.standbys < limit {
			u.setStandby(n)
			added = true
		}
	}
	return added
}

func evenOut(units []*unit) (moved bool) {
	for _, u := range units {
		if u.standby == nil {
			continue
		}
		if n := leastBusy(u); n.standbys+1 < u.standby.standbys {
			u.setStandby(n)
			moved = true
		}
	}
	return moved
}

// leastBusy returns the candidate with the fewest standbys. Ties spread an owner's standbys, so that several
// members share its work if it is lost.
func leastBusy(u *unit) *node {
	return slices.MinFunc(u.candidates, func(a, b *node) int {
		return cmp.Or(cmp.Compare(a.standbys, b.standbys), cmp.Compare(a.covers[u.owner], b.covers[u.owner]))
	})
}

// keepReplacedCopies tells members to keep their copies of a unit until its owner and its standby have both loaded
// it. A release that cannot load state thus removes no standby.
func keepReplacedCopies(units []*unit, nodes []*node) {
	for _, u := range units {
		if u.standby == nil {
			continue
		}
		if u.owner.hasCopy(u.number) && u.standby.hasCopy(u.number) {
			continue
		}
		for _, n := range nodes {
			replaced := n != u.owner && n != u.standby
			// A copy is not reported as loaded while the store is unavailable.
			mayHaveCopy := n.hasCopy(u.number) || n.wasStandby[u.number] || n.wasKept[u.number]
			fitsIntoData := n.standbys+len(n.kept) < maxStandbys
			if replaced && mayHaveCopy && fitsIntoData {
				n.kept = append(n.kept, u.number)
			}
		}
	}
}

func filter(nodes []*node, match func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return !match(n) })
}

// prefer returns the nodes that match, or all if none does.
func prefer(nodes []*node, match func(*node) bool) []*node {
	if matching := filter(nodes, match); len(matching) > 0 {
		return matching
	}
	return nodes
}

func setOf(numbers []int32) map[int32]bool {
	set := make(map[int32]bool, len(numbers))
	for _, number := range numbers {
		set[number] = true
	}
	return set
}
