package assign

// limitMoves reverts planned moves until at most limit partitions change owner. It keeps moves off
// the most loaded members first, and then cycles of moves, which balance topics but not loads. No
// kept move raises the highest load among the members involved, so successive rebalances approach
// the target without making the balance worse. A cycle longer than limit is never started.
//
// Units without an eligible owner, and moves required by a cap, are exempt from the limit. With
// force, moves are kept even if they improve nothing.
func (p *problem) limitMoves(limit int, uniform, force bool) {
	l := newMoveLimit(p, uniform)
	l.enforceCaps()
	if l.pending <= limit {
		return
	}
	for limit > 0 {
		chosen := l.reunion()
		if chosen == nil {
			chosen = l.heaviestRuled()
		}
		if chosen == nil {
			chosen = l.best(limit)
		}
		if chosen == nil {
			chosen = l.cycle(limit)
		}
		if chosen == nil && force {
			chosen = l.first(limit)
		}
		if chosen == nil {
			break
		}
		for _, mv := range chosen {
			limit -= int(mv.partitions)
			l.do(mv)
		}
	}
	p.postponed = l.pending
	p.leavesSplit = l.reunion() != nil
	for _, list := range l.from {
		for _, mv := range list {
			p.placed[mv.lane][mv.unit] = mv.owner
		}
	}
}

// A move is a planned change of a unit's owner.
type move struct {
	lane, unit int
	owner, to  int32
	weight     float64
	partitions int32
}

type moveLimit struct {
	from    [][]move // owner → pending moves
	pending int      // partitions in pending moves
	start   int      // the member at which the cycle search resumes
	p       *problem
	uniform bool
	weight  []float64 // member → weight after the accepted moves
	count   []int32   // member → partitions after the accepted moves
}

func newMoveLimit(p *problem, uniform bool) *moveLimit {
	members := len(p.ix.members)
	l := &moveLimit{p: p, uniform: uniform, from: make([][]move, members), weight: make([]float64, members), count: make([]int32, members)}
	for i := range p.lanes {
		for u, to := range p.placed[i] {
			if to == unassigned { // in LimitMoves, no member may take it
				continue
			}
			weight, partitions := p.unitWeight(i, u), p.unitPartitions(i, u)
			if uniform {
				weight = 1 // weights may all be 0
			}
			owner := p.owner[i][u]
			if owner == unassigned || owner == to {
				l.weight[to] += weight
				l.count[to] += partitions
				continue
			}
			l.weight[owner] += weight
			l.count[owner] += partitions
			l.from[owner] = append(l.from[owner], move{i, u, owner, to, weight, partitions})
			l.pending += int(partitions)
		}
	}
	return l
}

// enforceCaps accepts the moves that are needed to bring members within their caps.
func (l *moveLimit) enforceCaps() {
	if l.p.caps == nil {
		return
	}
	for again := true; again; {
		again = false
		for owner := range l.from {
			for len(l.from[owner]) > 0 && !l.below(int32(owner), 0, 0) {
				l.do(l.from[owner][0])
				again = true // the receiver may now exceed its own cap
			}
		}
	}
}

// below reports whether the member stays within its caps after adding partitions and weight.
func (l *moveLimit) below(member, partitions int32, weight float64) bool {
	c := l.p.caps
	if c == nil {
		return true
	}
	if l.uniform {
		return l.weight[member]+weight <= float64(c.units[member])
	}
	return c.fits(int(member), l.count[member]+partitions, l.weight[member]+weight)
}

func (l *moveLimit) loadOf(member int32, more float64) float64 {
	return (l.weight[member] + more) / l.p.ix.members[member].EffectiveCapacity()
}

// best returns a move from the most loaded member to its least loaded receiver, or nil. The
// receiver must end below the sender's current load. When balancing by count it may equal that
// load, because a unit may have to pass through several members and the plan still converges. With
// weights, such moves could repeat forever.
func (l *moveLimit) best(limit int) []move {
	var best *move
	for owner := range l.from {
		for i := range l.from[owner] {
			mv := &l.from[owner][i]
			before := l.loadOf(mv.owner, 0)
			after := l.loadOf(mv.to, mv.weight)
			fits := int(mv.partitions) <= limit && l.below(mv.to, mv.partitions, mv.weight)
			couldRepeat := after == before && !l.uniform
			if !fits || after > before || couldRepeat {
				continue
			}
			if best == nil {
				best = mv
				continue
			}
			heavierSender := before > l.loadOf(best.owner, 0)
			lighterReceiver := mv.owner == best.owner && after < l.loadOf(best.to, best.weight)
			if heavierSender || lighterReceiver {
				best = mv
			}
		}
	}
	if best == nil {
		return nil
	}
	return []move{*best}
}

