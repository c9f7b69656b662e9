package assigntest

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/internal/randomgroup"
)

// maxData is package member's limit for Plan.Data, in bytes per member.
const maxData = 2 << 10

// The rules in addition to those of assign.Validate.
const (
	ruleError       assign.Rule = "error"
	rulePanic       assign.Rule = "panic"
	ruleWithheld    assign.Rule = "withheld"
	ruleData        assign.Rule = "data"
	ruleOrder       assign.Rule = "order"
	ruleConvergence assign.Rule = "convergence"
	ruleDraining    assign.Rule = "draining"
)

// A failure is a group for which the assignor breaks a rule.
type failure struct {
	group   assign.Group
	rule    assign.Rule
	message string
}

func fail(g assign.Group, rule assign.Rule, format string, args ...any) *failure {
	return &failure{group: g, rule: rule, message: fmt.Sprintf(format, args...)}
}

// A contract checks one assignor.
type contract struct {
	assignor       assign.Assignor
	ignoreDraining bool
	invariants     []func(assign.Group, assign.Plan) error
}

// check returns the assignor's plan for g, or the first failure.
func (c contract) check(g assign.Group) (assign.Plan, *failure) {
	plan, f := c.validPlan(g)
	if f != nil {
		return plan, f
	}
	if f := c.checkOrder(g, plan); f != nil {
		return plan, f
	}
	final, f := c.converge(g, plan)
	if f != nil || c.ignoreDraining {
		return plan, f
	}
	return plan, checkDraining(g, final)
}

// validPlan calls the assignor, and fails wherever a leader would fall back, or a user's invariant is broken.
func (c contract) validPlan(g assign.Group) (plan assign.Plan, f *failure) {
	defer func() {
		if value := recover(); value != nil {
			f = fail(g, rulePanic, "panic: %v\n\n%s", value, assignorStack())
		}
	}()
	plan, err := c.assignor.Assign(g.Clone())
	if err != nil {
		return plan, fail(g, ruleError, "Assign returned an error: %v", err)
	}
	if len(plan.Withheld) > 0 {
		return plan, fail(g, ruleWithheld, "the plan withholds partitions; return only the target assignment")
	}
	if invalid, ok := errors.AsType[*assign.PlanError](assign.Validate(g, plan)); ok {
		rule := invalid.Violations[0].Rule
		if rule == assign.RuleSubscription {
			return plan, fail(g, rule, "%v, or pass assigntest.EqualSubscriptions()", invalid)
		}
		return plan, fail(g, rule, "%v", invalid)
	}
	for _, id := range slices.Sorted(maps.Keys(plan.Data)) {
		if size := len(plan.Data[id]); size > maxData {
			return plan, fail(g, ruleData, "Plan.Data has %d bytes for member %s; send at most %d", size, id, maxData)
		}
	}
	plan = plan.Clone() // the assignor may reuse it
	plan.Assignment.Sort()
	for i, holds := range c.invariants {
		if err := holds(g.Clone(), plan.Clone()); err != nil {
			rule := assign.Rule(fmt.Sprint("invariant ", i+1)) // shrinking must not switch to another one
			return plan, fail(g, rule, "the plan %v breaks %s: %v", plan.Assignment, rule, err)
		}
	}
	return plan, nil
}

// assignorStack returns the frames between the current panic and this package.
func assignorStack() string {
	stack := string(debug.Stack())
	stack = stack[strings.Index(stack, "\npanic(")+1:]
	stack, _, _ = strings.Cut(stack, "\ngithub.com/groupkit/groupkit/assign/assigntest.")
	return stack
}

func (c contract) checkOrder(g assign.Group, plan assign.Plan) *failure {
	// A shuffle often leaves a small group as it is, and a reversal keeps the middle in place.
	shuffled := randomgroup.Shuffled(rand.New(rand.NewPCG(1, 1)), g)
	for _, reordered := range []assign.Group{reversed(g), shuffled} {
		other, f := c.validPlan(reordered)
		if f != nil {
			return f
		}
		var difference string
		switch {
		case !plan.Assignment.Equal(other.Assignment):
			difference = fmt.Sprintf("got %v, then %v", plan.Assignment, other.Assignment)
		case !maps.EqualFunc(plan.Data, other.Data, bytes.Equal):
			difference = fmt.Sprintf("got Plan.Data %q, then %q", plan.Data, other.Data)
		default:
			continue
		}
		return fail(g, ruleOrder, "the same group in another order gets another plan: %s; sort members, topics and map keys, and keep no state between calls\n\nreordered := %s",
			difference, literal(reordered))
	}
	return nil
}

func reversed(g assign.Group) assign.Group {
	g = g.Clone()
	slices.Reverse(g.Members)
	slices.Reverse(g.Topics)
	for _, m := range g.Members {
		slices.Reverse(m.Topics)
		slices.Reverse(m.Owned)
	}
	return g
}

// converge rebalances until nothing moves, and returns the final plan.
func (c contract) converge(g assign.Group, plan assign.Plan) (assign.Plan, *failure) {
	// Enough for an assignor that moves one partition at a time, and each partition twice.
	limit := 10
	for _, t := range g.Topics {
		limit += 2 * int(t.Partitions)
	}
	current := g
	for range limit {
		current = randomgroup.Owning(current, plan)
		next, f := c.validPlan(current)
		if f != nil || next.Assignment.Equal(plan.Assignment) {
			return next, f
		}
		plan = next
	}
	return plan, fail(g, ruleConvergence, "the plans do not converge: after %d rebalances of an unchanged group, %v still becomes %v; prefer the owners in Group.Ownership",
		limit, current.Ownership(), plan.Assignment)
}

func checkDraining(g assign.Group, plan assign.Plan) *failure {
	for _, m := range g.Members {
		if !m.Draining {
			continue
		}
		for _, tp := range plan.Assignment[m.ID] {
			for _, p := range tp.Partitions {
				reported := slices.ContainsFunc(plan.Unmet, func(u assign.Unmet) bool { return u.Topic == tp.Topic && u.Partition == p })
				taker := slices.IndexFunc(g.Members, func(other assign.Member) bool { return canTake(other, tp.Topic) })
				if taker >= 0 && !reported {
					return fail(g, ruleDraining, "%s[%d] stays on the draining member %s, although %s can take it; "+
						"skip members with Draining set, list the partition in Plan.Unmet if it has to stay, or pass assigntest.IgnoreDraining()",
						tp.Topic, p, m.ID, g.Members[taker].ID)
				}
			}
		}
	}
	return nil
}

// canTake reports whether m has no reason at all to decline a partition of the topic.
func canTake(m assign.Member, topic string) bool {
	restricted := m.Draining || len(m.Refused) > 0 || m.MaxPartitions > 0 || m.MaxWeight > 0
	return !restricted && slices.Contains(m.Topics, topic)
}
