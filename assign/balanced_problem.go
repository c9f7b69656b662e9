// The files balanced_*.go hold the algorithm of [Balanced], which [Sticky] and
// [CooperativeSticky] share. These words are used in all of them:
//
//   - A unit is what goes to a member as a whole: one partition, or the partitions with the same
//     number in topics that stay together (CoPartition).
//   - A lane holds the units of one topic, or of topics that stay together. Unit 3 of a lane is
//     partition 3.
//   - A kind is a set of units in one lane that the same members may have. If all units weigh the
//     same, only the number of units of each kind matters for a member, and not which.
//   - A tier is a part of the group that is planned by itself, if members subscribe to different
//     topics: its kinds go only to its members, and these get nothing else.
//
// A problem is the group in these words. planByCount solves it if all units weigh the same
// (balanced_counts.go, balanced_tiers.go, balanced_racks.go), otherwise planByWeight does
// (balanced_weights.go, balanced_levels.go, balanced_dealing.go, balanced_topics.go).

package assign

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// A lane holds the units that Balanced plans as one row: the partitions of one topic, or of
// several topics that stay together.
type lane struct {
	topics []int // by number in index, ascending
	size   int32 // number of units
	kinds  []int32
	same   int32 // the kind of all units, if kinds is nil
}

// A problem is a group prepared for Balanced. See the words at the top of this file.
type problem struct {
	ix     *index
	lanes  []lane
	kinds  []kind
	weight [][]float64 // lane → unit; nil if every unit weighs 1
	scaled int         // weights were multiplied by 2 to this power
	alike  bool        // all partitions weigh the same
	owner  [][]int32   // lane → unit → member that owns it and may keep it, or unassigned
	placed [][]int32   // lane → unit → member: the result
	unmet  []Unmet

	claimed  bool // some member owns something
	ceilings *ceilings
}

// newProblem applies the constraints of b to the group. A constraint that cannot be kept is
// dropped and listed in unmet, in this order: if all subscribers of a topic drain, they keep
// it; topics without a common subscriber that stays are not kept together; a pin is dropped if
// no member satisfies it and the pins before it; a partition that all its candidates refuse
// goes to one of them. Ceilings come last, when units are placed.
func newProblem(g Group, b *Balanced) *problem {
	p := &problem{ix: newIndex(g)}
	staying := p.staying()
	p.makeLanes(b.CoPartition, staying)
	p.makeKinds(b.Pins, staying)
	p.weigh()
	p.settleOwners(p.ix.owned())
	return p
}

// staying lists the subscribers of each topic that are not draining, or all of them if all are
// draining.
func (p *problem) staying() [][]int32 {
	ix := p.ix
	if !slices.ContainsFunc(ix.members, func(m *Member) bool { return m.Draining }) {
		return ix.subscribers
	}
	lists := make([][]int32, len(ix.topics))
	for t, subscribers := range ix.subscribers {
		for _, m := range subscribers {
			if !ix.members[m].Draining {
				lists[t] = append(lists[t], m)
			}
		}
		if lists[t] == nil {
			lists[t] = subscribers
			p.giveUp(t, -1, ConstraintDraining, "all subscribers are draining")
		}
	}
	return lists
}

// makeLanes puts topics that stay together into one lane. Groups that share a topic are merged.
func (p *problem) makeLanes(groups [][]string, staying [][]int32) {
	ix := p.ix
	for _, topics := range p.merged(groups) {
		common := staying[topics[0]]
		l := lane{topics: topics}
		for i, t := range topics {
			if i > 0 {
				common = intersect(common, staying[t])
			}
			l.size = max(l.size, ix.topics[t].Partitions)
		}
		if len(topics) > 1 && len(common) == 0 {
			names := make([]string, len(topics))
			for i, t := range topics {
				names[i] = ix.topics[t].Name
			}
			for _, t := range topics {
				p.giveUp(t, -1, ConstraintCoPartition, fmt.Sprintf("no non-draining member subscribes to all of %v", names))
				p.lanes = append(p.lanes, lane{topics: []int{t}, size: ix.topics[t].Partitions})
			}
			continue
		}
		p.lanes = append(p.lanes, l)
	}
	slices.SortFunc(p.lanes, func(l, r lane) int { return cmp.Compare(l.topics[0], r.topics[0]) })
}

// merged groups topics that stay together. A topic on its own is a group of one.
func (p *problem) merged(groups [][]string) [][]int {
	lead := make([]int, len(p.ix.topics)) // topic → another topic of its group, or itself
	for t := range lead {
		lead[t] = t
	}
	find := func(t int) int {
		for lead[t] != t {
			t = lead[t]
		}
		return t
	}
	for _, names := range groups {
		first := -1
		for _, name := range names {
			t, known := p.ix.topicNumber[name]
			switch {
			case !known:
			case first < 0:
				first = find(t)
			default:
				a, b := find(t), find(first)
				lead[max(a, b)] = min(a, b)
			}
		}
	}
	together := make([][]int, len(lead))
	for t := range lead {
		together[find(t)] = append(together[find(t)], t)
	}
	return slices.DeleteFunc(together, func(topics []int) bool { return topics == nil })
}

