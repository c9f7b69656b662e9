package assign

import (
	"math"
	"slices"
	"sort"
)

// receiverHeap is a min-heap of members with equal capacity, ordered by load, partition count and
// member number. It avoids container/heap, whose interface calls would dominate the running time.
type receiverHeap struct {
	s       *weightSolver
	members []int32
	parked  []parkedMember // by ascending room
}

// A parkedMember has left its heap until the units are light enough for its weight cap.
type parkedMember struct {
	member int32
	room   float64
}

// prepareFor makes the root a member that can take a unit of that weight, which must not exceed the previous
// one. Members at their caps are the lightest, so each unit would otherwise have to search past them.
func (h *receiverHeap) prepareFor(weight float64) {
	s := h.s
	for last := len(h.parked) - 1; last >= 0 && h.parked[last].room >= weight; last-- {
		h.push(h.parked[last].member)
		h.parked = h.parked[:last]
	}
	for len(h.members) > 0 {
		root := h.members[0]
		room := s.weightRoom(root, s.headroom)
		isFull := s.count[root] >= s.p.caps.partitions[root]
		if !isFull && room >= weight {
			return
		}
		h.pop()
		if !isFull {
			i := sort.Search(len(h.parked), func(i int) bool { return h.parked[i].room >= room })
			h.parked = slices.Insert(h.parked, i, parkedMember{root, room})
		}
	}
}

func (h *receiverHeap) push(m int32) {
	i := len(h.members)
	h.members = append(h.members, m)
	for i > 0 && h.less(m, h.members[(i-1)/2]) {
		h.members[i] = h.members[(i-1)/2]
		i = (i - 1) / 2
	}
	h.members[i] = m
}

func (h *receiverHeap) pop() {
	last := len(h.members) - 1
	h.members[0] = h.members[last]
	h.members = h.members[:last]
	h.down(0)
}

func (h *receiverHeap) less(a, b int32) bool {
	if la, lb := h.s.totalWeight[a], h.s.totalWeight[b]; la != lb {
		return la < lb
	}
	if na, nb := h.s.count[a], h.s.count[b]; na != nb {
		return na < nb
	}
	return a < b
}

func (h *receiverHeap) down(i int) {
	if i >= len(h.members) {
		return
	}
	moving := h.members[i]
	for {
		child := 2*i + 1
		if child >= len(h.members) {
			break
		}
		if right := child + 1; right < len(h.members) && h.less(h.members[right], h.members[child]) {
			child = right
		}
		if !h.less(h.members[child], moving) {
			break
		}
		h.members[i] = h.members[child]
		i = child
	}
	h.members[i] = moving
}

// A countHeap finds the same member as lightestEligible, without a scan. It applies if loads are partition counts,
// as with CoPartition and no weights, so that no rounding can change their order.
type countHeap struct {
	s     *weightSolver
	heap  *loadHeap
	taken int32 // the member that take returned last, or none
}

// newCountHeap returns nil unless it applies.
func newCountHeap(s *weightSolver) *countHeap {
	if s.maxWeight != nil || !s.p.sameCapacity() {
		return nil
	}
	each := s.weight[0] / float64(s.size(0))
	if fraction, _ := math.Frexp(each); fraction != 0.5 { // only sums of a power of two are exact
		return nil
	}
	for rank, weight := range s.weight {
		if weight != each*float64(s.size(int32(rank))) {
			return nil
		}
	}
	var members []int32
	for m, participates := range s.participates {
		if participates {
			members = append(members, int32(m))
		}
	}
	return &countHeap{s: s, heap: newLoadHeap(s.totalWeight, members, false), taken: none}
}

// take is like that of receivers.
func (h *countHeap) take(rank int32) int32 {
	s := h.s
	if h.taken != none {
		h.heap.fix(h.taken)
	}
	kind := s.kind(rank)
	var lightest int32
	if 4*len(s.p.kinds[kind].eligible) < len(h.heap.members) { // the search would mostly visit other members
		lightest = s.lightestEligible(rank)
	} else {
		lightest = h.search(0, s.allowed[kind], none)
	}
	h.taken = s.preferLowPenalty(rank, lightest)
	return h.taken
}

// search returns the first allowed member in the subtree at index i if that precedes best, and otherwise best.
func (h *countHeap) search(i int, allowed []bool, best int32) int32 {
	if i >= len(h.heap.members) {
		return best
	}
	m := h.heap.members[i]
	switch {
	case best != none && h.heap.before(best, m):
		return best
	case allowed[m]:
		return m
	}
	best = h.search(2*i+1, allowed, best)
	return h.search(2*i+2, allowed, best)
}
