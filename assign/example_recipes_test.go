package assign_test

import (
	"fmt"
	"log"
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

// Canaries get every 32nd partition, and the other members share the rest.
func ExamplePrefer() {
	canary := assign.Prefer("canary", func(c assign.Candidate) bool {
		return (c.Member.Labels["track"] == "canary") == (c.Partition%32 == 0)
	})

	g := twoMembers(assign.Topic{Name: "orders", Partitions: 100})
	g.Members[0].Labels = map[string]string{"track": "canary"}
	plan, err := canary.Assign(g)
	fmt.Println(plan.Assignment["a"], plan.Assignment.Count("b"), err)
	// Output: [{orders [0 32 64 96]}] 96 <nil>
}

// A batch job consumes only the partitions that have new data, as OLake does.
// This recipe is not sticky: a change of members can move every partition.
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
// even share of those. Inactive partitions may still have a backlog, so they are
// spread separately. Call Replan when the active set changes. Unlike Tempo's
// balancer, this recipe is not sticky: a change of members moves most partitions.
func ExampleNew_activePartitions() {
	active := func(partition int32) bool { return partition%5 == 0 }
	assignor := assign.New("active", func(g assign.Group) (assign.Plan, error) {
		plan := assign.NewPlan(g)
		for _, topic := range g.Topics {
			var owners, draining []string
			for _, m := range g.Members {
				if !slices.Contains(m.Topics, topic.Name) {
					continue
				}
				if m.Draining {
					draining = append(draining, m.ID)
				} else {
					owners = append(owners, m.ID)
				}
			}
			if len(owners) == 0 {
				owners = draining
			}
			slices.Sort(owners)
			next := map[bool]int{} // one round-robin for active partitions, and one for the others
			for p := range topic.Partitions {
				isActive := active(p)
				plan.Give(owners[next[isActive]%len(owners)], topic.Name, p)
				next[isActive]++
			}
		}
		return plan, nil
	})

	plan, _, err := assign.Settle(twoMembers(assign.Topic{Name: "traces", Partitions: 1000}), assignor, 0)
	if err != nil {
		log.Fatal(err)
	}
	for _, id := range plan.Assignment.Members() {
		all := plan.Assignment[id][0].Partitions
		inactive := slices.DeleteFunc(slices.Clone(all), active)
		fmt.Println(id, "has", len(all)-len(inactive), "active and", len(inactive), "inactive partitions")
	}
	// Output:
	// a has 100 active and 400 inactive partitions
	// b has 100 active and 400 inactive partitions
}

// Each tenant has several topics, as in the OpenTelemetry Collector, and every
// member should serve an even share of each tenant. Balanced keeps it sticky.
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
