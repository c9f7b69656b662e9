package assign_test

import (
	"fmt"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

// pairsOnOneMember returns members a and b, and topics s and t whose four partitions all belong to a.
func pairsOnOneMember() assign.Group {
	all := []int32{0, 1, 2, 3}
	return assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"s", "t"}, Owned: []assign.TopicPartitions{{Topic: "s", Partitions: all}, {Topic: "t", Partitions: all}}},
			{ID: "b", Topics: []string{"s", "t"}},
		},
		Topics: []assign.Topic{{Name: "s", Partitions: 4}, {Name: "t", Partitions: 4}},
	}
}

func TestPostponedCountsTheRemainingMoves(t *testing.T) {
	for name, c := range map[string]struct {
		assignor assign.Assignor
		want     int
	}{
		"within the limit": {assign.Balanced{MaxMoves: 4}, 0},
		"MaxMoves":         {assign.Balanced{MaxMoves: 1}, 3},
		"CoPartition":      {assign.Balanced{MaxMoves: 3, CoPartition: [][]string{{"s", "t"}}}, 2},
		"LimitMoves":       {assign.LimitMoves(assign.Range(), 3), 1},
		"both":             {assign.LimitMoves(assign.Balanced{MaxMoves: 2}, 1), 3},
	} {
		if got := mustAssign(t, c.assignor, pairsOnOneMember()).Postponed; got != c.want {
			t.Errorf("%s: got %d postponed moves, want %d", name, got, c.want)
		}
	}
}

func TestLimitMovesSkipsAPairThatItsReceiverRefuses(t *testing.T) {
	g := pairsOnOneMember()
	g.Members[1].Refused = []assign.TopicPartitions{{Topic: "t", Partitions: []int32{-1, 2, 9}}}
	plan := mustAssign(t, assign.LimitMoves(assign.Range(), 2), g)
	if got, want := fmt.Sprint(plan.Assignment["b"]), "[{s [3]} {t [3]}]"; got != want || plan.Postponed != 0 {
		t.Errorf("got %s for b and %d postponed moves, want %s and none", got, plan.Postponed, want)
	}
}

func TestLimitMovesFinishesAPartitionNumberFirst(t *testing.T) {
	g := pairsOnOneMember()
	for i, want := range []string{"[{s [2]}]", "[{s [2]} {t [2]}]", "[{s [2 3]} {t [2]}]", "[{s [2 3]} {t [2 3]}]"} {
		plan := mustAssign(t, assign.LimitMoves(assign.Range(), 1), g).Clone()
		wantSplit := i%2 == 0
		if got := fmt.Sprint(plan.Assignment["b"]); got != want || plan.Split != wantSplit {
			t.Fatalf("got %s for b and Split %t, want %s and %t", got, plan.Split, want, wantSplit)
		}
		for m := range g.Members {
			g.Members[m].Owned = plan.Assignment[g.Members[m].ID]
		}
	}
}
