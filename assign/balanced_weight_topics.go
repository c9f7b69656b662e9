package assign

import "math"

// topicCounts tracks each member's units per topic and per class, and its limit: its share by
// capacity, plus the tolerance, rounded up. A nil *topicCounts ignores updates.
type topicCounts struct {
	members int
	classOf []int32   // lane → class number, or none; classes are numbered after the lanes
	counts  []int32   // lane or class × member → units
	share   []float64 // lane or class → fair share for a capacity of 1
	limit   []int32   // lane or class → limit for every member, if all have the same capacity
}

// newTopicCounts returns nil for a single lane, which balancing the loads already covers.
func newTopicCounts(s *weightSolver, tolerance float64) *topicCounts {
	p := s.p
	if len(p.lanes) < 2 {
		return nil
	}
	t := &topicCounts{members: len(p.ix.members), classOf: make([]int32, len(p.lanes))}
	capacityOf := func(k int32) (sum float64) {
		for _, m := range p.kinds[k].eligible {
			sum += s.capacity[m]
		}
		return sum
	}
	var lastKind, last = int32(none), 0.0
	number := make(map[string]int32)
	units, capacity := make([]float64, len(p.lanes)), make([]float64, len(p.lanes))
	for i := range p.lanes {
		l := &p.lanes[i]
		if lastKind == none || !sameList(p.kinds[lastKind].eligible, p.kinds[l.baseKind].eligible) {
			lastKind, last = l.baseKind, capacityOf(l.baseKind)
		}
		units[i], capacity[i] = float64(l.size), last
		t.classOf[i] = none
		if class := p.kinds[l.baseKind].class; class != "" && s.same {
			n, known := number[class]
			if !known {
				n = int32(len(units))
				number[class] = n
				units = append(units, 0)
				capacity = append(capacity, last)
			}
			t.classOf[i] = n
			units[n] += float64(l.size)
		}
	}
	one := p.sameCapacity()
	for i := range units {
		t.share = append(t.share, units[i]*(1+tolerance)/capacity[i])
		if one {
			t.limit = append(t.limit, t.most(t.share[i]*s.largestCapacity()))
		}
	}
	t.counts = make([]int32, len(units)*t.members)
	return t
}

func (s *weightSolver) largestCapacity() (largest float64) {
	for m, c := range s.capacity {
		if s.participates[m] {
			largest = max(largest, c)
		}
	}
	return largest
}

func (t *topicCounts) most(share float64) int32 {
	return int32(max(1, min(math.Ceil(share-1e-9), math.MaxInt32)))
}

// room returns how many more units of a topic or class the member can take. It is negative if the
// member is over its limit.
func (t *topicCounts) room(s *weightSolver, group, m int32) int32 {
	count := t.counts[int(group)*t.members+int(m)]
	if t.limit != nil {
		return t.limit[group] - count
	}
	return t.most(t.share[group]*s.capacity[m]) - count
}

// fullFor counts how many of the unit's topic and class (0 to 2) have room below least on member m.
// It skips a topic or class that also contains other, the second unit of a swap, or none.
func (t *topicCounts) fullFor(s *weightSolver, rank, m, other, least int32) (n int) {
	lane := s.lane[rank]
	if !t.contains(s, lane, other) && t.room(s, lane, m) < least {
		n++
	}
	if class := t.classOf[lane]; class != none && !t.contains(s, class, other) && t.room(s, class, m) < least {
		n++
	}
	return n
}

// contains reports whether the unit, which may be none, is in the topic or class.
func (t *topicCounts) contains(s *weightSolver, group, rank int32) bool {
	return rank != none && (s.lane[rank] == group || t.classOf[s.lane[rank]] == group)
}

func (t *topicCounts) clear() {
	if t != nil {
		clear(t.counts)
	}
}

func (t *topicCounts) add(s *weightSolver, rank, m int32) { t.change(s, rank, m, 1) }

func (t *topicCounts) move(s *weightSolver, rank, from, to int32) {
	t.change(s, rank, from, -1)
	t.change(s, rank, to, 1)
}

