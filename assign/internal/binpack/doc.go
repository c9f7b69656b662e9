// Package binpack packs a few weighted items into bins of different capacities, by backtracking.
// At load L, a bin of capacity c holds items with a total weight of up to L × c.
//
// [Packer.Pack] looks for a packing at a given load, and [LowerBound] proves that none exists below
// some load. Bounds from counts and total weight alone are up to 30% too low for about a third of
// small groups with uneven weights.
//
// The problem is NP-hard, so both functions have a fixed step budget. When it runs out, they stay
// correct but lose precision: Pack may miss a packing, and LowerBound may return a weaker bound.
// Results are deterministic.
//
// Weights must be non-negative and capacities positive. Both must be finite and sorted in
// descending order, and there must be at least one bin. Inputs are not checked or modified.
package binpack
