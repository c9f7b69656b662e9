package planner

import (
	"context"
	"slices"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/autobalance"
	"github.com/groupkit/groupkit/member/internal/safecall"
)

// A MeasuredFunc returns a copy of a group with measured weights and capacities, and the assignor to run on it.
type MeasuredFunc = func(context.Context, assign.Group, assign.Assignor) (assign.Group, assign.Assignor, error)

// useMeasured replaces the group and the assignor until restore is called. Later rebalances must compare
// the traits that members sent, not measured capacities.
func (r *Rebalance) useMeasured(limit time.Duration) (restore func()) {
	type input struct {
		group    assign.Group
		assignor assign.Assignor
	}
	p := r.planner
	own := input{r.group.Clone(), r.in.Protocol.Assignor} // a call that times out may keep reading it
	measured, err := safecall.Call(context.Background(), p.weights, limit, func(ctx context.Context) (in input, err error) {
		in.group, in.assignor, err = p.cfg.Measured(ctx, own.group, own.assignor)
		return in, err
	})
	if err != nil {
		r.omitWeights(err)
		return func() {}
	}
	members := r.group.Members
	r.group = measured.group
	r.in.Protocol.Assignor = measured.assignor
	r.review = nil
	return func() { r.group.Members, r.in.Protocol.Assignor = members, own.assignor }
}

// Topics returns the subscribed topics, which must not be modified.
func (r *Rebalance) Topics() []assign.Topic { return r.group.Topics }

// Settled returns the group of an adopted rebalance, with members owning what they were assigned. It
// returns false if another rebalance is to follow. The group must not be modified.
func (r *Rebalance) Settled() (assign.Group, bool) {
	if len(r.sent.Withheld) > 0 || len(r.held) > 0 || r.pause.active() || !r.sent.Assignment.Equal(r.target.Assignment) {
		return assign.Group{}, false
	}
	g := r.group
	g.Members = slices.Clone(g.Members)
	for i := range g.Members {
		g.Members[i].Owned, g.Members[i].Generation = r.sent.Assignment[g.Members[i].ID], r.info.Generation
	}
	return g, true
}

// A DryRun is the result of evaluating a proposal. Decision is nil if a rebalance would not help.
type DryRun struct {
	Decision *autobalance.Decision
	autobalance.Preview
}

// DryRun evaluates a proposal with an assignor. It may run concurrently with a rebalance.
func (p *Planner) DryRun(ctx context.Context, a assign.Assignor, s kgox.Settings, proposal *autobalance.Proposal) (DryRun, error) {
	return safecall.Call(ctx, p.load, p.timeout(s), func(context.Context) (DryRun, error) {
		decision, err := proposal.Plan(a)
		if decision == nil {
			return DryRun{}, err
		}
		preview, err := decision.Preview(a)
		if err != nil {
			return DryRun{}, err
		}
		return DryRun{decision, preview}, nil
	})
}
