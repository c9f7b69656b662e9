package replan

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
)

func TestAWatchTriggersWhenTheLoadStaysUneven(t *testing.T) {
	one := assign.Assignment{"a": {{Topic: "t", Partitions: []int32{0}}}}
	other := assign.Assignment{"b": {{Topic: "t", Partitions: []int32{0}}}}
	watch := NewWatch(Policy{Every: time.Second})
	for i, step := range []struct {
		imbalance float64
		current   assign.Assignment
		want      bool
	}{
		{1.3, one, false}, {1.3, one, false}, {1.25, one, false}, // an even check resets the count
		{1.3, one, false}, {1.3, one, false}, {1.3, one, true},
		{1.3, other, false}, {1.3, other, false}, {1.3, other, true}, // the rebalance moved a partition
		{1.3, other, false}, {1.3, other, false}, {1.3, other, true}, // this one did not, so the count doubles
		{1.3, other, false}, {1.3, other, false}, {1.3, other, false}, {1.3, other, false}, {1.3, other, false}, {1.3, other, true},
	} {
		if got := watch.Check(step.imbalance, step.current); got != step.want {
			t.Errorf("check %d: got %t, want %t", i, got, step.want)
		}
	}
	for range 1000 {
		watch.Check(9, other)
	}
	if watch.backoff != maxBackoff {
		t.Errorf("got a backoff of %d for a load that no plan evens out, want %d", watch.backoff, maxBackoff)
	}
	watch.Check(1, other)
	if watch.backoff != 1 || watch.uneven != 0 {
		t.Errorf("got backoff %d and %d uneven checks after an even one, want 1 and 0", watch.backoff, watch.uneven)
	}
}

func TestImbalanceIsRelativeToTheLowerBound(t *testing.T) {
	g := assign.Group{
		Members: []assign.Member{{ID: "a", Topics: []string{"t"}}, {ID: "b", Topics: []string{"t"}}},
		Topics:  []assign.Topic{{Name: "t", Partitions: 3, Weights: []float64{8, 1, 1}}},
	}
	plan := assign.NewPlan(g)
	plan.Give("a", "t", 0)
	plan.Give("b", "t", 1)
	plan.Give("b", "t", 2)
	if got := Imbalance(g, plan); got != 1 { // one partition alone weighs 8
		t.Errorf("got %v, want 1", got)
	}
	plan.Move("t", 1, "a")
	if got := Imbalance(g, plan); got != 9.0/8 {
		t.Errorf("got %v, want 9/8", got)
	}
	g.Topics[0].Weights = []float64{0, 0, 0}
	if got := Imbalance(g, plan); got != 1 {
		t.Errorf("got %v without any weight, want 1", got)
	}
}

func TestReliefComparesAMemberWithThoseThatRelieveIt(t *testing.T) {
	g := assign.Group{
		Members: []assign.Member{{ID: "a"}, {ID: "b"}, {ID: "c", Capacity: 4}},
		Topics:  []assign.Topic{{Name: "t", Partitions: 3, Weights: []float64{1, 2, 80}}},
	}
	owning := func(owners string) assign.Assignment {
		plan := assign.NewPlan(g)
		for p, id := range owners {
			plan.Give(string(id), "t", int32(p))
		}
		return plan.Assignment
	}
	for _, c := range []struct {
		current, next string
		want          float64
	}{
		{"aac", "aac", 1},
		{"aac", "abc", 1.5}, // although c has the highest load
		{"aac", "bac", 1.5},
		{"aac", "bbc", 1},
		{"aab", "aac", 4},
	} {
		if got := Relief(g, owning(c.current), owning(c.next)); got != c.want {
			t.Errorf("from %s to %s: got %v, want %v", c.current, c.next, got, c.want)
		}
	}
}
