package assign_test

import (
	"math/rand/v2"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

// capKinds limit a member of growthGroup with weights to about a fraction of an even share.
var capKinds = map[string]func(m *assign.Member, fraction float64){
	"MaxPartitions": func(m *assign.Member, fraction float64) { m.MaxPartitions = int32(1 + 30*fraction) },
	"MaxWeight":     func(m *assign.Member, fraction float64) { m.MaxWeight = 120 * fraction },
}

func TestCapsKeepTolerance(t *testing.T) {
	for name, limit := range capKinds {
		t.Run(name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(3, 4))
			for range 20 {
				g := growthGroup(4 + random.IntN(20))
				addWeights(&g)
				capped := 1 + random.IntN(len(g.Members)/2)
				for i := range capped {
					limit(&g.Members[i], 0.1+0.6*random.Float64())
				}
				g = owning(g, mustAssign(t, assign.Balanced{}, g))
				addNoise(random, g)
				if moved := assign.Measure(g, mustAssign(t, assign.Balanced{}, g)).MovedPartitions; moved > 0 {
					t.Errorf("%d of %d members capped: got %d moves after 1%% of noise, want none", capped, len(g.Members), moved)
				}
			}
		})
	}
}

func TestCappedMemberIsFilledWhenItJoins(t *testing.T) {
	g := growthGroup(60) // so that the others stay within the tolerance
	addWeights(&g)
	g = owning(g, mustAssign(t, assign.Balanced{}, g))
	topics := g.Members[0].Topics
	g.Members = append(g.Members, assign.Member{ID: "count", Topics: topics, MaxPartitions: 7}, assign.Member{ID: "weight", Topics: topics, MaxWeight: 30})
	plan := mustAssign(t, assign.Balanced{}, g)

	weights := make(map[string][]float64)
	for _, topic := range g.Topics {
		weights[topic.Name] = topic.Weights
	}
	held := func(id string) (partitions int, weight float64) {
		for _, tp := range plan.Assignment[id] {
			for _, p := range tp.Partitions {
				partitions++
				weight += weights[tp.Topic][p]
			}
		}
		return partitions, weight
	}
	if partitions, _ := held("count"); partitions != 7 {
		t.Errorf("got %d partitions with MaxPartitions 7, want 7", partitions)
	}
	if _, weight := held("weight"); weight < 28 || weight > 29.5 {
		t.Errorf("got a weight of %.2f with MaxWeight 30, want a little headroom: 28 to 29.5", weight)
	}
}
