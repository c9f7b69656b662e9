package assign

import (
	"iter"
	"maps"
	"slices"
)

// A unit is a partition, or the partitions with the same number in co-partitioned topics. A lane is the units of
// one topic or set of such topics, and a kind is those of them that have the same eligible members; see DESIGN.md.

// A part lists the units of one kind, so that a solver can visit them without scanning the whole lane.
type part struct {
	lane, kind int32   // indexes in problem.lanes and problem.kinds
	units      []int32 // numbers within the lane, ascending; read-only, because parts may share the array
}

func (pt part) size() int32 { return int32(len(pt.units)) }

// parts returns a part for each kind that has units.
func (p *problem) parts() []part {
	parts := make([]part, 0, len(p.kinds))
	var numbers []int32 // up to the size of the largest lane so far
	for i, l := range p.lanes {
		if len(numbers) < int(l.size) {
			numbers = upTo(l.size)
		}
		for k, units := range l.byKind(numbers[:l.size]) {
			parts = append(parts, part{lane: int32(i), kind: k, units: units})
		}
	}
	return parts
}

// upTo returns the numbers from 0 to n-1.
func upTo(n int32) []int32 {
	numbers := make([]int32, n)
	for i := range n {
		numbers[i] = i
	}
	return numbers
}

// byKind yields each kind with those of the units that belong to it, by ascending kind.
func (l *lane) byKind(units []int32) iter.Seq2[int32, []int32] {
	if l.kinds != nil {
		return groupUnits(units, l.kinds)
	}
	return func(yield func(int32, []int32) bool) { yield(l.baseKind, units) }
}

// groupUnits yields each key with its units, by ascending key. keys is indexed by unit.
func groupUnits(units, keys []int32) iter.Seq2[int32, []int32] {
	return func(yield func(int32, []int32) bool) {
		byKey := make(map[int32]*[]int32) // pointers save a map write per unit
		for _, u := range units {
			list := byKey[keys[u]]
			if list == nil {
				list = new([]int32)
				byKey[keys[u]] = list
			}
			*list = append(*list, u)
		}
		for _, key := range slices.Sorted(maps.Keys(byKey)) {
			if !yield(key, *byKey[key]) {
				return
			}
		}
	}
}

// units calls visit for each unit of pt, with the member on which it is placed.
func (p *problem) units(pt part, visit func(unit int, member int32)) {
	placed := p.placed[pt.lane]
	for _, u := range pt.units {
		visit(int(u), placed[u])
	}
}