// intersect returns the members that are in both ascending lists.
func intersect(a, b []int32) []int32 {
	if sameList(a, b) {
		return a
	}
	var both []int32
	for _, m := range a {
		if _, found := slices.BinarySearch(b, m); found {
			both = append(both, m)
		}
	}
	return both
}

// weigh adds up the weights of each unit's partitions. If no topic has weights and no topics
// stay together, all units weigh 1 and no list is made.
func (p *problem) weigh() {
	p.alike = true
	together := len(p.lanes) < len(p.ix.topics)
	if !together && !slices.ContainsFunc(p.ix.topics, func(t *Topic) bool { return len(t.Weights) > 0 }) {
		return
	}
	weights := make([][]float64, len(p.ix.topics))
	largest, first := 0.0, -1.0
	for t, topic := range p.ix.topics {
		weights[t] = topic.EffectiveWeights()
		for _, w := range weights[t] {
			if first < 0 {
				first = w
			}
			p.alike = p.alike && w == first
			largest = max(largest, w)
		}
	}
	if largest > 0x1p900 { // or a sum could become infinite
		p.scaled = -200
		for _, list := range weights {
			for i := range list {
				list[i] = math.Ldexp(list[i], p.scaled)
			}
		}
	}
	p.weight = make([][]float64, len(p.lanes))
	for i := range p.lanes {
		l := &p.lanes[i]
		p.weight[i] = weights[l.topics[0]]
		if len(l.topics) > 1 {
			p.weight[i] = make([]float64, l.size)
			for _, t := range l.topics {
				for u, w := range weights[t] {
					p.weight[i][u] += w
				}
			}
		}
	}
}

// unitWeight returns the weight of a unit.
func (p *problem) unitWeight(lane, unit int) float64 {
	if p.weight == nil {
		return 1
	}
	return p.weight[lane][unit]
}

// unitPartitions returns how many partitions a unit has.
func (p *problem) unitPartitions(lane, unit int) (n int32) {
	l := &p.lanes[lane]
	if len(l.topics) == 1 {
		return 1
	}
	for _, t := range l.topics {
		if int32(unit) < p.ix.topics[t].Partitions {
			n++
		}
	}
	return n
}

// kind returns the kind of a unit.
func (l *lane) kind(unit int32) int32 {
	if l.kinds == nil {
		return l.same
	}
	return l.kinds[unit]
}

// setKind changes the kind of one unit.
func (l *lane) setKind(unit, kind int32) {
	if l.kinds == nil {
		l.kinds = slices.Repeat([]int32{l.same}, int(l.size))
	}
	l.kinds[unit] = kind
}

// uniform reports whether all units weigh the same and all members that may have any have the
// same capacity, so that only counts matter.
func (p *problem) uniform() bool {
	first := -1.0
	for _, weights := range p.weight {
		for _, w := range weights {
			if first < 0 {
				first = w
			}
			if w != first {
				return false
			}
		}
	}
	if p.ceilings != nil && !p.ceilings.countUnits(p) {
		return false
	}
	return p.oneCapacity()
}

// oneCapacity reports whether all members that may have any unit have the same capacity.
func (p *problem) oneCapacity() bool {
	capacity := -1.0
	seen := make([]bool, len(p.ix.members))
	var last []int32
	for k := range p.kinds {
		if p.kinds[k].size == 0 || last != nil && sameList(last, p.kinds[k].eligible) {
			continue
		}
		last = p.kinds[k].eligible
		for _, m := range last {
			if seen[m] {
				continue
			}
			seen[m] = true
			c := p.ix.members[m].EffectiveCapacity()
			if capacity < 0 {
				capacity = c
			}
			if c != capacity {
				return false
			}
		}
	}
	return true
}

// plan returns the placed units as a Plan.
func (p *problem) plan() Plan {
	plan := p.ix.plan(p.table())
	p.reportCeilings()
	plan.Unmet = sortUnmet(p.unmet)
	return plan
}

// table returns the placed units as partitions.
func (p *problem) table() table {
	tb := make(table, len(p.ix.topics))
	for i := range p.lanes {
		for _, t := range p.lanes[i].topics {
			tb[t] = p.placed[i][:p.ix.topics[t].Partitions]
		}
	}
	return tb
}

func (p *problem) giveUp(topic int, partition int32, constraint Constraint, reason string) {
	t := p.ix.topics[topic]
	if partition >= 0 {
		p.unmet = append(p.unmet, Unmet{t.Name, partition, constraint, reason})
		return
	}
	for n := range t.Partitions {
		p.unmet = append(p.unmet, Unmet{t.Name, n, constraint, reason})
	}
}
