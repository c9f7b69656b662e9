package planner

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// countingLeader returns a leader whose OnPlan accepts each plan, and a check of how often it was called.
func countingLeader(t *testing.T, modify func(call int, plan *assign.Plan)) (l *leader, wantCalls func(int)) {
	calls := 0
	l = newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
		if calls++; modify != nil {
			modify(calls, &p.Proposed)
		}
		return p.Proposed, nil
	}})
	return l, func(want int) {
		t.Helper()
		if calls != want {
			t.Errorf("got %d calls of OnPlan, want %d", calls, want)
		}
	}
}

func TestCompletingAPlanCallsNoUserCode(t *testing.T) {
	l, wantCalls := countingLeader(t, func(call int, plan *assign.Plan) {
		if call > 1 {
			plan.Move("t", 0, "me")
		}
	})
	l.rebalance(4, l.member("me"))
	first := l.rebalance(4, l.member("me", 0, 1, 2, 3), l.member("you"))
	if wantCalls(2); first.count() >= 4 {
		t.Fatalf("got assignment %v, want some partitions withheld", first)
	}

	second := l.rebalance(4, l.member("me", first["me"]...), l.member("you"))
	if wantCalls(2); second.count() != 4 || !slices.Contains(second["me"], 0) {
		t.Errorf("got assignment %v, want all 4 partitions, with 0 for me", second)
	}
	if r := l.adopted; !reflect.DeepEqual(r.sent, assign.Withhold(r.group, r.target)) {
		t.Errorf("sent %v, want %v as from assign.Withhold", r.sent, assign.Withhold(r.group, r.target))
	}

	l.rebalance(4, l.member("me", second["me"]...), l.member("you", second["you"]...), l.member("new"))
	wantCalls(3)
}

func TestAPlanIsRecomputedIfAMemberDoesNotRevoke(t *testing.T) {
	l, wantCalls := countingLeader(t, nil)
	l.rebalance(2, l.member("me"))
	l.rebalance(2, l.member("me", 0, 1), l.member("you"))
	l.rebalance(2, l.member("me", 0, 1), l.member("you"))
	wantCalls(3)
}

func TestRecomputeReplacesAnIncompletePlan(t *testing.T) {
	l, wantCalls := countingLeader(t, nil)
	first := l.rebalance(4, l.member("me", 0, 1, 2, 3), l.member("you"))
	l.reasons = []string{"the weights changed"}
	l.rebalance(4, l.member("me", first["me"]...), l.member("you"))
	wantCalls(2)
}

func TestAFallbackLastsForOneRebalance(t *testing.T) {
	fails := true
	l := newLeader(t, Config{})
	l.protocol = cooperative(assign.New("flaky", func(g assign.Group) (assign.Plan, error) {
		if fails {
			return assign.Plan{}, errors.New("not now")
		}
		return assign.Balanced{}.Assign(g)
	}))
	got := owners{"me": {0, 1, 2, 3}}
	for range 3 {
		got = l.rebalance(6, l.member("me", got["me"]...), l.member("you", got["you"]...), joined("bad", unreadable))
		fails = false
	}
	wantShare(t, got, "me", 3)
	wantShare(t, got, "you", 3)
}

// A member that missed a generation still claims partitions that have moved on.
func TestAnOutdatedClaimDoesNotRecomputeAPlan(t *testing.T) {
	l, wantCalls := countingLeader(t, nil)
	l.protocol = cooperative(fixed(&owners{"me": {0}, "you": {1}}))
	late := l.member("you", 0)
	l.generation++
	wantOwners(t, l.rebalance(2, l.member("me", 0, 1), late), owners{"me": {0}, "you": nil})
	wantOwners(t, l.rebalance(2, l.member("me", 0), late), owners{"me": {0}, "you": {1}})
	wantCalls(1)
}

// The old target could omit a partition, or give it to a member that cannot consume it.
func TestAnyChangeOfTheGroupReplacesAnIncompletePlan(t *testing.T) {
	m := newLeader(t, Config{})
	you, bad := m.member("you"), joined("bad", unreadable)
	for name, c := range map[string]struct {
		partitions int32
		you, bad   joinedMember
		calls      int
	}{
		"no change":       {4, you, bad, 1},
		"partitions":      {6, you, bad, 2},
		"member ID":       {4, m.member("other"), bad, 2},
		"instance ID":     {4, static("i", you), bad, 2},
		"traits":          {4, m.memberWith("you", memberbytes.Traits{Draining: true}), bad, 2},
		"subscription":    {4, joined("you", groupmeta.EncodeSubscription(m.protocol.Name, nil, nil, 0, nil)), bad, 2},
		"isolated member": {4, you, joined("worse", unreadable), 2},
	} {
		t.Run(name, func(t *testing.T) {
			l, wantCalls := countingLeader(t, nil)
			first := l.rebalance(4, l.member("me", 0, 1, 2, 3), you, bad)
			l.rebalance(c.partitions, l.member("me", first["me"]...), c.you, c.bad)
			wantCalls(c.calls)
		})
	}
}
