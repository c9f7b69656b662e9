package binpack

import (
	"math"
	"slices"
)

// MaxItems is the largest number of items for which the search is worthwhile.
const MaxItems = 40

const (
	maxSteps        = 1 << 20 // per call of LowerBound
	maxStepsPerLoad = 1 << 16

	// bisections narrow a bound to 2⁻²⁴ of its range.
	bisections = 24

	// rounding is the relative floating-point error tolerated in a sum of weights.
	rounding = 1e-12
)

// A result is the outcome of a search. Running out of steps proves nothing, so Pack relies only on
// packed, and LowerBound only on impossible.
type result int

const (
	impossible result = iota
	packed
	outOfSteps
)

// A Packer packs one set of items at different loads, reusing its buffers. It is not safe for
// concurrent use.
type Packer struct {
	weights []float64 // descending
	rest    []float64 // suffix sums of weights
	classes []class

	// The state of the current search. A bin is open if it holds an item.
	steps int       // remaining budget, in bins examined
	open  []int     // the open bins, as indexes in capacities
	rooms []float64 // the free space of each open bin
	binOf []int     // item → index in capacities
}

// A class is a run of bins with equal capacity. Its empty bins are interchangeable, so the search
// tries only the first of them.
type class struct {
	capacity   float64
	start, end int // indexes in capacities
	firstEmpty int // end if all bins are open
}

// New returns a Packer for the given items and bins. It retains weights.
func New(weights, capacities []float64) *Packer {
	p := &Packer{}
	for i, capacity := range capacities {
		if i == 0 || capacity != capacities[i-1] {
			p.classes = append(p.classes, class{capacity: capacity, start: i})
		}
		p.classes[len(p.classes)-1].end = i + 1
	}
	p.setItems(weights)
	return p
}

func (p *Packer) setItems(weights []float64) {
	p.weights = weights
	p.binOf = make([]int, len(weights))
	p.rest = make([]float64, len(weights)+1)
	for i := len(weights) - 1; i >= 0; i-- {
		p.rest[i] = p.rest[i+1] + weights[i]
	}
}

// Pack searches for a packing of all items at the given load, and returns each item's index in
// capacities. bins is valid until the next call. Pack returns nil and false if there is no packing,
// or the search ran out of steps.
func (p *Packer) Pack(load float64) (bins []int, ok bool) {
	if p.search(load, maxStepsPerLoad) != packed {
		return nil, false
	}
	return p.binOf, true
}

// LowerBound raises low, a known lower bound on the load of any packing, as far as it can prove
// that the heaviest items (at most [MaxItems]) do not fit.
func LowerBound(weights, capacities []float64, low float64) float64 {
	p := New(nil, capacities)
	budget := maxSteps
	isImpossible := func(load float64) bool {
		allowed := min(budget, maxStepsPerLoad)
		found := p.search(load*(1+rounding), allowed)
		budget -= allowed - max(p.steps, 0)
		return found == impossible
	}
	// A bound for some items holds for all. Short prefixes come first, because their proofs are cheap.
	for k := 1; k <= min(len(weights), MaxItems) && weights[k-1] > 0; k++ {
		p.setItems(weights[:k])
		if !isImpossible(low) {
			continue
		}
		// At this load, the largest bin holds all k items.
		high := max(low, p.rest[0]/capacities[0])
		for range bisections {
			middle := low + (high-low)/2
			if isImpossible(middle) {
				low = middle
			} else {
				high = middle
			}
		}
	}
	return low
}

// search empties the bins, and tries to place all items within the given steps.
func (p *Packer) search(load float64, steps int) result {
	p.steps = steps
	p.open = p.open[:0]
	p.rooms = p.rooms[:0]
	for i := range p.classes {
		p.classes[i].firstEmpty = p.classes[i].start
	}
	return p.place(0, load)
}

// place places item and all later items. If that is impossible, it leaves the bins as they were.
func (p *Packer) place(item int, load float64) result {
	if item == len(p.weights) {
		return packed
	}
	if p.steps <= 0 {
		return outOfSteps
	}
	p.steps -= len(p.rooms) + len(p.classes)
	if p.lacksRoom(item, load) {
		return impossible
	}
	weight := p.weights[item]
	// Open bins with equal free space are interchangeable, so try only the first.
	for i := range p.rooms {
		room := p.rooms[i] // a deeper call may have reallocated rooms
		if room < weight || slices.Contains(p.rooms[:i], room) {
			continue
		}
		p.rooms[i] = room - weight
		p.binOf[item] = p.open[i]
		if found := p.place(item+1, load); found != impossible {
			return found
		}
		p.rooms[i] = room
	}
	for i := range p.classes {
		c := &p.classes[i]
		room := c.capacity * load
		fits := c.firstEmpty < c.end && room >= weight
		if !fits {
			continue
		}
		p.binOf[item] = c.firstEmpty
		p.open = append(p.open, c.firstEmpty)
		p.rooms = append(p.rooms, room-weight)
		c.firstEmpty++
		if found := p.place(item+1, load); found != impossible {
			return found
		}
		c.firstEmpty--
		p.open = p.open[:len(p.open)-1]
		p.rooms = p.rooms[:len(p.rooms)-1]
	}
	return impossible
}

// lacksRoom reports whether item and the later items are too heavy or too many for the free space. No item
// is lighter than the last, so a bin takes at most ⌊room / lightest⌋ more, and a smaller room is wasted.
func (p *Packer) lacksRoom(item int, load float64) bool {
	lightest := p.weights[len(p.weights)-1]
	var maxWeight, maxCount float64
	for _, room := range p.rooms {
		if room >= lightest {
			maxWeight += room
			maxCount += math.Floor(room / lightest)
		}
	}
	for _, c := range p.classes {
		if room := c.capacity * load; room >= lightest {
			empty := float64(c.end - c.firstEmpty)
			maxWeight += empty * room
			maxCount += empty * math.Floor(room/lightest)
		}
	}
	return maxWeight < p.rest[item]*(1-rounding) || maxCount < float64(len(p.weights)-item)
}
