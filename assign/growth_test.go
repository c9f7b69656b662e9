package assign_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

// BenchmarkGrowth assigns new and settled groups of two sizes. A settled group's weights have changed by up to 1%.
//
// Each member has 90 partitions, and a quarter of the members have a cap.
func BenchmarkGrowth(b *testing.B) {
	for _, c := range []struct {
		name    string
		prepare func(*assign.Group, *assign.Balanced)
	}{
		{"weights", func(g *assign.Group, _ *assign.Balanced) { addWeights(g) }},
		{"MaxPartitions", func(g *assign.Group, _ *assign.Balanced) {
			addWeights(g)
			for i := 0; i < len(g.Members); i += 4 {
				g.Members[i].MaxPartitions = int32(10 + i%30)
			}
		}},
		{"MaxWeight", func(g *assign.Group, _ *assign.Balanced) {
			addWeights(g)
			for i := 0; i < len(g.Members); i += 4 {
				g.Members[i].MaxWeight = float64(20 + i%60)
			}
		}},
		{"CoPartition", func(g *assign.Group, balanced *assign.Balanced) {
			random := rand.New(rand.NewPCG(5, 6))
			balanced.CoPartition = [][]string{{"t00", "t01"}, {"t02", "t03", "t04"}}
			for i := range g.Members {
				all := g.Members[i].Topics
				g.Members[i].Topics = all[:5:5]
				for _, topic := range all[5:] {
					if random.IntN(3) > 0 {
						g.Members[i].Topics = append(g.Members[i].Topics, topic)
					}
				}
			}
		}},
	} {
		for _, members := range []int{120, 1200} {
			for _, state := range []string{"new", "settled"} {
				b.Run(fmt.Sprintf("%s/%d/%s", c.name, members, state), func(b *testing.B) {
					g := growthGroup(members)
					var balanced assign.Balanced
					c.prepare(&g, &balanced)
					if state == "settled" {
						g = owning(g, mustAssign(b, balanced, g))
						addNoise(rand.New(rand.NewPCG(7, 8)), g)
					}
					var plan assign.Plan
					for b.Loop() {
						plan = mustAssign(b, balanced, g)
					}
					b.ReportMetric(float64(assign.Measure(g, plan).MovedPartitions), "moved")
				})
			}
		}
	}
}

// growthGroup has 15 topics, and 90 partitions for each member.
func growthGroup(members int) (g assign.Group) {
	var names []string
	for i := range 15 {
		names = append(names, fmt.Sprintf("t%02d", i))
		g.Topics = append(g.Topics, assign.Topic{Name: names[i], Partitions: int32(6 * members)})
	}
	for i := range members {
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprintf("m%04d", i), Topics: names})
	}
	return g
}

func addWeights(g *assign.Group) {
	random := rand.New(rand.NewPCG(1, 2))
	for i := range g.Topics {
		for range g.Topics[i].Partitions {
			g.Topics[i].Weights = append(g.Topics[i].Weights, math.Exp(0.8*random.NormFloat64()))
		}
	}
}

// addNoise changes each weight by up to 1%.
func addNoise(random *rand.Rand, g assign.Group) {
	for _, topic := range g.Topics {
		for i := range topic.Weights {
			topic.Weights[i] *= 0.99 + 0.02*random.Float64()
		}
	}
}
