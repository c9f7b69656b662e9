package assign

import (
	"cmp"
	"slices"
	"sort"

	"github.com/groupkit/groupkit/assign/internal/binpack"
)

// placeUnowned assigns each unowned unit, heaviest first, to the member with the lowest resulting
// load. It reports whether there were any unowned units.
func (s *weightSolver) placeUnowned(tolerance float64) bool {
	free := slices.Contains(s.at, unassigned)
	s.assignGreedily()
	high := s.highest()
	if free && !s.p.claimed && s.same && s.maxWeight == nil && high > s.loadLowerBound()*(1+tolerance/2) {
		// When a few heavy units determine the highest load, bin packing can beat the greedy
		// result.
		greedy := slices.Clone(s.at)
		for rank := range s.at {
			s.at[rank] = unassigned
		}
		s.packHeavy(high)
		s.assignGreedily()
		if s.highest() >= high {
			copy(s.at, greedy)
			s.assignGreedily()
		}
	}
	s.buildHeld()
	return free
}

// assignGreedily recomputes the member totals, and then assigns all unassigned units.
func (s *weightSolver) assignGreedily() {
	clear(s.totalWeight)
	clear(s.count)
	s.topics.clear()
	free := false
	for rank, m := range s.at {
		if m == unassigned {
			free = true
		} else {
			s.give(int32(rank), m)
		}
	}
	if !free {
		return
	}
	s.fillShort()
	r := newReceivers(s)
	for rank, m := range s.at {
		if m == unassigned {
			s.give(int32(rank), r.take(int32(rank)))
		}
	}
}

// give adds a unit to a member's totals.
func (s *weightSolver) give(rank, to int32) {
	s.at[rank] = to
	s.totalWeight[to] += s.weight[rank]
	s.count[to] += s.size(rank)
	s.topics.add(s, rank, to)
}

// loadLowerBound returns a cheap lower bound on the highest load.
func (s *weightSolver) loadLowerBound() float64 {
	return max(s.evenShare, s.weight[0]/s.largestCapacity())
}

// highest returns the highest load of any member.
func (s *weightSolver) highest() (load float64) {
	for m := range s.totalWeight {
		load = max(load, s.load(int32(m), 0))
	}
	return load
}

// maxPackedUnits limits the number of units that packHeavy places.
const maxPackedUnits = 512

// packHeavy places the heaviest units with MULTIFIT (Coffman, Garey and Johnson, 1978): a binary
// search for the lowest load at which first fit, best fit or, for few units, backtracking succeeds.
// It packs at least the units that exceed a quarter of the smallest member's fair share, up to
// maxPackedUnits. It places nothing unless the load is below high.
func (s *weightSolver) packHeavy(high float64) {
	var members []int32
	for m, participates := range s.participates {
		if participates {
			members = append(members, int32(m))
		}
	}
	slices.SortStableFunc(members, func(l, r int32) int { return cmp.Compare(s.capacity[l], s.capacity[r]) })
	heavy := sort.Search(len(s.weight), func(rank int) bool { return s.weight[rank] <= s.evenShare*s.capacity[members[0]]/4 })
	heavy = min(max(heavy, binpack.MaxItems), maxPackedUnits, len(s.weight))
	best := make([]int32, heavy)
	at := make([]int32, heavy)
	room := make([]float64, len(members))
	fits := func(load float64, tightest bool) bool {
		for i, m := range members {
			room[i] = load * s.capacity[m]
		}
		for rank := range at {
			to := -1
			for i, left := range room {
				if left >= s.weight[rank] && (to < 0 || left < room[to]) {
					to = i
					if !tightest {
						break
					}
				}
			}
			if to < 0 {
				return false
			}
			room[to] -= s.weight[rank]
			at[rank] = members[to]
		}
		return true
	}
	search := s.packer(members, at)
	found := false
	for low := s.evenShare; high > low*(1+1e-4); {
		if middle := low + (high-low)/2; fits(middle, false) || fits(middle, true) || search(middle) {
			high, found = middle, true
			copy(best, at)
		} else {
			low = middle
		}
	}
	if found {
		copy(s.at, best)
	}
}

