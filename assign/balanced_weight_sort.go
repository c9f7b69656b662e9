package assign

import (
	"cmp"
	"math"
	"slices"
)

// A weightedUnit is a unit number with a key that sorts the heaviest unit first.
type weightedUnit struct {
	key    uint64
	number int32
}

func newWeightedUnit(weight float64, number int32) weightedUnit {
	return weightedUnit{^math.Float64bits(weight + 0), number} // + 0 turns -0 into 0
}

// sortByWeight stably sorts units, heaviest first. Long lists use a radix sort, which is several
// times faster than a comparison sort.
func sortByWeight(list []weightedUnit) []weightedUnit {
	if len(list) < 512 {
		slices.SortStableFunc(list, func(l, r weightedUnit) int { return cmp.Compare(l.key, r.key) })
		return list
	}
	var counts [8][256]int32
	for _, w := range list {
		for b := range counts {
			counts[b][byte(w.key>>(8*b))]++
		}
	}
	other := make([]weightedUnit, len(list))
	for b := range counts {
		count := &counts[b]
		if count[byte(list[0].key>>(8*b))] == int32(len(list)) {
			continue // all keys share this byte
		}
		at := int32(0)
		for d, n := range count {
			count[d] = at
			at += n
		}
		for _, w := range list {
			d := byte(w.key >> (8 * b))
			other[count[d]] = w
			count[d]++
		}
		list, other = other, list
	}
	return list
}
