package assign_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestLimitMovesConverges(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 200) {
		g := randomGroup(r)
		most := 1 + r.IntN(4)
		for _, a := range []assign.Assignor{assign.Range(), assign.RoundRobin(), assign.Rendezvous{}} {
			target := mustAssign(t, a, g)
			limited := assign.LimitMoves(a, most)
			if limited.Name() != a.Name() {
				t.Fatalf("want name %s, got %s", a.Name(), limited.Name())
			}
			at := g
			for rebalance := 0; ; rebalance++ {
				plan := mustAssign(t, limited, at)
				free := 0 // forced moves, which are exempt from the limit
				for _, move := range assign.Diff(at.Ownership(), plan.Assignment) {
					if move.From != "" && !mayKeep(at, move.From, move.Topic) {
						free++
					}
				}
				if moved := assign.Measure(at, plan).MovedPartitions; moved > most+free {
					t.Fatalf("%s: got %d moves, want at most %d plus %d forced\n%s", a.Name(), moved, most, free, toJSON(at))
				}
				if plan.Assignment.Equal(target.Assignment) {
					break
				}
				if rebalance > assign.Measure(g, target).Partitions {
					t.Fatalf("%s: target not reached after %d rebalances of at most %d moves\n%s", a.Name(), rebalance, most, toJSON(g))
				}
				at = owning(at, plan)
			}
		}
	}
}

// mayKeep reports whether the member subscribes to the topic and is not draining.
func mayKeep(g assign.Group, id, topic string) bool {
	for _, m := range g.Members {
		if m.ID == id {
			if slices.Contains(m.Topics, topic) {
				return !m.Draining
			}
		}
	}
	return false
}

// The group approaches the range assignment by two partitions per rebalance.
func ExampleLimitMoves() {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"orders"}, Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{2, 3}}}},
			{ID: "b", Topics: []string{"orders"}, Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{0, 1}}}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 4}},
	}
	plan, err := assign.LimitMoves(assign.Range(), 2).Assign(g)
	if err != nil {
		fmt.Println(err)
		return
	}
	printPlan(plan)
	// Output:
	// a: orders[0 3]
	// b: orders[1 2]
}
