package planner

import (
	"context"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// newWrappingLeader returns a leader whose assignor calls assign.Require, and fails while *isDown is true.
func newWrappingLeader(t *testing.T, cfg Config, isDown *bool) *leader {
	l := newLeader(t, cfg)
	l.protocol = cooperative(assign.New("sizes", func(g assign.Group) (assign.Plan, error) {
		if *isDown {
			return assign.Plan{}, errUnavailable
		}
		return assign.Require("sizes", firstOnLarge).Assign(g)
	}))
	return l
}

func rejecting(cause error) Config {
	return Config{OnPlan: func(context.Context, Proposal) (assign.Plan, error) { return assign.Plan{}, cause }}
}

func TestWrappedRequireHoldsIfOnPlanRejectsThePlan(t *testing.T) {
	for _, cause := range []error{errUnavailable, ErrVeto} {
		l := newWrappingLeader(t, rejecting(cause), new(false))
		wantOwners(t, l.rebalance(3, l.member("me")), owners{"me": {1, 2}})
		l.wantUnowned(true)
		// A lasting veto leaves no partition waiting that a member may take.
		wantOwners(t, l.rebalance(3, l.member("me", 1, 2), l.memberWith("b", large)), owners{"me": {1, 2}, "b": {0}})
		l.wantUnowned(false)
	}
}

func TestWrappedRequireHoldsWhileTheAssignorFails(t *testing.T) {
	isDown := false
	l := newWrappingLeader(t, Config{}, &isDown)
	l.rebalance(2, l.member("me", 1), l.memberWith("b", large, 0))
	isDown = true
	for range 2 {
		wantOwners(t, l.rebalance(2, l.member("me", 1)), owners{"me": {1}})
		l.wantFollowUp(true)
	}

	// Another protocol has no such rule.
	l.protocol.Name = "other"
	wantOwners(t, l.rebalance(2, l.member("me", 1)), owners{"me": {0, 1}})
}

func TestWrappedRequireHoldsDuringAHold(t *testing.T) {
	l := newWrappingLeader(t, Config{Hold: Hold{For: time.Hour}}, new(false))
	me := func() joinedMember { return l.member("me", 1) }
	l.rebalance(3, me(), static("a", l.memberWith("a", large, 0)), static("b", l.member("b", 2)))
	wantOwners(t, l.rebalance(3, me()), owners{"me": {1}})

	// While b is still away, a returns without its label.
	wantOwners(t, l.rebalance(3, me(), static("a", l.member("a2"))), owners{"me": {1}, "a2": nil})
	l.wantUnowned(true)
	wantOwners(t, l.rebalance(3, me(), static("a", l.member("a2")), l.memberWith("c", large)), owners{"me": {1}, "a2": nil, "c": {0}})
}

// The manual recommends this form.
func TestWrappedRequireInPartialHoldsIfTheFirstCallFails(t *testing.T) {
	l := newWrappingLeader(t, Config{}, new(true))
	l.protocol.Assignor = assign.Partial(l.protocol.Assignor)
	wantOwners(t, l.rebalance(2, l.member("me", 1)), owners{"me": {1}})
}

func TestWrappedRequireInPartialHoldsIfAMemberReturnsChanged(t *testing.T) {
	l := newWrappingLeader(t, Config{Hold: Hold{For: time.Hour}}, new(false))
	l.protocol.Assignor = assign.Partial(l.protocol.Assignor)
	me := func() joinedMember { return l.member("me", 1) }
	l.rebalance(3, me(), static("a", l.memberWith("a", large, 0)), static("b", l.member("b", 2)))
	l.rebalance(3, me())
	wantOwners(t, l.rebalance(3, me(), static("a", l.member("a2"))), owners{"me": {1}, "a2": nil})
}

func TestWrappedRequireIsNotInferredFromOnPlan(t *testing.T) {
	var cause error
	l := newLeader(t, Config{OnPlan: func(context.Context, Proposal) (assign.Plan, error) {
		return assign.Plan{Assignment: assign.Assignment{"me": inT(1)}, Partial: true}, cause
	}})
	wantOwners(t, l.rebalance(2, l.member("me")), owners{"me": {1}})
	cause = errUnavailable
	wantOwners(t, l.rebalance(2, l.member("me", 1)), owners{"me": {0, 1}})
}

// A hard cap would be exceeded if a member kept its partitions, and also got those that were to replace them.
func TestWrappedRequireIsNotInferredFromPartial(t *testing.T) {
	l := newLeader(t, rejecting(ErrVeto))
	l.protocol = cooperative(assign.Partial(fixed(&owners{"me": {0}})))
	wantOwners(t, l.rebalance(2, l.member("me", 1)), owners{"me": {1}})
}
