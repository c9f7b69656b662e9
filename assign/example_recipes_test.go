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

// Partitions 0 and 1 hold large tenants. Without a labeled member, they stay unassigned.
func ExampleRequire() {
	tenants := assign.Require("tenants", func(c assign.Candidate) bool {
		return c.Partition >= 2 || c.Member.Labels["size"] == "large"
	})

	plan, err := tenants.Assign(twoMembers(assign.Topic{Name: "jobs", Partitions: 4}))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(plan.Assignment)
	for _, unmet := range plan.Unmet {
		fmt.Printf("%s[%d]: %s\n", unmet.Topic, unmet.Partition, unmet.Reason)
	}
	// Output:
	// map[a:[{jobs [2]}] b:[{jobs [3]}]]
	// jobs[0]: the rule "tenants" accepts no subscriber
	// jobs[1]: the rule "tenants" accepts no subscriber
}

// While a stable member runs, a canary gets at most partition 0.
func ExamplePrefer() {
	canary := assign.Prefer("canary", func(c assign.Candidate) bool {
		return c.Member.Labels["track"] != "canary" || c.Partition == 0
	})

	g := twoMembers(assign.Topic{Name: "orders", Partitions: 100})
	g.Members[0].Labels = map[string]string{"track": "canary"}
	plan, err := canary.Assign(g)
	fmt.Println(plan.Assignment["a"], plan.Assignment.Count("b"), err)
	// Output: [{orders [0]}] 99 <nil>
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
// spread separately. Balanced assigns each set as if the topics had no other
// partitions, which keeps both sticky. Call Replan when the active set changes.
func ExampleNew_activePartitions() {
	active := func(partition int32) bool { return partition%5 == 0 }

	// subset returns g with only the active or inactive partitions, numbered from 0, and their real numbers.
	subset := func(g assign.Group, isActive bool) (assign.Group, map[string][]int32) {
		g = g.Clone()
		numbers := make(map[string][]int32)
		for i, topic := range g.Topics {
			for p := range topic.Partitions {
				if active(p) == isActive {
					numbers[topic.Name] = append(numbers[topic.Name], p)
				}
			}
			g.Topics[i] = assign.Topic{Name: topic.Name, Partitions: int32(len(numbers[topic.Name]))}
		}
		renumber := func(list []assign.TopicPartitions) {
			for i, tp := range list {
				list[i].Partitions = nil
				for _, p := range tp.Partitions {
					if n, found := slices.BinarySearch(numbers[tp.Topic], p); found {
						list[i].Partitions = append(list[i].Partitions, int32(n))
					}
				}
			}
		}
		for _, m := range g.Members {
			renumber(m.Owned)
			renumber(m.Refused)
		}
		return g, numbers
	}
	assignor := assign.New("active", func(g assign.Group) (assign.Plan, error) {
		plan := assign.NewPlan(g)
		for _, isActive := range []bool{true, false} {
			part, numbers := subset(g, isActive)
			balanced, err := assign.Balanced{}.Assign(part)
			if err != nil {
				return assign.Plan{}, err
			}
			for id, list := range balanced.Assignment {
				for _, tp := range list {
					for _, n := range tp.Partitions {
						plan.Give(id, tp.Topic, numbers[tp.Topic][n])
					}
				}
			}
		}
		return plan, nil
	})

	g := twoMembers(assign.Topic{Name: "traces", Partitions: 900})
	before, err := assignor.Assign(g)
	if err != nil {
		log.Fatal(err)
	}
	for i, m := range g.Members {
		g.Members[i].Owned = before.Assignment[m.ID]
	}
	g.Members = append(g.Members, assign.Member{ID: "c", Topics: []string{"traces"}})
	plan, err := assignor.Assign(g)
	if err != nil {
		log.Fatal(err)
	}
	for _, id := range plan.Assignment.Members() {
		all := plan.Assignment[id][0].Partitions
		inactive := slices.DeleteFunc(slices.Clone(all), active)
		fmt.Println(id, "has", len(all)-len(inactive), "active and", len(inactive), "inactive partitions")
	}
	fmt.Println(len(assign.Diff(before.Assignment, plan.Assignment)), "partitions moved when c joined")
	// Output:
	// a has 60 active and 240 inactive partitions
	// b has 60 active and 240 inactive partitions
	// c has 60 active and 240 inactive partitions
	// 300 partitions moved when c joined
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
