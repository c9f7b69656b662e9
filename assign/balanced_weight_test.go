package assign_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// Compares the moved weight with the minimum needed to get within the tolerance, and with an
// assignment from scratch.
func TestMovedWeightIsNearMinimum(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 3) {
		uniform := func() float64 { return 1 + 99*r.Float64() }
		lag := func() float64 { return math.Round(math.Exp(4 + r.NormFloat64())) }
		for i, weight := range []func() float64{uniform, lag} {
			for _, state := range []string{"random", "left", "joined"} {
				name := []string{"uniform", "lag"}[i]
				moved, least, scratch := weightMoved(t, r, state, weight)
				// The slack covers balancing on to half the tolerance.
				if moved > least*1.5+0.05*scratch {
					t.Errorf("%s, %s: moved weight %.0f, want close to the minimum %.0f", name, state, moved, least)
				}
				if moved > scratch/3 {
					t.Errorf("%s, %s: moved weight %.0f, want at most a third of the %.0f moved from scratch", name, state, moved, scratch)
				}
			}
		}
	}
}

// weightMoved returns the weight moved, the minimum, and the weight moved from scratch. It sums ten
// groups to reduce variance.
func weightMoved(t *testing.T, r *rand.Rand, state string, weight func() float64) (moved, least, scratch float64) {
	b := assign.Balanced{}
	for range 10 {
		g := weightedTopics(8, 100, 20, weight)
		switch state {
		case "random":
			for _, topic := range g.Topics {
				for p := range topic.Partitions {
					m := &g.Members[r.IntN(len(g.Members))]
					m.Owned = append(m.Owned, assign.TopicPartitions{Topic: topic.Name, Partitions: []int32{p}})
				}
			}
		case "left":
			g = owning(g, mustAssign(t, b, g))
			g.Members = g.Members[1:]
		default:
			g = owning(g, mustAssign(t, b, g))
			g.Members = append(g.Members, assign.Member{ID: "new", Topics: g.Members[0].Topics})
		}
		moved += assign.Measure(g, mustAssign(t, b, g)).MovedWeight
		least += leastMoved(g, assign.DefaultTolerance)
		bare := g.Clone()
		for i := range bare.Members {
			bare.Members[i].Owned = nil
		}
		scratch += assign.Measure(g, mustAssign(t, b, bare)).MovedWeight
	}
	return moved, least, scratch
}

// weightedTopics returns a group with equal subscriptions and no owners.
func weightedTopics(topics int, partitions int32, members int, weight func() float64) (g assign.Group) {
	var names []string
	for n := range topics {
		topic := assign.Topic{Name: topicName(n), Partitions: partitions}
		for range partitions {
			topic.Weights = append(topic.Weights, weight())
		}
		g.Topics = append(g.Topics, topic)
		names = append(names, topic.Name)
	}
	for m := range members {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprintf("m%02d", m), Topics: names})
	}
	return g
}

// While loads are within the tolerance, owned partitions must not move for topic balance, rack
// locality or a new partition.
func TestNothingMovesWithinTolerance(t *testing.T) {
	skewed, tried := 0, 0
	for r := range randomtest.Cases(t, 100) {
		tried++
		g := weightedTopics(2+r.IntN(6), int32(40+r.IntN(40)), 2+r.IntN(6), func() float64 { return 1 + r.Float64() })
		for i := range g.Topics {
			g.Topics[i].Class = []string{"", "x", "y"}[r.IntN(3)]
			for range g.Topics[i].Partitions {
				g.Topics[i].Racks = append(g.Topics[i].Racks, []string{string(rune('a' + r.IntN(3)))})
			}
		}
		for i := range g.Members {
			g.Members[i].Rack = string(rune('a' + i%3))
			if chance(r, 4) {
				g.Members[i].Capacity = 2
			}
		}
		// Start from an assignment that ignores topics and racks.
		g = owning(g, mustAssign(t, assign.Balanced{IgnoreTopics: true, IgnoreRacks: true}, g))
		before := assign.Measure(g, assign.Plan{Assignment: g.Ownership()})
		if before.TopicSpread > 2 {
			skewed++
		}
		for i := range g.Topics { // perturb the weights
			topic := &g.Topics[i]
			for p := range topic.Weights {
				topic.Weights[p] *= 1 + 0.02*r.Float64()
			}
		}
		g.Topics[0].Partitions++
		g.Topics[0].Weights = append(g.Topics[0].Weights, 0.1)
		if plan := mustAssign(t, assign.Balanced{}, g); assign.Measure(g, plan).MovedPartitions > 0 {
			t.Fatalf("got moves %+v, want none\n%s", assign.Diff(g.Ownership(), plan.Assignment), toJSON(g))
		}
	}
	randomtest.Showed(t, "uneven topics", skewed, tried/3)
}

// leastMoved returns the larger of the weight that overloaded members must release, and the weight
// that underloaded members need beyond the unowned partitions.
func leastMoved(g assign.Group, tolerance float64) float64 {
	weights := make(map[string][]float64)
	total, free := 0.0, 0.0
	for _, topic := range g.Topics {
		weights[topic.Name] = topic.EffectiveWeights()
		for _, w := range weights[topic.Name] {
			total += w
			free += w
		}
	}
	share := total / float64(len(g.Members))
	above, below := 0.0, 0.0
	owned := g.Ownership()
	for _, m := range g.Members {
		has := 0.0
		for _, tp := range owned[m.ID] {
			for _, p := range tp.Partitions {
				has += weights[tp.Topic][p]
			}
		}
		free -= has
		above += max(0, has-share*(1+tolerance))
		below += max(0, share*(1-tolerance)-has)
	}
	return max(above, below-free)
}