// packer returns a function that searches for a packing of the len(at) heaviest units at a given
// load, and writes it to at. members must be sorted by ascending capacity.
func (s *weightSolver) packer(members, at []int32) func(load float64) bool {
	if len(at) > binpack.MaxItems {
		return func(float64) bool { return false }
	}
	descending := slices.Clone(members)
	slices.Reverse(descending)
	capacities := make([]float64, len(descending))
	for i, m := range descending {
		capacities[i] = s.capacity[m]
	}
	packer := binpack.New(s.weight[:len(at)], capacities)
	return func(load float64) bool {
		bins, ok := packer.Pack(load)
		for rank, bin := range bins {
			at[rank] = descending[bin]
		}
		return ok
	}
}

// receivers selects, for each unit in turn, the member with the lowest resulting load. With equal
// subscriptions it keeps one heap per capacity and checks only the top of each. Otherwise it scans
// all eligible members, unless a countHeap applies.
//
// A unit of at most a third of the fair share may go to any member that stays below the fair share,
// which leaves freedom to improve topic balance and rack locality. Graham's 4/3 bound still holds:
// heavier units follow his rule, and loads below the fair share do not affect it.
type receivers struct {
	s      *weightSolver
	heaps  []*receiverHeap // one per capacity; nil if subscriptions differ
	taken  heapEntry       // the member that take returned last, if it came from a heap
	counts *countHeap      // nil if it does not apply
}

// A heapEntry is the position of a member in a heap. The zero value is no member.
type heapEntry struct {
	heap  *receiverHeap
	index int
}

func (e heapEntry) exists() bool { return e.heap != nil }

func (e heapEntry) member() int32 { return e.heap.members[e.index] }

// heapCandidates is the number of consecutive heap entries that take considers.
const heapCandidates = 16

func newReceivers(s *weightSolver) *receivers {
	r := &receivers{s: s}
	if !s.same {
		r.counts = newCountHeap(s)
		return r
	}
	byCapacity := make(map[float64]*receiverHeap)
	used := slices.IndexFunc(s.p.kinds, func(k kind) bool { return k.size > 0 })
	if used < 0 {
		return r
	}
	for _, m := range s.p.kinds[used].eligible {
		h := byCapacity[s.capacity[m]]
		if h == nil {
			h = &receiverHeap{s: s}
			byCapacity[s.capacity[m]] = h
			r.heaps = append(r.heaps, h)
		}
		h.members = append(h.members, m)
	}
	for _, h := range r.heaps {
		for i := len(h.members)/2 - 1; i >= 0; i-- {
			h.down(i)
		}
	}
	return r
}

// lighter reports whether a is a better receiver than b for a unit of weight w. Ties in load are
// broken by count, so that zero-weight partitions are spread too.
func (s *weightSolver) lighter(a, b int32, w float64) bool {
	if la, lb := s.load(a, w), s.load(b, w); la != lb {
		return la < lb
	}
	return float64(s.count[a])/s.capacity[a] < float64(s.count[b])/s.capacity[b]
}

// take selects the member for a unit. The caller must assign the unit before the next call.
func (r *receivers) take(rank int32) int32 {
	s := r.s
	if r.counts != nil {
		return r.counts.take(rank)
	}
	if r.taken.exists() { // the previous unit has increased its load
		r.taken.heap.down(r.taken.index)
	}
	if lightest := r.lightestAtTop(rank); lightest.exists() {
		r.taken = r.lowerPenalty(rank, lightest)
	} else {
		r.taken = r.lightestOfAll(rank)
	}
	if r.taken.exists() {
		return r.taken.member()
	}
	// There are no heaps, or some cap must be exceeded and the full members have left them.
	return s.preferLowPenalty(rank, s.lightestEligible(rank))
}

// lightestAtTop returns the best receiver among each heap's first member with room. That is its root, unless
// a cap is in the way.
func (r *receivers) lightestAtTop(rank int32) (best heapEntry) {
	s := r.s
	for _, h := range r.heaps {
		if s.maxWeight != nil { // the group has caps
			h.prepareFor(s.weight[rank])
		}
		for i, m := range h.members[:min(len(h.members), heapCandidates)] {
			if !s.fitsWithHeadroom(rank, m) {
				continue
			}
			if !best.exists() || s.lighter(m, best.member(), s.weight[rank]) {
				best = heapEntry{h, i}
			}
			break
		}
	}
	return best
}

