package assign_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// withWeights returns a copy of g in which each weight is multiplied by a random factor from low to high.
func withWeights(r *rand.Rand, g assign.Group, low, high float64) assign.Group {
	g = g.Clone()
	for i, t := range g.Topics {
		weights := t.EffectiveWeights()
		for p := range weights {
			weights[p] *= low + (high-low)*r.Float64()
		}
		g.Topics[i].Weights = weights
	}
	return g
}

// randomPlacement returns a rule for a fleet, of a random shape.
func randomPlacement(r *rand.Rand, g assign.Group) func(assign.Candidate) bool {
	boundary := g.Members[1+r.IntN(len(g.Members)-1)].ID
	partitions := 1 + r.Int32N(g.Topics[0].Partitions)
	half := randomRule(r.Uint64())
	rules := []func(assign.Candidate) bool{
		func(c assign.Candidate) bool { return c.Member.ID >= boundary || c.Partition == 0 },
		func(c assign.Candidate) bool { return c.Member.ID >= boundary || c.Partition < partitions },
		func(c assign.Candidate) bool { return (c.Member.ID < boundary) == (c.Partition < partitions) },
		func(c assign.Candidate) bool { c.Partition %= 4; return half(c) },
		half,
		sampleRules["same-zone"],
	}
	return rules[r.IntN(len(rules))]
}

// movesUnderNoise counts the moves in 20 plans for a settled group, whose weights vary by 3%.
func movesUnderNoise(t *testing.T, seed uint64, a assign.Assignor, g assign.Group) (moves int) {
	r := rand.New(rand.NewPCG(seed, 0))
	last := mustAssign(t, a, g)
	for range 20 {
		plan := mustAssign(t, a, withWeights(r, owning(g, last), 0.97, 1.03))
		moves += len(assign.Diff(last.Assignment, plan.Assignment))
		last = plan
	}
	return moves
}

func TestPreferMovesNoMoreUnderNoiseThanBalanced(t *testing.T) {
	slowtest.SkipIfShort(t)
	var ruled, usual int
	for r := range randomtest.Cases(t, 60) {
		members := 3 + r.IntN(10)
		g := withWeights(r, fleet(members, 1+r.IntN(2), 2*members+r.IntN(8*members)), 1, 2)
		seed := r.Uint64()
		ruled += movesUnderNoise(t, seed, assign.Prefer("random", randomPlacement(r, g)), g)
		usual += movesUnderNoise(t, seed, assign.Balanced{}, g)
	}
	t.Logf("%d moves under a rule, and %d without", ruled, usual)
	if ruled > usual {
		t.Errorf("got %d moves, want at most the %d without a rule", ruled, usual)
	}
}

// Two members share three heavy partitions, so no member can get near its fair share.
func TestPreferIgnoresNoiseIfTheShareIsOutOfReach(t *testing.T) {
	g := fleet(4, 1, 303)
	g.Topics[0].Weights = append([]float64{100, 100, 100}, slices.Repeat([]float64{1}, 300)...)
	a := assign.Prefer("heavy", func(c assign.Candidate) bool { return c.Partition >= 3 || c.Member.ID < g.Members[2].ID })
	if moves := movesUnderNoise(t, 1, a, g); moves > 0 {
		t.Errorf("got %d moves, want none", moves)
	}
}

// idealLoads returns the most even loads that a rule allows for divisible partitions of one topic. It tries every
// set of members, and repeatedly removes the set that must carry the highest load.
func idealLoads(g assign.Group, rule func(assign.Candidate) bool) []float64 {
	topic := g.Topics[0]
	left := 1<<len(g.Members) - 1
	weights := make([]float64, left+1) // by the set of accepted members
	for p, weight := range topic.Weights {
		accepted := 0
		for i, m := range g.Members {
			if rule(assign.Candidate{Topic: topic, Partition: int32(p), Member: m}) {
				accepted |= 1 << i
			}
		}
		if accepted == 0 {
			accepted = left
		}
		weights[accepted] += weight
	}
	loadOf := func(set int) float64 {
		var weight, capacity float64
		for accepted, w := range weights {
			if accepted&left != 0 && accepted&left&^set == 0 {
				weight += w
			}
		}
		for i, m := range g.Members {
			capacity += float64(set>>i&1) * m.EffectiveCapacity()
		}
		return weight / capacity
	}
	loads := make([]float64, len(g.Members))
	for left != 0 {
		busiest := left
		for set := left; set != 0; set = (set - 1) & left {
			if loadOf(set) > loadOf(busiest) {
				busiest = set
			}
		}
		for i := range loads {
			if busiest>>i&1 == 1 {
				loads[i] = loadOf(busiest)
			}
		}
		left &^= busiest
	}
	return loads
}

