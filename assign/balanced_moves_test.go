package assign_test

import (
	"math"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// Starting from skewed ownership, repeated rebalances must converge within the move limit.
func TestMaxMovesConverges(t *testing.T) {
	for r := range randomtest.Cases(t, 150) {
		g := skewed(r)
		weighted := chance(r, 2)
		if weighted {
			for i := range g.Topics {
				for range g.Topics[i].Partitions {
					g.Topics[i].Weights = append(g.Topics[i].Weights, math.Exp(3*r.NormFloat64()))
				}
			}
		}
		limit := 1 + r.IntN(8)
		b := assign.Balanced{MaxMoves: limit}
		highest := math.Inf(1)
		partitions := assign.Measure(g, assign.Keep(g)).Partitions
		for rebalance := 0; ; rebalance++ {
			// By count, every move is a step toward the target. By weight, a move only lowers some
			// load, so convergence can take longer.
			if !weighted && rebalance > partitions+1 || rebalance > 20*(partitions+1) {
				t.Fatalf("%d partitions: still moving after %d rebalances with MaxMoves %d, want convergence", partitions, rebalance, limit)
			}
			plan := mustAssign(t, b, g)
			stats := assign.Measure(g, plan)
			if stats.MovedPartitions > limit {
				t.Fatalf("got %d moves, want at most %d", stats.MovedPartitions, limit)
			}
			// Balancing topics may use up to half the tolerance.
			if stats.MaxLoad > max(highest, stats.LowerBound*(1+assign.DefaultTolerance/2))*(1+1e-9) {
				t.Fatalf("rebalance %d raised MaxLoad from %v to %v (lower bound %v), want no increase", rebalance, highest, stats.MaxLoad, stats.LowerBound)
			}
			highest = stats.MaxLoad
			g = owning(g, plan)
			if stats.MovedPartitions == 0 {
				break
			}
		}
		// Only totals are checked: balancing topics can need a cycle longer than the limit.
		if !weighted {
			if spread := assign.Measure(g, assign.Keep(g)).CountSpread; spread > 1 {
				t.Fatalf("got CountSpread %d after convergence, want at most 1", spread)
			}
		}
	}
}

func TestMaxMovesExemptsForcedMoves(t *testing.T) {
	g := group("t:6", "C0: t | t:0,1,2,3,4,5 @1", "C1: t")
	g.Members[0].Draining = true
	plan := mustAssign(t, assign.Balanced{MaxMoves: 1}, g)
	if got, want := brief(plan.Assignment), "C0[] C1[t:0,1,2,3,4,5]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
