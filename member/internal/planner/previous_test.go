package planner

import (
	"testing"
	"time"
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
