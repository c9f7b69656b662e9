package assign_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/groupkit/groupkit/assign"
)

// twoMembers returns a group in which a and b subscribe to all topics.
func twoMembers(topics ...assign.Topic) assign.Group {
	var names []string
	for _, topic := range topics {
		names = append(names, topic.Name)
	}
	return assign.Group{Members: []assign.Member{{ID: "a", Topics: names}, {ID: "b", Topics: names}}, Topics: topics}
}

// A batch job consumes only the partitions that have new data, as OLake does.
func ExamplePartial() {
	chosen := map[string][]int32{"orders": {1, 4, 5}}
	assignor := assign.Partial(assign.New("chosen", func(g assign.Group) (assign.Plan, error) {
		plan := assign.NewPlan(g)
		members, next := plan.Assignment.Members(), 0 // all subscribe to the same topics
		for _, topic := range slices.Sorted(maps.Keys(chosen)) {
			for _, p := range chosen[topic] {
				plan.Give(members[next%len(members)], topic, p)
				next++
			}
		}
		return plan, nil
	}))

	plan, _, err := assign.Settle(twoMembers(assign.Topic{Name: "orders", Partitions: 6}), assignor, 0)
	fmt.Println(plan.Assignment, err)
	// Output: map[a:[{orders [1 5]}] b:[{orders [4]}]] <nil>
}

// Only some partitions receive writes, as in Grafana Tempo. Each member gets an
// even share of those, and the idle ones still have an owner. Call Replan when
// the active set changes.
func ExampleBalanced_activePartitions() {
	active := []int32{0, 1}
	assignor := assign.New("active", func(g assign.Group) (assign.Plan, error) {
		g = g.Clone()
		for i := range g.Topics {
			g.Topics[i].Weights = make([]float64, g.Topics[i].Partitions)
			for p := range g.Topics[i].Partitions {
				if slices.Contains(active, p) {
					g.Topics[i].Weights[p] = 1
				}
			}
		}
		return assign.Balanced{}.Assign(g)
	})

	plan, _, err := assign.Settle(twoMembers(assign.Topic{Name: "traces", Partitions: 8}), assignor, 0)
	owners := plan.Assignment.Owners()["traces"]
	fmt.Println(owners[0] != owners[1], len(owners), err)
	// Output: true 8 <nil>
}

// Each tenant has several topics, as in the OpenTelemetry Collector, and every
// member should serve an even share of each tenant.
func ExampleBalanced_tenants() {
	assignor := assign.New("tenants", func(g assign.Group) (assign.Plan, error) {
		g = g.Clone()
		for i := range g.Topics {
			g.Topics[i].Class, _, _ = strings.Cut(g.Topics[i].Name, ".")
		}
		return assign.Balanced{}.Assign(g)
	})

	plan, _, err := assign.Settle(twoMembers(
		assign.Topic{Name: "acme.logs", Partitions: 1}, assign.Topic{Name: "acme.spans", Partitions: 1},
		assign.Topic{Name: "zeta.logs", Partitions: 1}, assign.Topic{Name: "zeta.spans", Partitions: 1},
	), assignor, 0)
	owners := plan.Assignment.Owners()
	fmt.Println(owners["acme.logs"][0] != owners["acme.spans"][0], owners["zeta.logs"][0] != owners["zeta.spans"][0], err)
	// Output: true true <nil>
}