// reunion returns a move of a partition whose number is split, or nil.
func (l *moveLimit) reunion() []move {
	if l.p.split == nil {
		return nil
	}
	for _, list := range l.from {
		for _, mv := range list {
			if l.p.split[mv.lane][mv.unit] {
				return []move{mv}
			}
		}
	}
	return nil
}

// heaviestRuled returns the heaviest move that a rule requires, or nil. Balanced places partitions in that order
// too. If light partitions moved first, later plans would move them again to make room.
func (l *moveLimit) heaviestRuled() (chosen []move) {
	if l.p.ruled == nil {
		return nil
	}
	precedes := func(a, b move) bool {
		if a.weight != b.weight {
			return a.weight > b.weight
		}
		return l.loadOf(a.to, 0) < l.loadOf(b.to, 0)
	}
	for _, list := range l.from {
		for _, mv := range list {
			if !l.p.ruled[mv.lane][mv.unit] {
				continue
			}
			if chosen == nil || precedes(mv, chosen[0]) {
				chosen = []move{mv}
			}
		}
	}
	return chosen
}

// first returns any move of at most limit partitions that fits the receiver's caps, or nil.
func (l *moveLimit) first(limit int) []move {
	for _, list := range l.from {
		for _, mv := range list {
			if int(mv.partitions) <= limit && l.below(mv.to, mv.partitions, mv.weight) {
				return []move{mv}
			}
		}
	}
	return nil
}

// cycle returns a cycle of moves that does not raise the highest load among its members, or nil.
// Members for which the search fails are not tried again.
func (l *moveLimit) cycle(limit int) []move {
	for ; l.start < len(l.from); l.start++ {
		if path := l.findCycle(int32(l.start), limit); path != nil {
			return path
		}
	}
	return nil
}

// findCycle returns the shortest cycle through start, or nil if there is none or it does not fit.
func (l *moveLimit) findCycle(start int32, limit int) []move {
	came := make(map[int32]move) // member → the move that led there
	queue := []int32{start}
	for len(queue) > 0 {
		at := queue[0]
		queue = queue[1:]
		for _, mv := range l.from[at] {
			if _, seen := came[mv.to]; seen {
				continue
			}
			came[mv.to] = mv
			if mv.to != start {
				queue = append(queue, mv.to)
				continue
			}
			path := []move{mv}
			for path[0].owner != start {
				path = append([]move{came[path[0].owner]}, path...)
			}
			if l.fits(path, limit) {
				return path
			}
			return nil
		}
	}
	return nil
}

func (l *moveLimit) fits(path []move, limit int) bool {
	type change struct {
		partitions int32
		weight     float64
	}
	partitions, highest := 0, 0.0
	changes := make(map[int32]change, len(path))
	for _, mv := range path {
		partitions += int(mv.partitions)
		highest = max(highest, l.loadOf(mv.owner, 0))
		from, to := changes[mv.owner], changes[mv.to]
		changes[mv.owner] = change{from.partitions - mv.partitions, from.weight - mv.weight}
		changes[mv.to] = change{to.partitions + mv.partitions, to.weight + mv.weight}
	}
	for member, c := range changes {
		if l.loadOf(member, c.weight) > highest || !l.below(member, c.partitions, c.weight) {
			return false
		}
	}
	return partitions <= limit
}

// do accepts a move. Moves that remain pending are reverted by limitMoves.
func (l *moveLimit) do(mv move) {
	list := l.from[mv.owner]
	for i := range list {
		if list[i].lane == mv.lane && list[i].unit == mv.unit {
			l.from[mv.owner] = append(list[:i], list[i+1:]...)
			break
		}
	}
	l.weight[mv.owner] -= mv.weight
	l.weight[mv.to] += mv.weight
	l.count[mv.owner] -= mv.partitions
	l.count[mv.to] += mv.partitions
	l.pending -= int(mv.partitions)
	if l.p.split != nil {
		l.p.split[mv.lane][mv.unit] = true
	}
}
