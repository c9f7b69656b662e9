package assign_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/assigntest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

var sampleRules = map[string]func(assign.Candidate) bool{
	"blue-green": func(c assign.Candidate) bool { return c.Member.Labels["color"] == "green" },
	"canary":     func(c assign.Candidate) bool { return (c.Member.Labels["track"] == "canary") == (c.Partition%32 == 0) },
	"buckets": func(c assign.Candidate) bool {
		return (c.Member.Labels["bucket"] == "high") == (c.Partition < c.Topic.Partitions/2)
	},
	"same-zone": func(c assign.Candidate) bool { return c.Member.Rack == c.Topic.Racks[c.Partition][0] },
}

func anyone(assign.Candidate) bool { return true }

// randomRule accepts a pseudorandom half of the candidates.
func randomRule(seed uint64) func(assign.Candidate) bool {
	return func(c assign.Candidate) bool {
		hash := uint64(c.Partition)
		for _, char := range c.Topic.Name + c.Member.ID {
			hash = hash*131 + uint64(char)
		}
		return rand.NewPCG(seed, hash).Uint64()%2 == 0
	}
}

func TestPreferIsOptimalForRandomRules(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 2000) {
		g := tinyGroup(r)
		constrain(r, g)
		rule := randomRule(r.Uint64())
		b := assign.Prefer("random", rule)
		b.IgnoreTopics = true
		b.RacksFirst = chance(r, 2)
		plan := mustAssign(t, b, g)
		twin := newExhaustive(g, b, rule)
		twin.wantOptimal(t, plan)
		unmet := slices.DeleteFunc(plan.Unmet, func(u assign.Unmet) bool { return u.Constraint != assign.ConstraintPrefer })
		if len(unmet) != twin.unmet {
			t.Fatalf("got the unmet rules %v, want %d", unmet, twin.unmet)
		}
	}
}

func TestPreferWithoutRestrictionIsBalanced(t *testing.T) {
	vandal := func(c assign.Candidate) bool {
		clear(c.Member.Owned)
		clear(c.Topic.Weights)
		clear(c.Topic.Racks[c.Partition])
		return true
	}
	for r := range randomtest.Cases(t, 200) {
		g := randomGroup(r)
		want := mustAssign(t, assign.Balanced{}, g)
		for _, rule := range []func(assign.Candidate) bool{nil, anyone, vandal} {
			if got := mustAssign(t, assign.Prefer("all", rule), g); !reflect.DeepEqual(got, want) {
				t.Fatalf("got %+v, want %+v", got, want)
			}
		}
	}
}

func TestPreferFollowsTheContractWithOtherOptions(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 6) {
		b := assign.Prefer("random", randomRule(r.Uint64()))
		b.RacksFirst = chance(r, 2)
		b.MaxMoves = r.IntN(3)
		b.CoPartition = [][]string{{"t00", "t02"}}
		assigntest.Check(t, b, assigntest.Seed(r.Uint64()), assigntest.Histories(30))
	}
}

func TestPreferYieldsToPinsAndCoPartitioning(t *testing.T) {
	g := twoMembers(assign.Topic{Name: "left", Partitions: 2}, assign.Topic{Name: "right", Partitions: 2})
	g.Members[1].Instance = "b"
	b := assign.Prefer("apart", func(c assign.Candidate) bool { return (c.Topic.Name == "left") == (c.Member.ID == "a") })
	b.CoPartition = [][]string{{"left", "right"}}
	b.Pins = []assign.Pin{{Topic: "left", Partitions: []int32{1}, Instance: "b"}}
	plan := mustAssign(t, b, g)
	if got, want := brief(plan.Assignment), "a[left:0 right:0] b[left:1 right:1]"; got != want || len(plan.Unmet) != 2 {
		t.Errorf("got %s with the unmet constraints %v, want %s with 2", got, plan.Unmet, want)
	}
}

