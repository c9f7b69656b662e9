package assignors

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/assigntest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// rebalance applies a's plan to g, and returns its statistics. Unowned partitions count as moved.
func rebalance(t *testing.T, a assign.Assignor, g assign.Group) assign.Stats {
	t.Helper()
	plan, err := assign.NewReview(g).Assign(a)
	if err != nil {
		t.Fatal(err)
	}
	stats := assign.Measure(g, plan)
	stats.MovedPartitions = len(assign.Diff(g.Ownership(), plan.Assignment))
	for i, m := range g.Members {
		g.Members[i].Owned = plan.Assignment[m.ID]
	}
	return stats
}

// deployNewTopic replaces the members of a random group by ones that also consume its last topic. It calls
// changed after each start and stop.
func deployNewTopic(r *rand.Rand, changed func(assign.Group)) assign.Group {
	var g assign.Group
	var names []string
	for i := range 2 + r.IntN(5) {
		names = append(names, fmt.Sprint("t", i))
		g.Topics = append(g.Topics, assign.Topic{Name: names[i], Partitions: 3 + r.Int32N(46)})
	}
	members := 2 + r.IntN(11)
	for range members {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprint(r.Uint64()), Topics: names[:len(names)-1]})
	}
	changed(g)
	for range members {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprint(r.Uint64()), Topics: names})
		changed(g)
		g.Members = g.Members[1:]
		changed(g)
	}
	return g
}

func TestDefaultLeavesNoTopicUnevenAfterADeploy(t *testing.T) {
	slowtest.SkipIfShort(t)
	uneven, moves := make(map[assign.Assignor]int), make(map[assign.Assignor]int)
	for r := range randomtest.Cases(t, 500) {
		seed := r.Uint64()
		for _, a := range []assign.Assignor{Default(false), assign.CooperativeSticky()} {
			var last assign.Stats
			deployNewTopic(rand.New(rand.NewPCG(seed, 0)), func(g assign.Group) {
				last = rebalance(t, a, g)
				moves[a] += last.MovedPartitions
			})
			if last.TopicSpread > 1 || last.CountSpread > 1 {
				uneven[a]++
			}
		}
	}
	now, old := Default(false), assign.CooperativeSticky()
	t.Logf("uneven: %d, and %d with CooperativeSticky; moves: %d and %d", uneven[now], uneven[old], moves[now], moves[old])
	if uneven[now] > 0 || moves[now]*10 > moves[old]*11 {
		t.Errorf("got %d uneven groups and %d moves, want none and at most 1.1 times %d", uneven[now], moves[now], moves[old])
	}
}

// CooperativeSticky is the default of release 0.14.0.
func TestDefaultSettlesWithOtherLeaders(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 100) {
		leaders := []assign.Assignor{Default(false), assign.CooperativeSticky()}
		deployNewTopic(r, func(g assign.Group) {
			rebalance(t, leaders[r.IntN(2)], g)
			g = g.Clone()
			rebalance(t, Default(false), g)
			for _, a := range slices.Backward(leaders) {
				if moved := rebalance(t, a, g).MovedPartitions; moved > 0 {
					t.Fatalf("got %d moves from %T after a plan of the default, want 0", moved, a)
				}
			}
		})
	}
}

func TestDefaultIgnoresLoadAndRacks(t *testing.T) {
	assigntest.Check(t, Default(false), assigntest.Histories(30), assigntest.Invariant(func(g assign.Group, plan assign.Plan) error {
		for i, m := range g.Members {
			g.Members[i] = assign.Member{ID: m.ID, Instance: m.Instance, Topics: m.Topics, Owned: m.Owned, Generation: m.Generation, Draining: m.Draining, Refused: m.Refused}
		}
		for i, topic := range g.Topics {
			g.Topics[i] = assign.Topic{Name: topic.Name, Partitions: topic.Partitions}
		}
		if want, err := Default(false).Assign(g); err != nil || !reflect.DeepEqual(plan.Assignment, want.Assignment) {
			return fmt.Errorf("the plain group gets %v and the error %w", want.Assignment, err)
		}
		return nil
	}))
	if !IsStandard(Default(false)) {
		t.Error("got a custom default assignor, want a standard one, which does not announce")
	}
}
