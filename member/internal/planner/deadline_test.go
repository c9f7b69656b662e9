package planner

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// The coordinator evicts a leader that syncs late, whichever callback has used the time.
func TestPlanTimeoutIsSharedByAllCallbacks(t *testing.T) {
	const timeout = 10 * time.Second
	for name, takes := range map[string]struct{ weights, assignor, onPlan time.Duration }{
		"the assignor hangs": {time.Second, time.Hour, 0},
		"OnPlan hangs":       {time.Second, time.Second, time.Hour},
		"all hang":           {time.Hour, time.Hour, time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLeader(t, Config{
					PlanTimeout: timeout,
					Weights: func(context.Context, []assign.Topic) (map[string][]float64, error) {
						time.Sleep(takes.weights)
						return nil, nil
					},
					OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
						time.Sleep(takes.onPlan)
						return p.Proposed, nil
					},
				})
				l.protocol = cooperative(assign.New("slow", func(g assign.Group) (assign.Plan, error) {
					time.Sleep(takes.assignor)
					return assign.Balanced{}.Assign(g)
				}))
				began := time.Now()
				wantOwners(t, l.rebalance(1, l.member("me")), owners{"me": {0}})
				took := time.Since(began)
				time.Sleep(time.Hour) // until the callbacks have returned
				if sent := l.adopted.SentAt().Sub(began); took != timeout || sent != timeout {
					t.Errorf("planning took %s, and the lease counts from %s; want %s for both", took, sent, timeout)
				}
			})
		})
	}
}