func TestPreferMovesFewPartitionsInADeploy(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 3) {
		for _, g := range []assign.Group{fleet(12, 1, 120), fleet(12, 5, 64), fleet(12, 30, 4)} {
			usual, _ := deploy(t, r, assign.CooperativeSticky(), g)
			for _, name := range slices.Sorted(maps.Keys(sampleRules)) {
				moves, _ := deploy(t, r, assign.Prefer(name, sampleRules[name]), g)
				t.Logf("%s, %d topics: %d moves, and %d by default", name, len(g.Topics), moves, usual)
				if moves*10 > usual*11 {
					t.Errorf("%s: got %d moves, want at most 1.1 times %d", name, moves, usual)
				}
			}
		}
	}
}

func TestPreferWithLimitMovesMakesTheRequiredMovesFirst(t *testing.T) {
	topics := []string{"t"}
	g := assign.Group{
		Members: []assign.Member{
			{ID: "blue", Topics: topics, Owned: []assign.TopicPartitions{{Topic: "t", Partitions: []int32{0, 1, 2}}}},
			{ID: "green-1", Topics: topics, Owned: []assign.TopicPartitions{{Topic: "t", Partitions: []int32{3, 4, 5}}}},
			{ID: "green-2", Topics: topics},
		},
		Topics: []assign.Topic{{Name: "t", Partitions: 6, Weights: []float64{1, 3, 2, 9, 9, 9}}},
	}
	green := assign.Prefer("green", func(c assign.Candidate) bool { return c.Member.ID != "blue" })
	for _, want := range []string{"[{t [0 2]}]", "[{t [0]}]", "[]"} {
		plan := mustAssign(t, assign.LimitMoves(green, 1), g)
		if got := fmt.Sprint(plan.Assignment["blue"]); got != want {
			t.Fatalf("got %s for blue, want %s", got, want)
		}
		g = owning(g, plan)
	}
}

func TestRetryTopicsFollowTheirSource(t *testing.T) {
	g := twoMembers(assign.Topic{Name: "orders", Partitions: 2}, assign.Topic{Name: "retry", Partitions: 2, Source: "orders"})
	g.Members[0].Instance = "a"
	g.Members[1].Instance = "b"
	pinned := func(pins ...assign.Pin) assign.Assignor { return assign.Balanced{Pins: pins} }
	whole := assign.Pin{Topic: "orders", Instance: "a"}
	const follows, apart = "a[orders:0,1 retry:0,1] b[]", "a[orders:0,1] b[retry:0,1]"
	for name, c := range map[string]struct {
		assignor assign.Assignor
		want     string
	}{
		"pin of the topic":       {pinned(whole), follows},
		"pin of partitions":      {pinned(assign.Pin{Topic: "orders", Partitions: []int32{0, 1}, Instance: "a"}), apart},
		"pin of the retry topic": {pinned(whole, assign.Pin{Topic: "retry", Partitions: []int32{0}, Instance: "b"}), apart},
		"rule":                   {assign.Prefer("rule", func(c assign.Candidate) bool { return (c.Topic.Name == "orders") == (c.Member.ID == "a") }), follows},
		"rule for retries":       {assign.Prefer("rule", func(c assign.Candidate) bool { return (c.Topic.Source == "") == (c.Member.ID == "a") }), apart},
	} {
		if got := brief(mustAssign(t, c.assignor, g).Assignment); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// One member has left a settled group.
func BenchmarkPrefer(b *testing.B) {
	rules := maps.Clone(sampleRules)
	rules["none"] = nil
	rules["random"] = randomRule(1)
	run := func(name string, members, topics, partitions int) {
		b.Run(fmt.Sprintf("%dx%dx%d/%s", members, topics, partitions, name), func(b *testing.B) {
			a := assign.Prefer(name, rules[name])
			g := fleet(members+1, topics, partitions)
			g = owning(g, mustAssign(b, a, g))
			g.Members = g.Members[:members]
			for b.Loop() {
				mustAssign(b, a, g)
			}
		})
	}
	for _, name := range slices.Sorted(maps.Keys(rules)) {
		run(name, 100, 1, 10_000)
		run(name, 100, 100, 100)
	}
	run("canary", 1000, 100, 1000)
}
