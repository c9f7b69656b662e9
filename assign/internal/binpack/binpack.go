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

	// rounding is the relative floating-point error tolerated in a sum of weights.
	rounding = 1e-12
)

// A Packer packs one set of items at different loads, reusing its buffers. It is not safe for
// concurrent use.
type Packer struct {
	search search
	counts []int
}

// New returns a Packer for the given items and bins. It retains weights.
func New(weights, capacities []float64) *Packer {
	s, counts := newSearch(capacities)
	s.begin(weights)
	return &Packer{s, counts}
}

// Pack searches for a packing of all items at the given load, and returns each item's index in
// capacities. bins is valid until the next call. Pack returns nil and false if there is no packing,
// or the search ran out of steps.
func (packer *Packer) Pack(load float64) (bins []int, ok bool) {
	p, counts := &packer.search, packer.counts
	if !p.try(load, counts, maxStepsPerLoad) || !p.done {
		return nil, false
	}
	next := make([]int, len(counts)) // index in sizes → next unused bin of that size
	for size := 1; size < len(counts); size++ {
		next[size] = next[size-1] + counts[size-1]
	}
	binOf := make([]int, len(p.size)) // index in rooms → bin
	for room, size := range p.size {
		binOf[room] = next[size]
		next[size]++
	}
	for item, room := range p.places {
		p.places[item] = binOf[room]
	}
	return p.places, true
}

// search is the state of a backtracking search. Empty bins of equal capacity are interchangeable,
// so they are only counted.
type search struct {
	weights []float64 // descending
	rest    []float64 // suffix sums of weights
	sizes   []float64 // distinct bin capacities
	unused  []int     // index in sizes → number of empty bins
	rooms   []float64 // free space in each non-empty bin
	steps   int       // remaining budget, in bins examined

	places []int // item → index in rooms; complete if done
	size   []int // index in rooms → index in sizes
	done   bool  // a packing was found
}

// newSearch also returns the number of bins of each distinct capacity.
func newSearch(capacities []float64) (p search, counts []int) {
	for i, c := range capacities {
		if i == 0 || c != capacities[i-1] {
			p.sizes = append(p.sizes, c)
			counts = append(counts, 0)
		}
		counts[len(counts)-1]++
	}
	return p, counts
}

// begin sets the items to pack.
func (p *search) begin(weights []float64) {
	p.weights, p.places = weights, make([]int, len(weights))
	p.rest = make([]float64, len(weights)+1)
	for i := len(weights) - 1; i >= 0; i-- {
		p.rest[i] = p.rest[i+1] + weights[i]
	}
}

// try returns false if the items provably do not fit at load. It returns true if it found a packing
// or ran out of steps; done distinguishes the two.
func (p *search) try(load float64, counts []int, steps int) bool {
	p.steps, p.done = steps, false
	p.unused = append(p.unused[:0], counts...)
	p.rooms = p.rooms[:0]
	p.size = p.size[:0]
	return p.fits(0, load)
}

// LowerBound raises low, a known lower bound on the load of any packing, as far as it can prove
// that the heaviest items (at most [MaxItems]) do not fit.
func LowerBound(weights, capacities []float64, low float64) float64 {
	p, counts := newSearch(capacities)
	steps := maxSteps
	for k := 1; k <= min(len(weights), MaxItems) && weights[k-1] > 0; k++ {
		p.begin(weights[:k])
		fits := func(load float64) bool {
			allowed := min(steps, maxStepsPerLoad)
			fit := p.try(load*(1+rounding), counts, allowed)
			steps -= allowed - max(p.steps, 0)
			return fit
		}
		if fits(low) {
			continue
		}
		// At this load, the largest bin holds all k items.
		high := max(low, p.rest[0]/capacities[0])
		for range 24 {
			if middle := low + (high-low)/2; fits(middle) {
				high = middle
			} else {
				low = middle
			}
		}
	}
	return low
}

// fits reports whether the items from i on fit, or the steps ran out.
func (p *search) fits(i int, load float64) bool {
	if i == len(p.weights) {
		p.done = true
		return true
	}
	if p.steps <= 0 {
		return true
	}
	// Prune by weight and by count, ignoring space too small for the lightest item.
	weight, lightest := p.weights[i], p.weights[len(p.weights)-1]
	usable, places := 0.0, 0.0
	for _, room := range p.rooms {
		if room >= lightest {
			usable += room
			places += math.Floor(room / lightest)
		}
	}
	for s, n := range p.unused {
		if room := p.sizes[s] * load; room >= lightest {
			usable += float64(n) * room
			places += float64(n) * math.Floor(room/lightest)
		}
	}
	p.steps -= len(p.rooms) + len(p.unused)
	if usable < p.rest[i]*(1-rounding) || places < float64(len(p.weights)-i) {
		return false
	}
	// Bins with equal free space are interchangeable, so try only the first.
	for m := range p.rooms {
		room := p.rooms[m] // a deeper call may have reallocated rooms
		if room < weight || slices.Contains(p.rooms[:m], room) {
			continue
		}
		p.rooms[m], p.places[i] = room-weight, m
		if p.fits(i+1, load) {
			return true
		}
		p.rooms[m] = room
	}
	for s, n := range p.unused {
		if room := p.sizes[s] * load; n > 0 && room >= weight {
			p.unused[s]--
			p.places[i] = len(p.rooms)
			p.rooms = append(p.rooms, room-weight)
			p.size = append(p.size, s)
			if p.fits(i+1, load) {
				return true
			}
			p.rooms, p.size = p.rooms[:len(p.rooms)-1], p.size[:len(p.size)-1]
			p.unused[s]++
		}
	}
	return false
}
