package assign

import (
	"container/heap"
	"math"
	"slices"
)

// maxTiedKinds limits the sets of subscribers in a tier for which the flow also spreads topics. That
// makes the flow about half as fast, which matters only in groups with very many subscriptions.
const maxTiedKinds = 32

// placeByTotals assigns units with the most even totals and the fewest moves. Within that optimum,
// it spreads each topic greedily. If all kinds have the same eligible members, it allocates no count
// per member-topic pair.
func (p *problem) placeByTotals(room []int32) {
	members := len(p.ix.members)
	s := newSpreader(p)
	parts := p.parts()
	if len(parts) == 0 {
		return
	}
	if sameEligible(p.kinds) {
		eligible, total := p.kinds[parts[0].kind].eligible, int32(0)
		for _, pt := range parts {
			total += pt.size()
		}
		level := levelOf(total, len(eligible), roomOf(eligible, room))
		for _, m := range eligible {
			s.quotas[m] = quota{low: level, high: level + 1}
			if room != nil {
				s.quotas[m] = quota{low: min(level, room[m]), high: min(level+1, room[m])}
			}
		}
		s.place(parts, eligible)
		return
	}
	p.countOwned()
	merged, of := mergeKinds(p.kinds)
	for _, t := range tiers(merged, members, room) {
		allowed := tiedShares
		if len(t.kinds) > maxTiedKinds {
			allowed = anyShare
		}
		placeTier(merged, t, members, allowed, room)
	}
	partsOf := make([][]part, len(merged))
	for _, pt := range parts {
		partsOf[of[pt.kind]] = append(partsOf[of[pt.kind]], pt)
	}
	for k, kd := range merged {
		for at, m := range kd.eligible {
			s.quotas[m] = quota{low: kd.want[at], high: kd.want[at]}
		}
		s.place(partsOf[k], kd.eligible)
	}
}

// A quota is a member's number of units: it holds held now, and must end with low or high, which
// differ by at most one.
type quota struct{ held, low, high int32 }

// A spreader places the units of kinds that have the same eligible members.
type spreader struct {
	*problem
	quotas []quota // by member
	// spare is how many more members must end above their low quota. It is negative while too many
	// are above it. Leaving open which members those are gives more freedom to spread topics.
	spare int32
	count []int32 // member → units of the current part; zero between parts
	gets  []int32 // member → units of the current part left to receive
}

func newSpreader(p *problem) *spreader {
	members := len(p.ix.members)
	return &spreader{problem: p, quotas: make([]quota, members), count: make([]int32, members), gets: make([]int32, members)}
}

func (s *spreader) place(parts []part, eligible []int32) {
	s.spare = 0
	for _, pt := range parts {
		s.spare += pt.size()
		s.units(pt, func(u int, _ int32) {
			if m := s.owner[pt.lane][u]; m != unassigned {
				s.placed[pt.lane][u] = m
				s.quotas[m].held++
			}
		})
	}
	for _, m := range eligible {
		if q := s.quotas[m]; q.held > q.low {
			s.spare -= q.high
		} else {
			s.spare -= q.low
		}
	}
	receivers := slices.DeleteFunc(slices.Clone(eligible), func(m int32) bool { return !s.canReceive(m) })
	if len(receivers) > 0 && slices.ContainsFunc(eligible, s.canRelease) {
		s.release(parts, len(receivers))
	}
	next := 0
	if s.claimed && len(parts) > 1 {
		// Fill the even shares first, or early topics would use up the quotas that later ones need.
		for _, pt := range parts {
			if share := pt.size() / int32(len(eligible)); share > 0 {
				next = s.deal(pt, share, receivers, next)
			}
		}
	}
	for _, pt := range parts {
		next = s.deal(pt, math.MaxInt32, receivers, next)
	}
}

func (s *spreader) canRelease(m int32) bool {
	q := &s.quotas[m]
	mayDropToLow := q.held > q.low && s.spare < 0
	return q.held > q.high || mayDropToLow
}

func (s *spreader) canReceive(m int32) bool {
	q := &s.quotas[m]
	mayRiseToHigh := q.held < q.high && s.spare > 0
	return q.held < q.low || mayRiseToHigh
}

