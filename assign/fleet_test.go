package assign_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
)

func zone(n int) string { return fmt.Sprint("zone-", n%3) }

// fleet returns a group whose members and partition leaders are spread evenly over three racks. The members
// have labels for the sampleRules.
func fleet(members, topics, partitions int) (g assign.Group) {
	var names []string
	for n := range topics {
		topic := assign.Topic{Name: fmt.Sprintf("t%04d", n), Partitions: int32(partitions)}
		for p := range partitions {
			topic.Racks = append(topic.Racks, []string{zone(n + p)})
		}
		g.Topics = append(g.Topics, topic)
		names = append(names, topic.Name)
	}
	for n := range members {
		labels := map[string]string{"color": []string{"blue", "green"}[n%2], "bucket": []string{"high", "high", "high", "low"}[n%4]}
		g.Members = append(g.Members, assign.Member{ID: fmt.Sprintf("m%04d", n), Rack: zone(n), Topics: names, Labels: labels})
	}
	g.Members[0].Labels["track"] = "canary"
	return g
}

// deploy replaces each member in turn, starting the new one first. It returns the moves and the final stats.
func deploy(t *testing.T, r *rand.Rand, a assign.Assignor, g assign.Group) (moves int, final assign.Stats) {
	last := mustAssign(t, a, g)
	rebalance := func() {
		g = owning(g, last)
		plan := mustAssign(t, a, g)
		moves += len(assign.Diff(last.Assignment, plan.Assignment))
		last = plan
	}
	for range len(g.Members) {
		next := g.Members[0]
		next.ID = fmt.Sprintf("%016x", r.Uint64())
		g.Members = append(slices.Clip(g.Members), next)
		rebalance()
		g.Members = g.Members[1:]
		rebalance()
	}
	return moves, assign.Measure(g, last)
}
