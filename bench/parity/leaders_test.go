package parity_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/bench/oracle"
	"github.com/groupkit/groupkit/bench/wire"
	builtin "github.com/groupkit/groupkit/internal/assignors"
)

// Three clients take turns to lead. In the first turns, each leaves in the middle of its moves. If they always did,
// the others could undo the moves that even out a topic forever. CooperativeSticky is the default of 0.14.0.
func TestLeadersOfThreeClientsSettle(t *testing.T) {
	planner, err := oracle.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer planner.Stop()
	java := assign.New("java", func(g assign.Group) (assign.Plan, error) {
		results, err := planner.Ask(t.Context(), wire.Problem{ID: "g", Group: g, Assignors: []string{oracle.CooperativeSticky}})
		if err != nil || results[0].Error != "" {
			t.Fatalf("got %+v and the error %v, want a plan", results, err)
		}
		return assign.Plan{Assignment: results[0].Assignment}, nil
	})
	leaders := []assign.Assignor{builtin.Default(false), java, assign.CooperativeSticky()}

	r := rand.New(rand.NewPCG(5, 6))
	longest := 0
	for range 300 {
		g := halfDeployedGroup(r)
		r.Shuffle(len(leaders), func(i, j int) { leaders[i], leaders[j] = leaders[j], leaders[i] })
		for _, a := range leaders {
			rebalance(t, a, g)
		}
		lastChange := 0
		for turn := 1; turn <= lastChange+len(leaders); turn++ {
			for rebalance(t, leaders[turn%len(leaders)], g) {
				lastChange = turn
			}
			if lastChange > 3*len(leaders) {
				t.Fatalf("got moves in turn %d, want the group settled: %+v", turn, g)
			}
		}
		if err := assign.Validate(g, assign.Plan{Assignment: g.Ownership()}); err != nil {
			t.Fatalf("got %v in a settled group, want every partition owned", err)
		}
		longest = max(longest, lastChange)
	}
	t.Logf("the slowest group settled in %d turns", longest)
}

// rebalance runs one cooperative rebalance on g, and reports whether it changed an owner.
func rebalance(t *testing.T, a assign.Assignor, g assign.Group) bool {
	target, err := a.Assign(g)
	if err != nil {
		t.Fatal(err)
	}
	before := g.Ownership()
	sent := assign.Withhold(g, target).Assignment
	for i, m := range g.Members {
		g.Members[i].Owned = sent[m.ID]
		g.Members[i].Generation++
	}
	return !sent.Equal(before)
}

// halfDeployedGroup returns a group with random owners, in which some members may lack the last topic.
func halfDeployedGroup(r *rand.Rand) (g assign.Group) {
	var names []string
	for i := range 2 + r.IntN(5) {
		names = append(names, fmt.Sprint("t", i))
		g.Topics = append(g.Topics, assign.Topic{Name: names[i], Partitions: 3 + r.Int32N(46)})
	}
	members := 2 + r.IntN(11)
	upgraded := []int{members, 1 + r.IntN(members)}[r.IntN(2)]
	var owned assign.Plan
	for _, topic := range g.Topics {
		for p := range topic.Partitions {
			owned.Give(fmt.Sprint("m", r.IntN(upgraded)), topic.Name, p)
		}
	}
	for i := range members {
		m := assign.Member{ID: fmt.Sprint("m", i), Topics: names, Generation: 1}
		m.Owned = owned.Assignment[m.ID]
		if i >= upgraded {
			m.Topics = names[:len(names)-1]
		}
		g.Members = append(g.Members, m)
	}
	return g
}
