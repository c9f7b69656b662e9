package assigntest

import (
	"reflect"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// shrink simplifies the group of a failure until no single step keeps the same rule broken.
func shrink(rules contract, c *config, f *failure) *failure {
	// A failure can be in a later rebalance, whose group has more claims. Shrinking that could loop.
	input := f.group
	for shrunk := true; shrunk; {
		shrunk = false
		for _, simplify := range simplifications(c, input) {
			g := input.Clone()
			simplify(&g)
			g = withLeader(withSubscribedTopics(g))
			if reflect.DeepEqual(g, input) || !c.accepts(g) {
				continue
			}
			if smaller := reproduce(rules, g, f.rule); smaller != nil {
				input = g
				f = smaller
				shrunk = true
				break
			}
		}
	}
	return f
}

// reproduce returns a failure of the rule for g, or nil.
func reproduce(rules contract, g assign.Group, rule assign.Rule) *failure {
	tries := 1
	if rule == ruleOrder {
		tries = 20 // a small map is often iterated in the same order
	}
	for range tries {
		if _, f := rules.check(g); f != nil && f.rule == rule {
			return f
		}
	}
	return nil
}

// A simplification makes a group smaller in one respect, or leaves it unchanged.
type simplification func(*assign.Group)

// simplifications returns the steps that the options allow for a copy of g, the largest first.
func simplifications(c *config, g assign.Group) []simplification {
	var steps []simplification
	for i := range g.Members {
		steps = append(steps, func(g *assign.Group) { g.Members = without(g.Members, i) })
	}
	for i, t := range g.Topics {
		if at := slices.Index(names(c.topics), t.Name); at >= 0 {
			steps = append(steps, givenTopicSimplifications(i, c.topics[at])...)
		} else if c.topics == nil {
			steps = append(steps, topicSimplifications(i)...)
		}
	}
	for i, m := range g.Members {
		for _, simplify := range memberSimplifications(c, m) {
			steps = append(steps, func(g *assign.Group) { simplify(&g.Members[i]) })
		}
	}
	return steps
}

// givenTopicSimplifications remove the generated fields from one of the user's topics.
func givenTopicSimplifications(i int, given assign.Topic) (steps []simplification) {
	if given.Weights == nil {
		steps = append(steps, func(g *assign.Group) { g.Topics[i].Weights = nil })
	}
	if given.Racks == nil {
		steps = append(steps, func(g *assign.Group) { g.Topics[i].Racks = nil })
	}
	return steps
}

func topicSimplifications(i int) []simplification {
	return []simplification{
		func(g *assign.Group) {
			for j, m := range g.Members {
				g.Members[j].Topics = slices.DeleteFunc(m.Topics, func(name string) bool { return name == g.Topics[i].Name })
			}
		},
		func(g *assign.Group) { g.Topics[i].Partitions /= 2 },
		func(g *assign.Group) { g.Topics[i].Partitions = max(g.Topics[i].Partitions-1, 0) },
		func(g *assign.Group) { g.Topics[i].Weights = nil },
		func(g *assign.Group) { g.Topics[i].Racks = nil },
		func(g *assign.Group) { g.Topics[i].Class = "" },
	}
}

func memberSimplifications(c *config, m assign.Member) []func(*assign.Member) {
	steps := []func(*assign.Member){
		func(m *assign.Member) { m.Owned = nil },
		func(m *assign.Member) { m.Refused = nil },
		func(m *assign.Member) { m.Generation = 0 },
		func(m *assign.Member) { m.Draining = false },
	}
	if len(c.edits) == 0 {
		steps = append(steps,
			func(m *assign.Member) { m.Instance = "" },
			func(m *assign.Member) { m.Rack = "" },
			func(m *assign.Member) { m.Capacity = 0 },
			func(m *assign.Member) { m.MaxPartitions = 0 },
			func(m *assign.Member) { m.MaxWeight = 0 },
		)
	}
	if !c.equalSubscriptions {
		for i := range m.Topics {
			steps = append(steps, func(m *assign.Member) { m.Topics = without(m.Topics, i) })
		}
	}
	for i, claim := range m.Owned {
		steps = append(steps, func(m *assign.Member) { m.Owned = without(m.Owned, i) })
		for j := range claim.Partitions {
			steps = append(steps, func(m *assign.Member) { m.Owned[i].Partitions = without(m.Owned[i].Partitions, j) })
		}
	}
	return steps
}

func without[T any](list []T, i int) []T { return slices.Delete(list, i, i+1) }
