package planner

import (
	"context"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// A partition that was withheld never reached the member that the target names.
func TestOwnershipIsInferredFromTheSentPlanAndNotFromItsTarget(t *testing.T) {
	target := owners{"me": {0}, "you": {1}}
	l := newLeader(t, Config{})
	l.protocol = cooperative(fixed(&target))
	wantOwners(t, l.rebalance(2, l.member("me", 0, 1), l.member("you")), owners{"me": {0}, "you": nil})
	target = owners{"me": {0, 1}, "you": nil}
	l.protocol = eager(fixed(&target))
	l.protocol.Name = "eager"
	wantOwners(t, l.rebalance(2, l.member("me", 0), l.member("you")), target)
}

func TestHoldReservesTheSentPlanAndNotItsTarget(t *testing.T) {
	l := newLeader(t, Config{Hold: Hold{For: time.Hour}})
	l.protocol = cooperative(fixed(&owners{"me": {0}, "you": {1}}))
	l.rebalance(2, l.member("me", 0, 1), static("i", l.member("you")))
	wantOwners(t, l.rebalance(2, l.member("me", 0), l.member("new")), owners{"me": {0}, "new": {1}})
}

func TestLeaderExpectsTheSentPlanAndNotItsTarget(t *testing.T) {
	var previous assign.Assignment
	l := newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
		previous = p.Previous
		return p.Proposed, nil
	}})
	l.protocol = cooperative(fixed(&owners{"me": {0, 1}}))
	l.rebalance(2, l.member("me", 0), l.member("you", 1))
	if sent, target := l.adopted.Matches(inT(0)), l.adopted.Matches(inT(0, 1)); !sent || target {
		t.Errorf("got Matches = %t for the sent plan and %t for the target, want true and false", sent, target)
	}
	l.rebalance(2, l.member("me", 0))
	if want := (assign.Assignment{"me": inT(0)}); !previous.Equal(want) {
		t.Errorf("OnPlan got the previous assignment %v, want %v", previous, want)
	}
}

func TestPauseWaitsForAMemberThatMissedTheSwitchToEager(t *testing.T) {
	l := newLeader(t, Config{})
	l.rebalance(1, l.pausable("me"))
	l.protocol = eager(assign.Range())
	for _, claims := range [][]int32{{0}, {0}, nil} {
		l.rebalance(1, l.pausable("me", claims...), l.requester("ctl"))
		l.wantPaused("ctl", claims == nil)
	}
}

func TestPauseRestoresOwnershipForANewPlan(t *testing.T) {
	l := newLeader(t, Config{})
	before := l.rebalance(4, l.pausable("me", 1, 2), l.pausable("you", 0, 3))
	l.rebalance(4, l.pausable("me"), l.pausable("you"), l.requester("second"), l.requester("first"))
	l.wantPaused("first", true) // by ID, so that another order of the members changes nothing
	l.reasons = []string{"replan"}
	wantOwners(t, l.rebalance(4, l.pausable("me"), l.pausable("you")), before)
}

func TestAdoptedRebalanceKeepsItsClaimsAndDropsItsPredecessor(t *testing.T) {
	l := newLeader(t, Config{})
	l.rebalance(1, l.member("me"))
	l.rebalance(2, l.member("me", 0))
	l.adopted.Settled()
	if got := l.adopted.group.Members[0].Owned[0].Partitions; len(got) != 1 {
		t.Errorf("got the claims %v, want [0]", got)
	}
	if l.adopted.in.Previous != nil {
		t.Error("got a link to the previous rebalance, want none: the chain would keep all of them in memory")
	}
}
