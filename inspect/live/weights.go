package live

import (
	"slices"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect"
)

// knownWeights are weights by topic and partition.
type knownWeights map[string]map[int32]float64

// weigh returns the weights of the rows for which weightOf knows one.
func weigh(rows []inspect.PartitionLag, weightOf func(*inspect.PartitionLag) (float64, bool)) knownWeights {
	weights := make(knownWeights)
	for i := range rows {
		if weight, ok := weightOf(&rows[i]); ok {
			if weights[rows[i].Topic] == nil {
				weights[rows[i].Topic] = make(map[int32]float64)
			}
			weights[rows[i].Topic][rows[i].Partition] = weight
		}
	}
	return weights
}

// fill sets the weights of g's topics. It calls estimate once for each topic with unknown weights.
func fill(g assign.Group, weights knownWeights, estimate func(topic string, unknown []int32) float64) {
	for i := range g.Topics {
		t := &g.Topics[i]
		t.Weights = make([]float64, t.Partitions)
		var unknown []int32
		for p := range t.Partitions {
			weight, ok := weights[t.Name][p]
			t.Weights[p] = weight
			if !ok {
				unknown = append(unknown, p)
			}
		}
		if len(unknown) > 0 {
			weight := estimate(t.Name, unknown)
			for _, p := range unknown {
				t.Weights[p] = weight
			}
		}
	}
}

// dropIfZero removes the weights of g if all are zero, and reports whether it did.
func dropIfZero(g assign.Group) bool {
	for i := range g.Topics {
		if slices.ContainsFunc(g.Topics[i].Weights, func(w float64) bool { return w != 0 }) {
			return false
		}
	}
	for i := range g.Topics {
		g.Topics[i].Weights = nil
	}
	return true
}
