package main

import (
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/assigntest"
	"github.com/groupkit/groupkit/member"
)

// To check an OnPlan hook, combine it with the assignor whose plans it edits.
func TestCanaryPlansFollowTheContract(t *testing.T) {
	withHook := assign.New("canary", func(g assign.Group) (assign.Plan, error) {
		proposed, err := assign.Balanced{}.Assign(g)
		if err != nil {
			return proposed, err
		}
		return small(t.Context(), member.Rebalance{Problem: g, Proposed: proposed})
	})
	assigntest.Check(t, withHook, assigntest.Label("version", "stable", "canary"))
}
