package assign_test

import (
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/scrambletest"
)

// overriding inherits every method of a built-in assignor except Assign.
type overriding struct {
	assign.Balanced
	assign func(assign.Group) (assign.Plan, error)
}

func (o overriding) Assign(g assign.Group) (assign.Plan, error) { return o.assign(g) }

func TestAnAssignorMayModifyItsGroupAndPlan(t *testing.T) {
	callers := []struct {
		name string
		call func(assign.Group, assign.Assignor) (assign.Plan, error)
	}{
		{"Review", func(g assign.Group, a assign.Assignor) (assign.Plan, error) { return assign.NewReview(g).Assign(a) }},
		{"Partial", func(g assign.Group, a assign.Assignor) (assign.Plan, error) { return assign.Partial(a).Assign(g) }},
		{"LimitMoves", func(g assign.Group, a assign.Assignor) (assign.Plan, error) { return assign.LimitMoves(a, 2).Assign(g) }},
		{"Settle", func(g assign.Group, a assign.Assignor) (assign.Plan, error) {
			plan, _, err := assign.Settle(g, a, 0)
			return plan, err
		}},
	}
	assignors := everyAssignor()
	for r := range randomtest.Cases(t, 80) {
		g, inner := randomGroup(r), assignors[r.IntN(len(assignors))]
		original := toJSON(g)
		var kept assign.Plan
		careless := func(g assign.Group) (_ assign.Plan, err error) {
			kept, err = inner.Assign(g)
			scrambletest.Scramble(r, &g)
			return kept, err
		}
		for _, c := range callers {
			plan, err := c.call(g, inner.Assignor)
			if err != nil {
				t.Fatalf("%s: got %v, want no error", c.name, err)
			}
			want := toJSON(plan)
			scrambletest.Scramble(r, &plan) // the plan of a built-in assignor is not copied
			if c.name == "LimitMoves" && inner.Name() == "gold" {
				// A wrapper hides the rule by which LimitMoves orders the moves.
				careful := assign.New("careful", inner.Assign)
				want = toJSON(mustAssign(t, assign.LimitMoves(careful, 2), g))
			}
			for _, a := range []assign.Assignor{assign.New("careless", careless), overriding{assign: careless}} {
				plan, err := c.call(g, a)
				scrambletest.Scramble(r, &kept)
				if got := toJSON(plan); err != nil || got != want {
					t.Fatalf("%s with %T: got %s, %v; want %s", c.name, a, got, err, want)
				}
				if got := toJSON(g); got != original {
					t.Fatalf("%s with %T: got the group %s afterwards, want %s", c.name, a, got, original)
				}
			}
		}
	}
}
