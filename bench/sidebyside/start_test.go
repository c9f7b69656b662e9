package main

import (
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/bench/peers"
	"github.com/groupkit/groupkit/bench/wire"
)

// In the report, each peer starts from its own assignment, so move counts are not directly
// comparable. From the same start, groupkit and kgo must move equally many partitions.
func TestMovesMatchKgoFromSameStart(t *testing.T) {
	for _, s := range scenarios(false) {
		if !s.Mixed {
			continue
		}
		for _, start := range []string{peers.KgoSticky, peers.BalancedTotals, peers.Balanced} {
			settled := owning(s.group(), plan(t, s.group(), start), 1)
			leave, _ := without(settled, s.Members/2)
			join := joined(settled, settled.Members[s.Members/2], "member-new")
			for step, g := range map[string]assign.Group{oneLeaves: leave, oneJoins: join} {
				kgo, ours := moved(t, g, peers.KgoSticky), moved(t, g, peers.BalancedTotals)
				if ours != kgo {
					t.Errorf("%s, %s, starting from %s: got %d moves, want %d as in kgo", s, step, start, ours, kgo)
				}
			}
		}
	}
}

func plan(t *testing.T, g assign.Group, peer string) assign.Assignment {
	t.Helper()
	result := peers.Solve(wire.Problem{Group: g}, peer)
	if result.Error != "" {
		t.Fatal(result.Error)
	}
	return result.Assignment
}

func moved(t *testing.T, g assign.Group, peer string) int {
	t.Helper()
	return assign.Measure(g, assign.Plan{Assignment: plan(t, g, peer)}).MovedPartitions
}