func (t *topicCounts) change(s *weightSolver, rank, m, by int32) {
	if t == nil {
		return
	}
	lane := s.lane[rank]
	t.counts[int(lane)*t.members+int(m)] += by
	if class := t.classOf[lane]; class != none {
		t.counts[int(class)*t.members+int(m)] += by
	}
}

// excessChange returns the change in the number of units above their topic and class limits if give
// moves to member to in exchange for back, which may be none.
func (t *topicCounts) excessChange(s *weightSolver, give, to, back int32) int {
	if t == nil {
		return 0
	}
	from := s.at[give]
	// The excess grows if the receiver has no room, and shrinks if the sender is over its limit.
	n := t.fullFor(s, give, to, back, 1) - t.fullFor(s, give, from, back, 0)
	if back != none {
		n += t.fullFor(s, back, from, give, 1) - t.fullFor(s, back, to, give, 0)
	}
	return n
}

// A band is the range of acceptable loads, as factors of the fair share: 1 plus or minus half the tolerance.
type band struct{ low, high float64 }

// keeps reports whether adding weight leaves the member's load inside the band, or no further
// outside it.
func (b band) keeps(s *weightSolver, m int32, more float64) bool {
	if !s.keepsHeadroom(m, more) {
		return false
	}
	after := s.load(m, more)
	return after <= max(b.high*s.share[m], s.loads[m]) && after >= min(b.low*s.share[m], s.loads[m])
}

// canExchange reports whether eligibility, caps and the band allow moving give to member to in
// exchange for back, which may be none.
func (s *weightSolver) canExchange(b band, give, to, back int32) bool {
	from := s.at[give]
	if !s.isEligible(give, to) {
		return false
	}
	if back == none {
		w := s.weight[give]
		return s.fits(give, to) && b.keeps(s, to, w) && b.keeps(s, from, -w)
	}
	w := s.weight[give] - s.weight[back]
	return s.isEligible(back, from) && s.fitsInPlaceOf(give, back, to) && s.fitsInPlaceOf(back, give, from) &&
		b.keeps(s, to, w) && b.keeps(s, from, -w)
}

// nearest iterates over a member's units in order of distance from a given weight.
type nearest struct {
	s           *weightSolver
	held        []int32
	weight      float64
	above       int // index of the next unit that weighs as much or more
	below       int // index of the next unit that weighs less
	first, last int // index range that keeps loads in the band
	left        int
}

// exchangesFor returns the units of member to that could be swapped for give within the band.
func (s *weightSolver) exchangesFor(b band, give, to int32) nearest {
	from, w := s.at[give], s.weight[give]
	highFrom := max(b.high*s.share[from], s.loads[from])*s.capacity[from] - s.totalWeight[from] + w
	lowFrom := min(b.low*s.share[from], s.loads[from])*s.capacity[from] - s.totalWeight[from] + w
	highTo := s.totalWeight[to] + w - min(b.low*s.share[to], s.loads[to])*s.capacity[to]
	lowTo := s.totalWeight[to] + w - max(b.high*s.share[to], s.loads[to])*s.capacity[to]
	slack := w * negligible // this is only a prefilter; canExchange is exact
	held := s.held[to]
	first := s.lighterThan(held, math.Nextafter(min(highFrom, highTo)+slack, math.Inf(1)))
	last := s.lighterThan(held, max(lowFrom, lowTo)-slack)
	last = max(first, last)
	below := min(max(s.lighterThan(held, w), first), last)
	return nearest{s, held, w, below - 1, below, first, last, maxUnitsTried}
}

// next returns the next unit, or none.
func (n *nearest) next() (rank int32) {
	n.left--
	hasAbove := n.above >= n.first
	hasBelow := n.below < n.last
	exhausted := !hasAbove && !hasBelow
	if n.left < 0 || exhausted {
		return none
	}
	aboveIsNearer := hasAbove
	if hasAbove && hasBelow {
		aboveIsNearer = n.s.weight[n.held[n.above]]-n.weight <= n.weight-n.s.weight[n.held[n.below]]
	}
	if aboveIsNearer {
		n.above--
		return n.held[n.above+1]
	}
	n.below++
	return n.held[n.below-1]
}

// Search limits per unit: the members to try, and the swap candidates on each.
const (
	maxMembersTried = 32
	maxUnitsTried   = 12
)

