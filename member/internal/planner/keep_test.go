package planner

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// Topics b and c are joined, and a is unrelated. Members have left, and c may be new.
func TestFallbackKeepsCoPartitioning(t *testing.T) {
	for r := range randomtest.Cases(t, 500) {
		size := 1 + r.Int32N(12)
		g := assign.Group{Topics: []assign.Topic{{Name: "a", Partitions: 1 + r.Int32N(12)}, {Name: "b", Partitions: size}, {Name: "c", Partitions: size}}}
		isNew := size > 1 && r.IntN(3) == 0
		if isNew {
			g.Topics[0].Partitions = size + 1 // or nothing would tell which topic c is joined with
		}
		var before assign.Plan
		for n := range g.Topics[0].Partitions {
			before.Give(fmt.Sprint(r.IntN(6)), "a", n)
		}
		for n := range size {
			id := fmt.Sprint(r.IntN(6))
			before.Give(id, "b", n)
			if !isNew {
				before.Give(id, "c", n)
			}
		}
		for _, i := range r.Perm(8)[:1+r.IntN(6)] {
			id := fmt.Sprint(i)
			g.Members = append(g.Members, assign.Member{ID: id, Topics: []string{"a", "b", "c"}, Owned: before.Assignment[id]})
		}
		if size > 1 && r.IntN(2) == 0 {
			before.Assignment = nil // the leader is new
		}

		plan := keepTogether(g, newPrecedent(g, before.Assignment), precedent{})
		owners := plan.Assignment.Owners()
		if err := assign.Validate(g, plan); err != nil || assign.Measure(g, plan).MovedPartitions > 0 || splitsAny(owners["b"], owners["c"]) {
			t.Fatalf("got %v and error %v for %+v, want no moves, and b and c together", plan.Assignment, err, g)
		}
	}
}

func TestFallbackIsKeepWithoutCoPartitioning(t *testing.T) {
	for r := range randomtest.Cases(t, 200) {
		g := assign.Group{Topics: []assign.Topic{{Name: "t", Partitions: r.Int32N(12)}}}
		if r.IntN(2) == 0 {
			g.Topics = []assign.Topic{{Name: "s", Partitions: 1}, {Name: "t", Partitions: 1}, {Name: "u", Partitions: 1}}
		}
		for _, i := range r.Perm(5) {
			m := assign.Member{ID: fmt.Sprint(i), Owned: inT(r.Int32N(14)), Generation: r.Int32N(3)}
			if r.IntN(2) == 0 {
				m.Instance = fmt.Sprint(9 - i)
			}
			if r.IntN(4) > 0 {
				m.Topics = []string{"s", "t", "u"}
			}
			g.Members = append(g.Members, m)
		}
		if got, want := keepTogether(g, precedent{}, precedent{}).Assignment, assign.Keep(g).Assignment; !got.Equal(want) {
			t.Fatalf("got %v for %+v, want %v", got, g, want)
		}
	}
}

func TestFallbackEndsADeploymentThatAddsATopicWithWholePairs(t *testing.T) {
	g := assign.Group{Topics: []assign.Topic{{Name: "a", Partitions: 10}, {Name: "b", Partitions: 10}}}
	var plan assign.Plan
	var previous precedent
	rebalance := func() {
		plan = keepTogether(g, previous, precedent{})
		previous = newPrecedent(g.Clone(), plan.Assignment)
		for i, m := range g.Members {
			g.Members[i].Owned = plan.Assignment[m.ID]
		}
	}
	for i := range 3 {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprint("old", i), Topics: []string{"a"}})
	}
	rebalance()
	for i := range 3 {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprint("new", i), Topics: []string{"a", "b"}})
		rebalance()
		g.Members = slices.Delete(g.Members, 0, 1)
		rebalance()
	}
	if owners := plan.Assignment.Owners(); splitsAny(owners["a"], owners["b"]) {
		t.Errorf("got %v, want a and b together", plan.Assignment)
	}
}

func TestFallbackSpreadsTopicsThatAPlanHasSplit(t *testing.T) {
	var g assign.Group
	var names []string
	for i := range 50 {
		names = append(names, fmt.Sprintf("t%02d", i))
		g.Topics = append(g.Topics, assign.Topic{Name: names[i], Partitions: 2})
	}
	for i := range 10 {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprint(i), Topics: names})
	}
	spread, err := assign.RoundRobin().Assign(g)
	if err != nil {
		t.Fatal(err)
	}
	veto := func(context.Context, Proposal) (assign.Plan, error) { return assign.Plan{}, ErrVeto }
	for name, r := range map[string]*Rebalance{
		"vetoed plan":   newPlanner(Config{OnPlan: veto}, nil).Begin(Input{Protocol: eager(assign.RoundRobin())}),
		"previous plan": newPlanner(Config{}, nil).Begin(Input{Protocol: eager(unavailable), Previous: &Rebalance{group: g, target: spread}}),
	} {
		r.group = g
		r.in.Settings = settings
		if got := r.decide().Assignment.Count("0"); got != 10 {
			t.Errorf("%s: got %d partitions for the first member, want 10", name, got)
		}
	}
}