// lightestOfAll returns the best receiver with room, in linear time.
func (r *receivers) lightestOfAll(rank int32) (best heapEntry) {
	s := r.s
	for _, h := range r.heaps {
		for i, m := range h.members {
			if !s.fitsWithHeadroom(rank, m) {
				continue
			}
			if !best.exists() || s.lighter(m, best.member(), s.weight[rank]) {
				best = heapEntry{h, i}
			}
		}
	}
	return best
}

// lowerPenalty returns a member of lightest's heap that suits the unit's topic or rack better, or else lightest.
// Only a small unit has that freedom; see receivers.
func (r *receivers) lowerPenalty(rank int32, lightest heapEntry) heapEntry {
	s := r.s
	weight := s.weight[rank]
	lowest := s.penalty(rank, lightest.member())
	isSmall := weight <= s.evenShare*s.capacity[lightest.member()]/3
	if lowest == 0 || !isSmall {
		return lightest
	}
	// A full scan per unit would be quadratic, so sample the top of the heap, and two places that vary by unit.
	// Members at those two places can have any load, so accept only those within two such units of the lightest.
	members := lightest.heap.members
	similarLoad := min(s.evenShare, s.load(lightest.member(), 3*weight))
	samples := [...]struct {
		start   int
		maxLoad float64
	}{
		{0, s.evenShare},
		{int(rank) % len(members), similarLoad},
		{int(rank*7) % len(members), similarLoad},
	}
	best := lightest
	for _, sample := range samples {
		end := min(len(members), sample.start+heapCandidates)
		for i := sample.start; i < end && lowest > 0; i++ {
			m := members[i]
			hasRoom := s.load(m, weight) <= sample.maxLoad && s.fitsWithHeadroom(rank, m)
			if !hasRoom {
				continue
			}
			if penalty := s.penalty(rank, m); penalty < lowest {
				best.index = i
				lowest = penalty
			}
		}
	}
	return best
}

// lightestEligible returns the best eligible member for the unit, preferring members with room.
func (s *weightSolver) lightestEligible(rank int32) int32 {
	eligible := s.p.kinds[s.kind(rank)].eligible
	best := eligible[0]
	fits := s.fits(rank, best)
	for _, m := range eligible[1:] {
		hasRoom := s.fits(rank, m)
		isFirstWithRoom := hasRoom && !fits
		isBetter := hasRoom == fits && s.suitsBetter(rank, m, best)
		if isFirstWithRoom || isBetter {
			best, fits = m, hasRoom
		}
	}
	return best
}

// preferLowPenalty is lowerPenalty for a member that came from no receiverHeap.
func (s *weightSolver) preferLowPenalty(rank, best int32) int32 {
	w, fits := s.weight[rank], s.fits(rank, best)
	penalty := s.penalty(rank, best)
	if penalty == 0 || w > s.share[best]*s.capacity[best]/3 {
		return best
	}
	// Trade at most one unit's weight of balance for a lower penalty.
	limit := s.load(best, 2*w)
	for _, m := range s.p.kinds[s.kind(rank)].eligible {
		if penalty == 0 {
			break
		}
		if s.load(m, w) <= min(limit, s.share[m]) && s.fits(rank, m) == fits && s.keepsHeadroom(m, w) {
			if f := s.penalty(rank, m); f < penalty {
				best, penalty = m, f
			}
		}
	}
	return best
}

// penalty scores a member for a unit on everything but load; lower is better. A full share of the
// unit's topic adds 2, a full share of its class adds 2, and a different rack adds 1.
func (s *weightSolver) penalty(rank, m int32) (penalty int) {
	if s.topics != nil {
		penalty = 2 * s.topics.fullFor(s, rank, m, none, 1)
	}
	if s.racks != nil && !s.racks.isLocal(s.racks.set[s.lane[rank]][s.unit[rank]], m) {
		penalty++
	}
	return penalty
}
