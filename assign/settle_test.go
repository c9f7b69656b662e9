package assign_test

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestSettle(t *testing.T) {
	tests := []struct {
		name   string
		group  assign.Group
		target string
		rounds int
	}{
		{"nobody owns anything", group("t:2", "C0: t", "C1: t"), "C0[t:0] C1[t:1]", 1},
		{"nothing moves", group("t:2", "C0: t | t:0 @1", "C1: t | t:1 @1"), "C0[t:0] C1[t:1]", 1},
		{"one moves", group("t:2", "C0: t | t:0,1 @1", "C1: t"), "C0[t:0] C1[t:1]", 2},
		{"two partitions swap owners", group("t:2", "C0: t | t:0 @1", "C1: t | t:1 @1"), "C0[t:1] C1[t:0]", 2},
		{"claimed twice, for a third", group("t:1", "C0: t | t:0 @1", "C1: t | t:0 @2", "C2: t"), "C0[] C1[] C2[t:0]", 2},
		{"at the maximum generation", group("t:1", fmt.Sprintf("C0: t | t:0 @%d", math.MaxInt32), "C1: t"), "C0[] C1[t:0]", 2},
		{"no members", group("t:1"), "", 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			calls := 0
			a := assign.New("fixed", func(assign.Group) (assign.Plan, error) {
				calls++
				return planOf(test.target), nil
			})
			before := test.group.Clone()
			plan, rounds, err := assign.Settle(test.group, a, 0)
			if err != nil || rounds != test.rounds || calls != 1 || brief(plan.Assignment) != test.target || len(plan.Withheld) > 0 {
				t.Errorf("got %s after %d rebalances, %d Assign calls, withheld %v, error %v; want %s after %d, with 1 call",
					brief(plan.Assignment), rounds, calls, plan.Withheld, err, test.target, test.rounds)
			}
			if !reflect.DeepEqual(before, test.group) {
				t.Errorf("Settle changed the group to %+v, want it unchanged", test.group)
			}
		})
	}
}

func TestSettleFails(t *testing.T) {
	g := group("t:2", "C0: t | t:0,1 @1", "C1: t")
	fixed := func(plan assign.Plan, err error) assign.Assignor {
		return assign.New("fixed", func(assign.Group) (assign.Plan, error) { return plan, err })
	}
	withholding := planOf("C0[t:0] C1[]")
	withholding.Withheld = []assign.Withheld{{Topic: "t", Partition: 1, Member: "C1", Reason: "for ever"}}
	down := errors.New("down")
	for _, test := range []struct {
		name   string
		a      assign.Assignor
		limit  int
		rounds int
		is     error
	}{
		{"limit too low", fixed(planOf("C0[t:0] C1[t:1]"), nil), 1, 1, assign.ErrUnsettled},
		{"a target that withholds", fixed(withholding, nil), 0, 10, assign.ErrUnsettled},
		{"assignor error", fixed(assign.Plan{}, down), 0, 0, down},
		{"invalid plan", fixed(planOf("C0[t:0] C1[]"), nil), 0, 0, assign.ErrInvalidPlan},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, rounds, err := assign.Settle(g, test.a, test.limit)
			if rounds != test.rounds || !errors.Is(err, test.is) {
				t.Errorf("got %d rebalances, %v; want %d, %v", rounds, err, test.rounds, test.is)
			}
		})
	}
}

func TestSettleReachesTheTarget(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 200) {
		g := randomGroup(r)
		for _, a := range everyAssignor() {
			target, err := a.Assign(g)
			if err != nil {
				t.Fatal(err)
			}
			plan, rounds, err := assign.Settle(g, a, 0)
			if err != nil {
				t.Fatalf("%s: %v\n%s", a.Name(), err, toJSON(g))
			}
			want := 1
			if len(assign.Withhold(g, target).Withheld) > 0 {
				want = 2
			}
			if rounds != want || toJSON(plan) != toJSON(target) {
				t.Fatalf("%s: got %d rebalances, want %d; got plan\n%s, want\n%s\n%s", a.Name(), rounds, want, toJSON(plan), toJSON(target), toJSON(g))
			}
		}
	}
}

// A member joins. The first rebalance revokes two partitions, and the second assigns them.
func ExampleSettle() {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"orders"}, Generation: 7, Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{0, 1, 2, 3}}}},
			{ID: "b", Topics: []string{"orders"}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 4}},
	}
	plan, rounds, err := assign.Settle(g, assign.CooperativeSticky(), 0)
	if err != nil {
		fmt.Println(err)
		return
	}
	printPlan(plan)
	fmt.Println("rebalances:", rounds)
	// Output:
	// a: orders[0 1]
	// b: orders[2 3]
	// rebalances: 2
}
