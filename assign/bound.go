package assign

import (
	"math"
	"slices"

	"github.com/groupkit/groupkit/assign/internal/binpack"
)

// lowerBound computes Stats.LowerBound. weights have been divided by 2^scale.
func (ix *index) lowerBound(weights [][]float64, scale int) float64 {
	bound, total := 0.0, 0.0
	all := 0
	for t, subscribers := range ix.subscribers {
		largest := 0.0
		for _, m := range subscribers {
			largest = max(largest, ix.members[m].EffectiveCapacity())
		}
		heaviest := 0.0
		for _, w := range weights[t] {
			total += w
			heaviest = max(heaviest, w)
		}
		all += len(weights[t])
		bound = max(bound, quotient(heaviest, largest, scale))
	}
	capacities := ix.subscriberCapacities()
	if len(capacities) == 0 {
		return bound
	}
	_, capacityScale := math.Frexp(scaleToOne([][]float64{capacities}, minCapacity))
	sum := 0.0
	for _, c := range capacities {
		sum += c
	}
	bound = max(bound, quotient(total, sum, scale-capacityScale))
	slices.Sort(capacities)
	slices.Reverse(capacities)
	sorted := make([]float64, 0, all)
	for _, list := range weights {
		sorted = append(sorted, list...)
	}
	slices.Sort(sorted)
	slices.Reverse(sorted)
	low := max(total/sum, pigeonholeBound(sorted, capacities))
	low = binpack.LowerBound(sorted, capacities, low)
	return max(bound, quotient(low, 1, scale-capacityScale))
}

// subscriberCapacities returns the capacities of the members that subscribe to an existing topic.
func (ix *index) subscriberCapacities() []float64 {
	participates := make([]bool, len(ix.members))
	var last []int32
	for _, subscribers := range ix.subscribers {
		if sameList(subscribers, last) {
			continue
		}
		for _, m := range subscribers {
			participates[m] = true
		}
		last = subscribers
	}
	var capacities []float64
	for m, member := range ix.members {
		if participates[m] {
			capacities = append(capacities, member.EffectiveCapacity())
		}
	}
	return capacities
}

// pigeonholeBound returns a lower bound on the highest load. For any k, the k heaviest partitions
// must fit, both by count and by total weight, on the members large enough for the lightest of
// them. It samples k, because neighboring values give similar bounds. Weights and capacities must
// be in descending order.
func pigeonholeBound(sorted, capacities []float64) float64 {
	var most, sum float64
	next, full := 1, 1 // the next values of k to sample
	for i, w := range sorted {
		k := i + 1
		sum += w
		isSampled := k == next || k == full
		if !isSampled || w == 0 {
			continue
		}
		if k == next {
			next += 1 + k/64
		}
		if k == full { // with equal capacities, the bound peaks at these values of k
			full += len(capacities)
		}
		if most == 0 || !suffices(most/w, k, sum/w, capacities) {
			most = max(most, w*leastLoad(k, sum/w, capacities))
		}
	}
	return most
}

// suffices reports whether members with the given capacities, in descending order, could hold k
// partitions at load, if each weighs at least 1 and their total is weight.
func suffices(load float64, k int, weight float64, capacities []float64) bool {
	if n := float64(len(capacities)); capacities[0] == capacities[len(capacities)-1] {
		return n*math.Floor(load*capacities[0]) >= float64(k) && n*load*capacities[0] >= weight
	}
	units, room := 0.0, 0.0
	for _, c := range capacities {
		n := math.Floor(load * c)
		if n == 0 {
			break // the remaining members are smaller
		}
		units += n
		room += load * c
		if units >= float64(k) && room >= weight {
			return true
		}
	}
	return false
}

// leastLoad returns the lowest load that suffices, or one just below it.
func leastLoad(k int, weight float64, capacities []float64) float64 {
	n := len(capacities)
	if capacities[0] == capacities[n-1] {
		return max(float64((k+n-1)/n), weight/float64(n)) / capacities[0]
	}
	low, high := 0.0, (weight+float64(k))/capacities[0] // at high, the largest member holds everything
	for range 50 {
		if middle := (low + high) / 2; suffices(middle, k, weight, capacities) {
			high = middle
		} else {
			low = middle
		}
	}
	return low
}
