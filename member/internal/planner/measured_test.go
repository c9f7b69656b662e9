package planner

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

func TestMeasuredCapacitiesDecideThePlanButAreNoChangeOfTraits(t *testing.T) {
	calls := 0
	l := newLeader(t, Config{Measured: func(_ context.Context, g assign.Group, _ assign.Assignor) (assign.Group, assign.Assignor, error) {
		calls++
		g.Members[1].Capacity = 3
		return g, assign.Balanced{}, nil
	}})
	l.protocol = cooperative(fixed(&owners{"me": {0, 1, 2, 3}}))
	got := l.rebalance(4, l.member("me", 0, 1, 2, 3), l.member("you"))
	wantShare(t, l.rebalance(4, l.member("me", got["me"]...), l.member("you")), "you", 3)
	if reason := l.planned().Reason; reason != "revoked" || calls != 1 {
		t.Errorf("got reason %q after %d measurements, want \"revoked\" after 1", reason, calls)
	}
}

// Load is measured against this group, so it must be the one that consumes.
func TestAGroupIsSettledOnlyIfNoRebalanceIsToFollow(t *testing.T) {
	l := newLeader(t, holdPods)
	wantSettled := func(want assign.Assignment, members ...joinedMember) {
		t.Helper()
		l.rebalance(2, members...)
		if g, settled := l.adopted.Settled(); settled != (want != nil) || !g.Ownership().Equal(want) {
			t.Errorf("generation %d: got settled %t with %v, want %v", l.generation, settled, g.Ownership(), want)
		}
	}
	wantSettled(assign.Assignment{"me": inT(0, 1)}, l.pausable("me"))
	wantSettled(nil, l.pausable("me", 0, 1), l.requester("ctl"))
	wantSettled(nil, l.member("me", 0, 1), l.pod("b", "p1"))
	wantSettled(assign.Assignment{"me": inT(0), "b": inT(1)}, l.member("me", 0), l.pod("b", "p1"))
	wantSettled(nil, l.member("me", 0))
}

func TestReweighLeavesTheRebalanceUnchanged(t *testing.T) {
	weights := []float64{1, 2}
	l := newLeader(t, Config{Weights: func(_ context.Context, topics []assign.Topic) (map[string][]float64, error) {
		if topics[0].Weights != nil {
			t.Errorf("Weights got the weights %v, want none", topics[0].Weights)
		}
		return map[string][]float64{"t": weights}, nil
	}})
	l.rebalance(2, l.member("me"))
	weights = []float64{3, 4}
	if g, err := l.planner.Reweigh(t.Context(), l.adopted, settings); err != nil || !slices.Equal(g.Topics[0].Weights, weights) {
		t.Errorf("got %+v and error %v, want the weights %v", g.Topics, err, weights)
	}
	if got, want := l.adopted.Topics(), []assign.Topic{{Name: "t", Partitions: 2, Weights: []float64{1, 2}}}; !reflect.DeepEqual(got, want) {
		t.Errorf("the rebalance has the topics %+v, want %+v", got, want)
	}
}