func TestPreferKeepsLoadsNearTheIdeal(t *testing.T) {
	const heaviest = 2
	for r := range randomtest.Cases(t, randomtest.Size(50, 500)) {
		g := fleet(3+r.IntN(4), 1, 600)
		rule := randomPlacement(r, g)
		a := assign.Prefer("random", rule)
		g = withWeights(r, owning(g, mustAssign(t, a, g)), 1, heaviest)
		for i := range g.Members {
			g.Members[i].Capacity = 1 + r.Float64()
		}
		plan := mustAssign(t, a, g)
		for i, ideal := range idealLoads(g, rule) {
			m := g.Members[i]
			load := assign.Measure(g, assign.Plan{Assignment: assign.Assignment{m.ID: plan.Assignment[m.ID]}}).MaxLoad
			margin := max(ideal*assign.DefaultTolerance, heaviest)
			if load < ideal-margin || load > ideal+margin {
				t.Fatalf("got a load of %.1f for %s, want %.1f ± %.1f", load, m.ID, ideal, margin)
			}
		}
	}
}

func TestPreferMovesOnlyPartitionZeroToNewCanaries(t *testing.T) {
	for r := range randomtest.Cases(t, 10) {
		all := withWeights(r, fleet(6, 1, 400), 1, 2)
		stable := assign.Group{Members: all.Members[1+r.IntN(3):], Topics: all.Topics}
		a := assign.Prefer("canary", func(c assign.Candidate) bool { return c.Member.ID >= stable.Members[0].ID || c.Partition == 0 })
		before := mustAssign(t, assign.Balanced{Tolerance: assign.Exact}, stable)
		after := mustAssign(t, a, owning(all, before))
		if moves := assign.Diff(before.Assignment, after.Assignment); len(moves) != 1 || moves[0].Partition != 0 {
			t.Fatalf("got the moves %v, want only that of partition 0", moves)
		}
	}
}

func TestPreferKeepsTheGuaranteesForRandomRules(t *testing.T) {
	for r := range randomtest.Cases(t, randomtest.Size(500, 5000)) {
		g := withWeights(r, fleet(3+r.IntN(8), 1+r.IntN(3), 1+r.IntN(30)), 0, 9)
		rule := randomPlacement(r, g)
		if chance(r, 2) {
			g = randomGroup(r)
		}
		want := guarantees{Assignor: assign.Prefer("random", rule), deterministic: true, idempotent: true}
		if err := checkGuarantees(r, want, g); err != nil {
			t.Fatalf("%v\n%s", err, toJSON(g))
		}
	}
}

// The group is new, or one member has left it.
func BenchmarkPreferWeighted(b *testing.B) {
	rules := maps.Clone(sampleRules)
	rules["random"] = randomRule(1)
	rules["small-bucket"] = func(c assign.Candidate) bool { return (c.Member.Labels["bucket"] == "low") == (c.Partition < 8) }
	for _, name := range slices.Sorted(maps.Keys(rules)) {
		for _, topics := range []int{1, 100} {
			for _, state := range []string{"new", "left"} {
				b.Run(fmt.Sprintf("%s/100x%dx%d/%s", name, topics, 10_000/topics, state), func(b *testing.B) {
					a := assign.Prefer(name, rules[name])
					g := withWeights(rand.New(rand.NewPCG(1, 1)), fleet(101, topics, 10_000/topics), 1, 10)
					if state == "left" {
						g = owning(g, mustAssign(b, a, g))
					}
					g.Members = g.Members[:100]
					for b.Loop() {
						mustAssign(b, a, g)
					}
				})
			}
		}
	}
}

// Moving one heavy partition gains little by itself. The gain comes when its receiver passes light ones on.
func TestPreferSeparatesTwoHeavyPartitions(t *testing.T) {
	var g assign.Group
	var weights []float64
	add := func(id string, count int, weight float64) {
		owned := assign.TopicPartitions{Topic: "t"}
		for range count {
			owned.Partitions = append(owned.Partitions, int32(len(weights)))
			weights = append(weights, weight)
		}
		g.Members = append(g.Members, assign.Member{ID: id, Topics: []string{"t"}, Owned: []assign.TopicPartitions{owned}})
	}
	add("canary", 1, 1)
	add("hot", 2, 100)
	for i := range 6 {
		add(fmt.Sprint("stable-", i), 96, 1)
	}
	g.Topics = []assign.Topic{{Name: "t", Partitions: int32(len(weights)), Weights: weights}}

	canary := assign.Prefer("canary", func(c assign.Candidate) bool { return (c.Member.ID == "canary") == (c.Partition == 0) })
	plan, err := canary.Assign(g)
	if err != nil {
		t.Fatal(err)
	}
	if owners := plan.Assignment.Owners()["t"]; owners[1] == owners[2] {
		t.Errorf("%s has both heavy partitions, want them apart", owners[1])
	}
}
