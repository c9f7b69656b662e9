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
	var numbers []int32 // 0, 1, 2 and so on, up to the size of the largest lane so far
	for i, l := range p.lanes {
		numbers = slices.Grow(numbers, max(0, int(l.size)-len(numbers)))
		for u := int32(len(numbers)); u < l.size; u++ {
			numbers = append(numbers, u)
		}
		all := numbers[:l.size]
		if l.kinds == nil {
			parts = append(parts, part{lane: int32(i), kind: l.baseKind, units: all})
			continue
		}
		for k, units := range groupUnits(all, l.kinds) {
			parts = append(parts, part{lane: int32(i), kind: k, units: units})
		}
	}
	return parts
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
