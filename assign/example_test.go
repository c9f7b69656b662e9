package assign_test

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/groupkit/groupkit/assign"
)

// printPlan prints each member's partitions, and then the withheld partitions.
func printPlan(plan assign.Plan) {
	for _, id := range plan.Assignment.Members() {
		fmt.Print(id, ":")
		for _, tp := range plan.Assignment[id] {
			fmt.Print(" ", tp.Topic, tp.Partitions)
		}
		fmt.Println()
	}
	for _, w := range plan.Withheld {
		fmt.Printf("%s[%d] waits for %s: %s\n", w.Topic, w.Partition, w.Member, w.Reason)
	}
}

// Partition 0 of orders has as much load as the other three combined.
func ExampleBalanced() {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"orders"}},
			{ID: "b", Topics: []string{"orders"}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 4, Weights: []float64{900, 300, 310, 290}}},
	}
	plan, err := assign.Balanced{}.Assign(g)
	if err != nil {
		fmt.Println(err)
		return
	}
	printPlan(plan)
	stats := assign.Measure(g, plan)
	fmt.Println("highest load", stats.MaxLoad, "lower bound", stats.LowerBound)
	// Output:
	// a: orders[0]
	// b: orders[1 2 3]
	// highest load 900 lower bound 900
}

// A member with twice the capacity gets twice the load, and a draining member
// gets nothing.
func ExampleMember() {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "large", Topics: []string{"orders"}, Capacity: 2},
			{ID: "leaving", Topics: []string{"orders"}, Draining: true},
			{ID: "small", Topics: []string{"orders"}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 6}},
	}
	plan, err := assign.Balanced{}.Assign(g)
	if err != nil {
		fmt.Println(err)
		return
	}
	printPlan(plan)
	// Output:
	// large: orders[0 2 3 5]
	// leaving:
	// small: orders[1 4]
}

// Each topic goes to the subscriber with the lowest number in its "priority" label.
// It is not sticky: everything moves when a member with a lower number joins.
func ExampleNew() {
	priority := func(m assign.Member) int {
		if m.Draining {
			return math.MaxInt // last
		}
		n, err := strconv.Atoi(m.Labels["priority"])
		if err != nil {
			return math.MaxInt - 1 // after all labeled members
		}
		return n
	}
	byPriority := assign.New("by-priority", func(g assign.Group) (assign.Plan, error) {
		members := slices.SortedFunc(slices.Values(g.Members), func(a, b assign.Member) int {
			return cmp.Or(cmp.Compare(priority(a), priority(b)), cmp.Compare(a.ID, b.ID))
		})
		plan := assign.NewPlan(g)
		for _, topic := range g.Topics {
			first := slices.IndexFunc(members, func(m assign.Member) bool {
				return slices.Contains(m.Topics, topic.Name)
			})
			if first < 0 {
				continue
			}
			for p := range topic.Partitions {
				plan.Give(members[first].ID, topic.Name, p)
			}
		}
		return plan, nil
	})

	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"orders"}, Labels: map[string]string{"priority": "10"}},
			{ID: "b", Topics: []string{"orders"}, Labels: map[string]string{"priority": "2"}},
			{ID: "c", Topics: []string{"orders"}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 3}},
	}
	plan, err := byPriority.Assign(g)
	if err != nil {
		fmt.Println(err)
		return
	}
	printPlan(plan)
	fmt.Println("valid:", assign.Validate(g, plan) == nil)
	// Output:
	// a:
	// b: orders[0 1 2]
	// c:
	// valid: true
}

// A second member joins a cooperative group. Its partition is withheld until the
// first member has revoked it.
func ExampleWithhold() {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"orders"}, Generation: 7,
				Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{0, 1}}}},
			{ID: "b", Topics: []string{"orders"}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 2}},
	}
	target, err := assign.CooperativeSticky().Assign(g)
	if err != nil {
		fmt.Println(err)
		return
	}
	now := assign.Withhold(g, target)
	fmt.Println("first rebalance:", len(now.Assignment["a"][0].Partitions), "for a,", len(now.Assignment["b"]), "for b,", len(now.Withheld), "withheld")

	// a has revoked the partition and rejoined.
	g.Members[0].Owned, g.Members[0].Generation = now.Assignment["a"], 8
	now = assign.Withhold(g, target)
	fmt.Println("second rebalance:", len(now.Assignment["b"][0].Partitions), "for b,", len(now.Withheld), "withheld")
	// Output:
	// first rebalance: 1 for a, 0 for b, 1 withheld
	// second rebalance: 1 for b, 0 withheld
}

func ExampleValidate() {
	g := assign.Group{
		Members: []assign.Member{{ID: "a", Topics: []string{"orders"}}},
		Topics:  []assign.Topic{{Name: "orders", Partitions: 2}},
	}
	plan := assign.NewPlan(g)
	plan.Give("a", "orders", 0)
	err := assign.Validate(g, plan)
	if planError, ok := errors.AsType[*assign.PlanError](err); ok {
		for _, v := range planError.Violations {
			fmt.Println(v.Rule, v.Topic, v.Partition, "-", v.Detail)
		}
	}
	// Output:
	// complete orders 1 - orders[1] is unassigned
}

// The claim with the later generation wins, and a claim on a missing topic is dropped.
func ExampleGroup_Ownership() {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"orders"}, Generation: 4,
				Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{0, 1}}}},
			{ID: "b", Topics: []string{"orders"}, Generation: 5,
				Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{1}}, {Topic: "deleted", Partitions: []int32{0}}}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 2}},
	}
	printPlan(assign.Plan{Assignment: g.Ownership()})
	// Output:
	// a: orders[0]
	// b: orders[1]
}

func ExampleKeep() {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"orders"}, Generation: 4,
				Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{0, 1, 2}}}},
			{ID: "b", Topics: []string{"orders"}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 4}},
	}
	printPlan(assign.Keep(g))
	// Output:
	// a: orders[0 1 2]
	// b: orders[3]
}

func ExampleDiff() {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"orders"}, Generation: 4,
				Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{0, 1, 2}}}},
			{ID: "b", Topics: []string{"orders"}},
		},
		Topics: []assign.Topic{{Name: "orders", Partitions: 3}},
	}
	plan, err := assign.Range().Assign(g)
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, move := range assign.Diff(g.Ownership(), plan.Assignment) {
		fmt.Printf("%s[%d] from %s to %s\n", move.Topic, move.Partition, move.From, move.To)
	}
	// Output:
	// orders[2] from a to b
}

func ExamplePlan_Move() {
	g := assign.Group{
		Members: []assign.Member{{ID: "a", Topics: []string{"orders"}}, {ID: "b", Topics: []string{"orders"}}},
		Topics:  []assign.Topic{{Name: "orders", Partitions: 4}},
	}
	plan, err := assign.RoundRobin().Assign(g)
	if err != nil {
		fmt.Println(err)
		return
	}
	plan.Move("orders", 0, "b")
	printPlan(plan)
	// Output:
	// a: orders[2]
	// b: orders[0 1 3]
}