// balanceTopics moves and swaps units to reduce the excess over topic and class limits, keeping
// loads in the band. Unless owned is set, units that are with their owner stay. It reports whether
// it changed anything.
func (s *weightSolver) balanceTopics(tolerance float64, owned bool) (changed bool) {
	t := s.topics
	if t == nil {
		return false
	}
	b := band{1 - tolerance/2, 1 + tolerance/2}
	for group := range t.share {
		for m := range s.capacity {
			if t.room(s, int32(group), int32(m)) < 0 && s.reduceExcess(b, int32(group), int32(m), owned) {
				changed = true
			}
		}
	}
	return changed
}

// reduceExcess moves units of a topic or class off a member that is over its limit, lightest first.
func (s *weightSolver) reduceExcess(b band, group, m int32, owned bool) (changed bool) {
	for i := len(s.held[m]) - 1; i >= 0 && s.topics.room(s, group, m) < 0; i-- {
		i = min(i, len(s.held[m])-1) // the previous move may have shortened the list
		give := s.held[m][i]
		mustStay := !owned && s.owner[give] == m
		if mustStay || !s.topics.contains(s, group, give) {
			continue
		}
		if s.offload(b, give, group, owned) {
			changed = true
		}
	}
	return changed
}

// offload moves or swaps the unit to a member that has room for its topic or class.
func (s *weightSolver) offload(b band, give, group int32, owned bool) bool {
	from := s.at[give]
	eligible := s.p.kinds[s.kind(give)].eligible
	start := (int(from) + int(give)) % len(eligible)
	for i, seen := 0, 0; i < len(eligible) && seen < maxMembersTried; i++ {
		to := eligible[(start+i)%len(eligible)]
		if to == from || s.topics.room(s, group, to) <= 0 {
			continue
		}
		seen++
		backs := s.exchangesFor(b, give, to)
		for back := backs.next(); back != none; back = backs.next() {
			if !owned && s.owner[back] == to {
				continue
			}
			if s.topics.excessChange(s, give, to, back) < 0 && s.canExchange(b, give, to, back) {
				s.swap(give, back)
				return true
			}
		}
		if s.topics.excessChange(s, give, to, none) < 0 && s.canExchange(b, give, to, none) {
			s.transfer(give, to)
			return true
		}
	}
	return false
}

// improveRacks improves the rack locality of units that are unowned or moving anyway, without
// worsening a higher-priority goal.
func (s *weightSolver) improveRacks(tolerance float64) (changed bool) {
	if s.racks == nil {
		return false
	}
	b := band{1 - tolerance/2, 1 + tolerance/2}
	byRack := make([][]int32, s.racks.count)
	for m, rack := range s.racks.ofMember {
		if rack != unassigned && s.participates[m] {
			byRack[rack] = append(byRack[rack], int32(m))
		}
	}
	for rank := range s.at {
		set := s.racks.set[s.lane[rank]][s.unit[rank]]
		if s.at[rank] == s.owner[rank] || s.racks.isLocal(set, s.at[rank]) {
			continue
		}
		for _, rack := range s.racks.sets[set] {
			if s.moveToRack(b, int32(rank), byRack[rack]) {
				changed = true
				break
			}
		}
	}
	return changed
}

// moveToRack moves or swaps the unit to one of members, which are all in a rack local to it.
func (s *weightSolver) moveToRack(b band, give int32, members []int32) bool {
	from := s.at[give]
	for i := range min(len(members), maxMembersTried) {
		to := members[(int(give)+i)%len(members)]
		backs := s.exchangesFor(b, give, to)
		for back := backs.next(); back != none; back = backs.next() {
			set := s.racks.set[s.lane[back]][s.unit[back]]
			loses := s.racks.isLocal(set, to) && !s.racks.isLocal(set, from)
			if s.owner[back] != to && !loses && s.topics.excessChange(s, give, to, back) <= 0 && s.canExchange(b, give, to, back) {
				s.swap(give, back)
				return true
			}
		}
		if s.topics.excessChange(s, give, to, none) <= 0 && s.canExchange(b, give, to, none) {
			s.transfer(give, to)
			return true
		}
	}
	return false
}
