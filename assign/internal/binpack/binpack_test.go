package binpack

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// descending returns n integers from 1 to limit. Small limits produce the ties that the search prunes.
func descending(r *rand.Rand, n, limit int) []float64 {
	values := make([]float64, n)
	for i := range values {
		values[i] = float64(1 + r.IntN(limit))
	}
	slices.Sort(values)
	slices.Reverse(values)
	return values
}

func maxLoad(weights, capacities []float64, bins []int) (load float64) {
	sums := make([]float64, len(capacities))
	for item, bin := range bins {
		sums[bin] += weights[item]
		load = max(load, sums[bin]/capacities[bin])
	}
	return load
}

// bruteForce returns the lowest load of any packing that starts with bins.
func bruteForce(weights, capacities []float64, bins []int) float64 {
	if len(bins) == len(weights) {
		return maxLoad(weights, capacities, bins)
	}
	best := math.Inf(1)
	for bin := range capacities {
		best = min(best, bruteForce(weights, capacities, append(bins, bin)))
	}
	return best
}

func TestSmallProblemsMatchBruteForce(t *testing.T) {
	for r := range randomtest.Cases(t, 1000) {
		weights, capacities := descending(r, 1+r.IntN(7), 12), descending(r, 1+r.IntN(4), 3)
		optimum := bruteForce(weights, capacities, nil)
		packer := New(weights, capacities)
		above, below := optimum*(1+1e-9), optimum*(1-1e-5)
		if bins, ok := packer.Pack(above); !ok || len(bins) != len(weights) || maxLoad(weights, capacities, bins) > above {
			t.Errorf("Pack(%v, %v, %v) = %v, %v; want a packing within that load", weights, capacities, above, bins, ok)
		}
		if bins, ok := packer.Pack(below); ok {
			t.Errorf("Pack(%v, %v, %v) = %v, want no packing", weights, capacities, below, bins)
		}
		if got := LowerBound(weights, capacities, 0); got < below || got > optimum {
			t.Errorf("LowerBound(%v, %v, 0) = %v, want %v or slightly less", weights, capacities, got, optimum)
		}
	}
}

// The search opens its third bin in a branch that fails, while it is still trying the first two for a heavier item.
func TestBacktrackingRestoresEveryBin(t *testing.T) {
	weights, capacities := []float64{12, 8, 5, 4, 4, 3, 2}, []float64{3, 2, 1}
	if bins, ok := New(weights, capacities).Pack(6.5); !ok || maxLoad(weights, capacities, bins) > 6.5 {
		t.Errorf("got %v, %t; want a packing within a load of 6.5", bins, ok)
	}
}

// Each case is built around a perfect packing at load 1, which is usually too hard to find within
// the step budget.
func TestResultsStayCorrectWhenStepsRunOut(t *testing.T) {
	missed := 0
	for r := range randomtest.Cases(t, 10) {
		weights, capacities := descending(r, MaxItems, 1<<30), make([]float64, 8)
		for i, item := range r.Perm(len(weights)) {
			capacities[i%len(capacities)] += weights[item]
		}
		slices.Sort(capacities)
		slices.Reverse(capacities)
		if bins, ok := New(weights, capacities).Pack(1); !ok {
			missed++
		} else if got := maxLoad(weights, capacities, bins); got > 1 {
			t.Errorf("Pack(%v, %v, 1) has load %v, want at most 1", weights, capacities, got)
		}
		if got := LowerBound(weights, capacities, 0); got > 1 {
			t.Errorf("LowerBound(%v, %v, 0) = %v, want at most 1", weights, capacities, got)
		}
	}
	randomtest.Showed(t, "an exhausted step budget", missed, 5)
}