// release takes units from the members that have too many. It always takes the unit whose owner has
// the most of its topic, compared with the average receiver.
func (s *spreader) release(parts []part, receivers int) {
	var queue offers
	for _, pt := range parts {
		o := &offer{lane: pt.lane, kind: pt.kind, receivers: int64(receivers)}
		s.units(pt, func(u int, m int32) {
			switch {
			case m == unassigned || s.canReceive(m):
				o.received++
			case s.canRelease(m):
				s.count[m]++
				o.units = append(o.units, ranked{unit: int32(u), rank: s.count[m]})
			}
		})
		for _, r := range o.units {
			s.count[s.placed[pt.lane][r.unit]] = 0
		}
		if len(o.units) > 0 {
			o.units = sortByRank(o.units)
			queue = append(queue, o)
		}
	}
	heap.Init(&queue)
	for len(queue) > 0 {
		o := queue[0]
		placed := s.placed[o.lane]
		if u := o.last().unit; s.canRelease(placed[u]) {
			q := &s.quotas[placed[u]]
			if q.held--; q.held < q.high {
				s.spare++
			}
			placed[u] = unassigned
			o.received++
		}
		o.units = o.units[:len(o.units)-1]
		for len(o.units) > 0 && !s.canRelease(placed[o.last().unit]) {
			o.units = o.units[:len(o.units)-1]
		}
		if len(o.units) == 0 {
			heap.Pop(&queue)
		} else {
			heap.Fix(&queue, 0)
		}
	}
}

// deal gives each unplaced unit of pt to a receiver that has the fewest units of pt, until all
// have limit. Ties go round robin, from receivers[next]. It returns the position at which the next
// part continues.
func (s *spreader) deal(pt part, limit int32, receivers []int32, next int) int {
	free := 0
	s.units(pt, func(_ int, m int32) {
		if m == unassigned {
			free++
		} else {
			s.count[m]++
		}
	})
	dealt := 0
	for fewest := int32(0); dealt < free && fewest < limit; {
		above, at := int32(math.MaxInt32), next
		for i := 0; i < len(receivers) && dealt < free; i++ {
			m := receivers[at]
			if at++; at == len(receivers) {
				at = 0
			}
			if !s.canReceive(m) {
				continue
			}
			if s.count[m]+s.gets[m] == fewest {
				q := &s.quotas[m]
				if q.held++; q.held > q.low {
					s.spare--
				}
				s.gets[m]++
				dealt++
				next = at
			}
			above = min(above, s.count[m]+s.gets[m])
		}
		fewest = above
	}
	at := 0
	s.units(pt, func(u int, m int32) {
		if m != unassigned {
			s.count[m] = 0
			return
		}
		if dealt--; dealt < 0 {
			return
		}
		for s.gets[receivers[at]] == 0 {
			at++
		}
		s.placed[pt.lane][u] = receivers[at]
		s.gets[receivers[at]]--
	})
	return next
}

// ranked is a unit with its position, from 1, among its owner's units of the same kind.
type ranked struct{ unit, rank int32 }

// sortByRank is a stable counting sort. A comparison sort would dominate the time of an assignment.
func sortByRank(units []ranked) []ranked {
	starts := []int32{0}
	for _, r := range units {
		if int(r.rank) == len(starts) {
			starts = append(starts, 0)
		}
		starts[r.rank]++
	}
	for i := 1; i < len(starts); i++ {
		starts[i] += starts[i-1]
	}
	sorted := make([]ranked, len(units))
	for _, r := range units {
		sorted[starts[r.rank-1]] = r
		starts[r.rank-1]++
	}
	return sorted
}

// An offer holds the units of one part that their owners can release, by ascending rank.
type offer struct {
	lane, kind int32
	units      []ranked
	received   int64 // units that the receivers own or will get
	receivers  int64
}

func (o *offer) last() ranked { return o.units[len(o.units)-1] }

// gain is how many more units the last unit's owner has than the average receiver, times the number
// of receivers.
func (o *offer) gain() int64 { return int64(o.last().rank)*o.receivers - o.received }

// offers is a heap with the highest gain on top.
type offers []*offer

func (h offers) Len() int      { return len(h) }
func (h offers) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *offers) Push(o any)   { *h = append(*h, o.(*offer)) }

func (h offers) Less(i, j int) bool {
	l, r := h[i].gain(), h[j].gain()
	if l != r {
		return l > r
	}
	return h[i].kind > h[j].kind
}

func (h *offers) Pop() any {
	o := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return o
}
