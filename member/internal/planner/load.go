package planner

import (
	"context"
	"fmt"
	"time"

	"github.com/groupkit/groupkit/internal/assignors"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/replan"
	"github.com/groupkit/groupkit/member/internal/safecall"
)

// A LoadCheck is the result of one check of ReplanOnLoad.
type LoadCheck struct {
	Imbalance float64 // see member.LoadPolicy
	Reason    string  // for a rebalance
}

// CheckLoad judges an adopted rebalance by the current weights. It may run concurrently with another rebalance.
func (p *Planner) CheckLoad(ctx context.Context, r *Rebalance, s kgox.Settings) (LoadCheck, error) {
	group, err := p.Reweigh(ctx, r, s)
	if err != nil {
		return LoadCheck{}, err
	}
	balanced, _ := assignors.AsBalanced(r.in.Protocol.Assignor)
	if !balanced.HasRule() {
		imbalance := replan.Imbalance(group, r.sent)
		return LoadCheck{imbalance, fmt.Sprintf("the highest member load is %.2f times the lower bound", imbalance)}, nil
	}

	for i, m := range group.Members {
		group.Members[i].Owned = r.sent.Assignment[m.ID]
	}
	balanced.MaxMoves = 0 // the first moves alone may gain little
	select {
	case p.ruleInUse <- struct{}{}:
		defer func() { <-p.ruleInUse }()
	case <-ctx.Done():
		return LoadCheck{}, ctx.Err()
	}
	// A call that the end of the term abandoned would make the guard reject the next rebalance's.
	return safecall.Call(context.WithoutCancel(ctx), p.assignor, p.timeout(s), func(context.Context) (LoadCheck, error) {
		next, err := balanced.Assign(group)
		if err != nil {
			return LoadCheck{}, err
		}
		relief := replan.Relief(group, r.sent.Assignment, next.Assignment)
		return LoadCheck{relief, fmt.Sprintf("a member's load is %.2f times what the rule requires", relief)}, nil
	})
}

// suspendDryRuns keeps CheckLoad from calling a rule until resume is called. It waits at most limit for a call
// in flight, so that a rule that hangs cannot stop the rebalance. The assignor's guard then causes a fallback.
func (p *Planner) suspendDryRuns(limit time.Duration) (resume func()) {
	select {
	case p.ruleInUse <- struct{}{}:
		return func() { <-p.ruleInUse }
	case <-time.After(limit):
		return func() {}
	}
}
