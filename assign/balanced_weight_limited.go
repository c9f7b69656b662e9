package assign

import (
	"cmp"
	"math"
	"slices"
)

// A member is limited if a cap keeps it below its fair share. The others make up for it, so their share rises.

// markLimited records the limited members. If the caps cannot hold the group, there are none, because the
// excess is spread over all members.
func (s *weightSolver) markLimited(all pool) {
	if s.maxWeight == nil || !s.capsSuffice(all) {
		return
	}
	for _, m := range all.members {
		s.limited[m] = s.reach[m] < s.share[m]*s.capacity[m]
	}
}

// capsSuffice reports whether the caps of a pool add up to its partitions and its weight.
func (s *weightSolver) capsSuffice(p pool) bool {
	var partitions int64
	var weight float64
	for _, m := range p.members {
		partitions += int64(s.p.caps.partitions[m])
		weight += s.maxWeight[m]
	}
	for _, rank := range p.ranks {
		partitions -= int64(s.size(rank))
		weight -= s.weight[rank]
	}
	return partitions >= 0 && weight >= 0
}

// cappedShare returns the fair share of a pool, and sets the reach of its members. At best, the members that
// their partition caps limit hold the heaviest units, and the others share the rest.
func (s *weightSolver) cappedShare(p pool) float64 {
	weights := s.weightsOf(p.ranks)
	share := s.fairShare(p.members, weights)
	if s.maxWeight == nil {
		return share
	}
	for _, m := range p.members {
		s.reach[m] = s.maxWeight[m]
	}
	if !s.capsSuffice(p) {
		return share
	}
	for { // a higher share can limit further members
		short, rest, units := s.findShort(p, share)
		raised := s.fairShare(rest, weights[units:])
		if len(short) == 0 || raised <= share {
			return share
		}
		share = raised
		s.lowerReach(short, weights[:units], share)
	}
}

// findShort divides a pool into the members that together fall furthest short of share, even with the heaviest
// units, and the rest. It also returns the number of those units.
func (s *weightSolver) findShort(p pool, share float64) (short, rest []int32, units int) {
	most := s.p.caps.partitions
	wanted := func(m int32) float64 { return min(share*s.capacity[m], s.maxWeight[m]) }
	members := slices.Clone(p.members)
	slices.SortStableFunc(members, func(a, b int32) int {
		return cmp.Compare(wanted(b)/float64(most[b]), wanted(a)/float64(most[a]))
	})
	var room int64
	var deficit, worst, largest float64
	count, taken := 0, 0
	for i, m := range members {
		if most[m] == noCap || i == len(members)-1 {
			break
		}
		room += int64(most[m])
		deficit += wanted(m)
		largest = max(largest, wanted(m))
		for ; taken < len(p.ranks) && int64(s.size(p.ranks[taken])) <= room; taken++ {
			room -= int64(s.size(p.ranks[taken]))
			deficit -= min(s.weight[p.ranks[taken]], largest) // a unit fills at most one member
		}
		if deficit > worst {
			worst = deficit
			count, units = i+1, taken
		}
	}
	return members[:count], members[count:], units
}

// lowerReach divides weights among members by their partition caps.
func (s *weightSolver) lowerReach(members []int32, weights []float64, share float64) {
	var partitions, total, largest float64
	for _, m := range members {
		partitions += float64(s.p.caps.partitions[m])
		largest = max(largest, share*s.capacity[m])
	}
	for _, w := range weights {
		total += min(w, largest)
	}
	for _, m := range members {
		s.reach[m] = min(s.maxWeight[m], total*float64(s.p.caps.partitions[m])/partitions)
	}
}

// fillShort gives the heaviest unowned units to the members that their partition caps keep short, as the shares
// assume. Of those that lack a unit's weight, it chooses the one that lacks the most per free place.
func (s *weightSolver) fillShort() {
	if s.maxWeight == nil || !s.same {
		return
	}
	members := int32(len(s.capacity))
	lacks, perPlace := make([]float64, members), make([]float64, members)
	waiting := newLoadHeap(lacks, nil, true) // until the units are light enough
	ready := newLoadHeap(perPlace, nil, true)
	scarce := s.arePlacesScarce()
	update := func(m int32) {
		waiting.remove(m)
		ready.remove(m)
		places := s.p.caps.partitions[m] - s.count[m]
		isShort := s.reach[m] < s.maxWeight[m] || scarce && s.p.caps.partitions[m] != noCap
		if isShort && places > 0 && s.participates[m] {
			lacks[m] = min(s.share[m]*s.capacity[m]-s.totalWeight[m], s.weightRoom(m, s.headroom))
			perPlace[m] = lacks[m] / float64(places)
			waiting.fix(m)
		}
	}
	for m := range members {
		update(m)
	}
	for rank := int32(0); int(rank) < len(s.at) && len(waiting.members)+len(ready.members) > 0; rank++ {
		for len(waiting.members) > 0 && lacks[waiting.members[0]] >= s.weight[rank] {
			ready.fix(waiting.members[0])
			waiting.remove(waiting.members[0])
		}
		var m int32
		switch {
		case s.at[rank] != unassigned:
			continue
		case len(ready.members) > 0 && s.fits(rank, ready.members[0]):
			m = ready.members[0]
		case rank < members: // such a heavy unit must not find the best member full
			m = s.lightestEligible(rank)
		default:
			continue
		}
		s.give(rank, m)
		update(m)
	}
}

// arePlacesScarce reports whether every member has a cap, and some are limited. Those with only a weight cap then
// have to take the many light units.
func (s *weightSolver) arePlacesScarce() bool {
	for m, participates := range s.participates {
		if participates && s.p.caps.partitions[m] == noCap && math.IsInf(s.maxWeight[m], 1) {
			return false
		}
	}
	return slices.Contains(s.limited, true)
}

// weightRoom returns the weight that m can still take. A limited member keeps a fraction of its load as headroom:
// if it were filled up to its weight cap, any growth of a weight would force a move.
func (s *weightSolver) weightRoom(m int32, headroom float64) float64 {
	if s.maxWeight == nil {
		return math.Inf(1)
	}
	most := s.maxWeight[m] * (1 + rounding)
	if s.limited[m] && !s.p.equalWeights {
		most /= 1 + headroom
	}
	return most - s.totalWeight[m]
}

// fitsWithHeadroom is like fits, but keeps the headroom of a limited member.
func (s *weightSolver) fitsWithHeadroom(rank, m int32) bool {
	return s.maxWeight == nil || s.fits(rank, m) && s.keepsHeadroom(m, s.weight[rank])
}

// keepsHeadroom reports whether m can take more weight, which may be negative, without using up its headroom.
func (s *weightSolver) keepsHeadroom(m int32, more float64) bool {
	return !s.limited[m] || more <= 0 || more <= s.weightRoom(m, s.headroom)
}
