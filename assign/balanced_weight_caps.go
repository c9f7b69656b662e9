package assign

import "slices"

// enforceCaps moves units off members that exceed a cap, through chains of moves if necessary, and
// reports whether it moved any. It finds all available room if subscriptions are equal and only
// partition counts are capped. Weight caps are a bin-packing problem, so it can miss a solution.
func (s *weightSolver) enforceCaps() (changed bool) {
	if s.maxWeight == nil {
		return false
	}
	budget := 1 << 22 // unit-member pairs to try; only the largest groups exhaust this
	for m := range s.capacity {
		for s.exceeds(int32(m)) && s.makeRoom(int32(m), &budget) {
			changed = true
		}
	}
	return changed
}

func (s *weightSolver) exceeds(m int32) bool {
	return s.count[m] > s.p.caps.partitions[m] || s.totalWeight[m] > s.maxWeight[m]*(1+rounding)
}

// A hop is one move in a chain. The previous hop gives this unit's current member a replacement.
type hop struct {
	rank, to int32
	before   int // index of the previous hop, or none
}

// makeRoom searches breadth-first for a chain of hops from the full member to a member with room,
// and applies it. It reports whether it found a chain.
func (s *weightSolver) makeRoom(full int32, budget *int) bool {
	hops := []hop{}
	seen := make([]bool, len(s.capacity))
	seen[full] = true
	if last, found := s.findHop(full, none, seen, &hops, budget); found {
		s.makeHops(hops, last)
		return true
	}
	for i := 0; i < len(hops); i++ {
		if last, found := s.findHop(hops[i].to, i, seen, &hops, budget); found {
			s.makeHops(hops, last)
			return true
		}
	}
	return false
}

// findHop appends the possible hops from a member, and stops at the first that ends a chain. before
// is the hop that leads to the member, or none at the start of the chain.
func (s *weightSolver) findHop(from int32, before int, seen []bool, hops *[]hop, budget *int) (last int, found bool) {
	for _, rank := range s.inLeavingOrder(from) {
		if before != none {
			arriving := (*hops)[before].rank
			if rank == arriving || !s.fitsInPlaceOf(arriving, rank, from) {
				continue
			}
		} else if s.count[from] <= s.p.caps.partitions[from] && s.weight[rank] == 0 {
			continue // moving a weightless unit cannot satisfy a weight cap
		}
		lightest := int32(none)
		kind := s.kind(rank)
		for _, to := range s.p.kinds[kind].eligible {
			*budget--
			if *budget < 0 {
				return 0, false
			}
			if to == from {
				continue
			}
			if s.fits(rank, to) && !s.isOnPath(*hops, before, to) {
				if lightest == none || s.suitsBetter(rank, to, lightest) {
					lightest = to
				}
			} else if !seen[to] {
				seen[to] = true
				*hops = append(*hops, hop{rank, to, before})
			}
		}
		if lightest != none {
			*hops = append(*hops, hop{rank, lightest, before})
			return len(*hops) - 1, true
		}
	}
	return 0, false
}

// suitsBetter reports whether a is a better receiver than b for a unit that fits both.
func (s *weightSolver) suitsBetter(rank, a, b int32) bool {
	w := s.weight[rank]
	if keeps := s.keepsHeadroom(a, w); keeps != s.keepsHeadroom(b, w) {
		return keeps
	}
	return s.lighter(a, b, w)
}

// isOnPath reports whether m is part of the chain that ends at hop i.
func (s *weightSolver) isOnPath(hops []hop, i int, m int32) bool {
	for ; i != none; i = hops[i].before {
		if hops[i].to == m || s.at[hops[i].rank] == m {
			return true
		}
	}
	return false
}

// makeHops applies the chain that ends at hop i, in reverse order.
func (s *weightSolver) makeHops(hops []hop, i int) {
	for ; i != none; i = hops[i].before {
		s.transfer(hops[i].rank, hops[i].to)
	}
}

// inLeavingOrder returns a member's units in the order in which to try moving them, normally
// lightest first. If the member exceeds its weight cap, the units that would each remove the excess
// come first, lightest first. The other units follow, heaviest first.
func (s *weightSolver) inLeavingOrder(m int32) []int32 {
	order := slices.Clone(s.held[m])
	slices.Reverse(order)
	if s.totalWeight[m] <= s.maxWeight[m]*(1+rounding) {
		return order
	}
	excess := s.totalWeight[m] - s.maxWeight[m]
	split := len(order) - s.lighterThan(s.held[m], excess)
	tooLight, heavyEnough := order[:split], order[split:]
	slices.Reverse(tooLight)
	return slices.Concat(heavyEnough, tooLight)
}
