package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/assign"
)

// decide returns where partitions should end up: the assignor's plan, as OnPlan wants
// it, or what is owned if either fails.
func (r *round) decide() assign.Plan {
	h := r.hooks
	deadline := time.Now().Add(h.planTimeout())
	left := func() time.Duration { return time.Until(deadline) }

	if h.weights != nil {
		topics := r.group.Clone().Topics // what lingers may go on reading them
		// Without weights there can be a plan, without time there is none.
		weights, err := guarded(&h.weightsGuard, left()/2, func(ctx context.Context) (map[string][]float64, error) {
			return h.weights(ctx, topics)
		})
		var group assign.Group
		if err == nil {
			group, err = weigh(r.group, weights)
		}
		if err == nil {
			r.group = group
		} else {
			r.forThisRound = true
			r.fallback(fmt.Errorf("assigning without weights: %w", err))
		}
	}

	proposed := r.propose(left())
	if h.cfg.OnPlan == nil {
		return proposed
	}

	public := r.public(proposed)
	decided, err := guarded(&h.onPlanGuard, left(), func(ctx context.Context) (assign.Plan, error) {
		return h.cfg.OnPlan(ctx, public)
	})
	r.review = nil // what follows does not rely on OnPlan having left the group alone
	if err == nil {
		err = r.validate(decided)
	}
	switch {
	case errors.Is(err, ErrVeto):
		r.emit(Event{Kind: EventVetoed, Err: err})
	case err != nil:
		r.fallback(fmt.Errorf("members keep their partitions because OnPlan failed: %w", err))
	default:
		decided = decided.Clone() // what the user keeps of it is the user's
		decided.Assignment.Sort()
		return decided
	}
	r.forThisRound = true
	return r.keep()
}

// propose returns the plan of the assignor, or what is owned if that fails or places
// are held.
func (r *round) propose(limit time.Duration) assign.Plan {
	if len(r.held) > 0 {
		r.forThisRound = true
		return r.holding()
	}
	review, group := r.reviewed(), r.group
	plan, err := guarded(&r.hooks.assignGuard, limit, func(context.Context) (plan assign.Plan, err error) {
		if a, heeds := r.protocol.Assignor.(refusing); heeds {
			plan, err = a.plan(review, group)
		} else {
			plan, err = review.Assign(r.protocol.Assignor)
		}
		if r.hooks.cfg.OnPlan != nil {
			plan = plan.Clone() // OnPlan may change it, and it may hold lists of the group
		}
		return plan, err
	})
	if err == nil {
		err = withholdsNothing(plan)
	}
	if err == nil {
		return plan
	}
	r.review = nil // a call that lingers has it
	r.forThisRound = true
	r.fallback(fmt.Errorf("members keep their partitions because assignor %q failed: %w", r.protocol.Assignor.Name(), err))
	return r.keep()
}

// keep is the plan that changes least.
func (r *round) keep() assign.Plan {
	if len(r.held) > 0 {
		return r.holding()
	}
	return assign.Keep(r.group)
}

func (r *round) fallback(err error) { r.emit(Event{Kind: EventFallback, Err: err}) }

func (r *round) public(proposed assign.Plan) Round {
	ids := make([]string, len(r.isolated))
	for i, m := range r.isolated {
		ids[i] = m.id
	}
	stats, ok := r.reviewed().MeasureValid()
	if !ok {
		stats = r.reviewed().Measure(proposed)
	}
	var previous assign.Assignment
	var members []assign.Member
	if before := r.before; before != nil {
		previous, members = before.sent.Assignment.Clone(), before.present().Clone().Members
	}
	return Round{
		Group: r.info.Group, Generation: r.info.Generation, Leader: r.info.LeaderID,
		Protocol: r.protocol.name(), Cooperative: r.protocol.cooperative(),
		Problem: r.group, Isolated: ids,
		Held: slices.Sorted(maps.Keys(r.held)), Causes: slices.Clone(r.causes),
		Proposed: proposed, Stats: stats,
		Previous: previous, PreviousMembers: members,
	}
}

// planTimeout returns how long a plan may take. The coordinator puts a leader out that has not
// synced when the rebalance timeout ends (GroupMetadataManager.schedulePendingSync).
func (h *Hooks) planTimeout() time.Duration {
	h.mu.Lock()
	s := h.settings
	h.mu.Unlock()
	timeout := cmp.Or(h.cfg.PlanTimeout, s.session/3)
	if s.rebalance > 0 { // it is known once the client is attached
		timeout = min(timeout, s.rebalance-s.rebalance/10)
	}
	return timeout
}

// validate holds what OnPlan returned to the rules of the group.
func (r *round) validate(target assign.Plan) error {
	if err := withholdsNothing(target); err != nil {
		return err
	}
	return r.reviewed().Validate(target)
}

// withholdsNothing: which partitions of a target have to wait is for the adapter to say,
// and what it knows nothing of it would never give out.
func withholdsNothing(target assign.Plan) error {
	if len(target.Withheld) > 0 {
		return fmt.Errorf("%w: it withholds %d partitions; return only the target assignment, because the leader withholds moving partitions itself",
			assign.ErrInvalidPlan, len(target.Withheld))
	}
	return nil
}

// reviewed returns the review of plans for r.group, which is not changed any more.
func (r *round) reviewed() *assign.Review {
	if r.review == nil {
		r.review = assign.NewReview(r.group)
	}
	return r.review
}

// reviewOfPresent is reviewed for the group without the places that are held.
func (r *round) reviewOfPresent() *assign.Review {
	if len(r.held) > 0 {
		return assign.NewReview(r.present())
	}
	return r.reviewed()
}
