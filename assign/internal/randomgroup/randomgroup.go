// Package randomgroup generates random groups for tests of assignors.
package randomgroup

import (
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/groupkit/groupkit/assign"
)

// Chance is true once in n times.
func Chance(r *rand.Rand, n int) bool { return r.IntN(n) == 0 }

func TopicName(n int) string { return fmt.Sprintf("t%02d", n) }

// New returns a small group that passes Check. It covers the edge cases that a leader can
// see: empty subscriptions, missing topics, invalid and conflicting claims, and extreme weights and
// capacities.
func New(r *rand.Rand) assign.Group {
	var g assign.Group
	topics := r.IntN(6)
	for n := range topics {
		g.Topics = append(g.Topics, assign.Topic{Name: TopicName(n), Partitions: int32(r.IntN(9)), Class: []string{"", "", "red", "blue"}[r.IntN(4)]})
	}
	members := r.IntN(8)
	if Chance(r, 10) {
		members = r.IntN(30)
	}
	equal := Chance(r, 2)
	everything := make([]string, topics)
	for n := range everything {
		everything[n] = TopicName(n)
	}
	for n := range members {
		m := assign.Member{ID: fmt.Sprintf("m%02d", n), Topics: everything}
		if !equal {
			m.Topics = nil
			for range r.IntN(topics + 3) {
				m.Topics = append(m.Topics, TopicName(r.IntN(topics+2))) // includes duplicates and missing topics
			}
		}
		if Chance(r, 4) {
			m.Instance = fmt.Sprintf("i%02d", (n*7)%31)
		}
		if Chance(r, 5) {
			m.Labels = map[string]string{"tier": []string{"gold", "silver"}[r.IntN(2)], "priority": fmt.Sprint(r.IntN(4) - 1)}
		}
		if Chance(r, 8) {
			m.Rack = fmt.Sprintf("r%d", r.IntN(3))
		}
		g.Members = append(g.Members, m)
	}
	weigh(r, &g)
	claim(r, &g)
	return g
}

// Distribution returns a generator of weights or capacities, which may be extreme.
func Distribution(r *rand.Rand) func() float64 {
	all := []func() float64{
		func() float64 { return 0 },
		func() float64 { return float64(r.IntN(10)) },
		func() float64 { return float64(r.IntN(2)) },
		func() float64 { return math.Exp(r.NormFloat64() * 3) },
		func() float64 { return 1e16*float64(r.IntN(2)) + r.Float64() },
		func() float64 { return math.MaxFloat64 * r.Float64() },
		func() float64 { return math.SmallestNonzeroFloat64 * float64(r.IntN(5)) },
		func() float64 { return math.Ldexp(r.Float64(), r.IntN(2000)-1000) },
	}
	return all[r.IntN(len(all))]
}

// ReplicaRacks returns the racks of one partition.
func ReplicaRacks(r *rand.Rand) []string { return []string{"r0", fmt.Sprintf("r%d", r.IntN(3))} }

// weigh randomly adds weights, racks, capacities, caps and draining members to g.
func weigh(r *rand.Rand, g *assign.Group) {
	if Chance(r, 2) {
		weight := Distribution(r)
		for i := range g.Topics {
			t := &g.Topics[i]
			for range r.IntN(int(t.Partitions) + 2) {
				t.Weights = append(t.Weights, weight())
			}
			for range r.IntN(int(t.Partitions) + 2) {
				t.Racks = append(t.Racks, ReplicaRacks(r))
			}
		}
	}
	if Chance(r, 3) {
		capacity := Distribution(r)
		for i := range g.Members {
			g.Members[i].Capacity = capacity()
		}
	}
	if Chance(r, 4) {
		most := Distribution(r)
		kind := r.IntN(3)
		for i := range g.Members {
			if m := &g.Members[i]; Chance(r, 2) {
				if kind != 0 {
					m.MaxPartitions = int32(r.IntN(9))
				}
				if kind != 1 {
					m.MaxWeight = most() * float64(1+r.IntN(3))
					if math.IsInf(m.MaxWeight, 0) {
						m.MaxWeight = 0
					}
				}
			}
		}
	}
	if Chance(r, 3) {
		for i := range g.Members {
			g.Members[i].Draining = Chance(r, 3)
		}
	}
}

// claim adds no claims, conflict-free claims, arbitrary claims, or both.
func claim(r *rand.Rand, g *assign.Group) {
	kind := r.IntN(4)
	if kind == 0 {
		return
	}
	sameGeneration := Chance(r, 2)
	for i := range g.Members {
		g.Members[i].Generation = 5
		if !sameGeneration {
			g.Members[i].Generation = int32(r.IntN(6)) - 1
		}
	}
	if kind < 3 && len(g.Members) > 0 {
		// At most one owner per partition.
		for _, t := range g.Topics {
			for p := range t.Partitions {
				if Chance(r, 6) {
					continue
				}
				m := &g.Members[r.IntN(len(g.Members))]
				m.Owned = append(m.Owned, assign.TopicPartitions{Topic: t.Name, Partitions: []int32{p}})
			}
		}
	}
	if kind > 1 {
		for i := range g.Members {
			for range r.IntN(4) {
				tp := assign.TopicPartitions{Topic: TopicName(r.IntN(len(g.Topics) + 1))}
				for range r.IntN(5) {
					tp.Partitions = append(tp.Partitions, int32(r.IntN(13))-2)
				}
				g.Members[i].Owned = append(g.Members[i].Owned, tp)
			}
		}
	}
}

// Shuffled returns g with members, topics, subscriptions and claims in another order.
func Shuffled(r *rand.Rand, g assign.Group) assign.Group {
	g = g.Clone()
	shuffle(r, g.Members)
	shuffle(r, g.Topics)
	for i := range g.Members {
		shuffle(r, g.Members[i].Topics)
		shuffle(r, g.Members[i].Owned)
	}
	return g
}

func shuffle[T any](r *rand.Rand, list []T) {
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}

// Owning returns a copy of g in which members own their partitions from plan, in a new generation.
func Owning(g assign.Group, plan assign.Plan) assign.Group {
	g = g.Clone()
	generation := int32(0)
	owned := plan.Assignment.Clone()
	for _, m := range g.Members {
		generation = max(generation, m.Generation)
	}
	for i := range g.Members {
		m := &g.Members[i]
		m.Generation = generation + 1
		m.Owned = owned[m.ID]
	}
	return g
}
