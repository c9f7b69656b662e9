package assign_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func TestRacksFirstIsOptimal(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 1000) {
		g := tinyGroup(r)
		b := assign.Balanced{RacksFirst: true, IgnoreTopics: chance(r, 2), FollowerFetching: chance(r, 2)}
		if b.IgnoreTopics {
			constrain(r, g)
		}
		newExhaustive(g, b, anyone).wantOptimal(t, mustAssign(t, b, g))
	}
}

// randomFleet returns a fleet with random racks and owners, and sometimes unequal subscriptions.
func randomFleet(r *rand.Rand) assign.Group {
	g := fleet(2+r.IntN(12), 1+r.IntN(4), 1+r.IntN(30)).Clone()
	unequal := chance(r, 2)
	for i := range g.Members {
		m := &g.Members[i]
		m.Rack = zone(r.Int())
		m.Topics = slices.DeleteFunc(m.Topics, func(string) bool { return unequal && chance(r, 3) })
	}
	owned := assign.NewPlan(g)
	for _, topic := range g.Topics {
		for p := range topic.Partitions {
			topic.Racks[p][0] = zone(r.Int())
			if m := g.Members[r.IntN(len(g.Members))]; slices.Contains(m.Topics, topic.Name) {
				owned.Give(m.ID, topic.Name, p)
			}
		}
	}
	return owning(g, owned)
}

func sortedCounts(plan assign.Plan) (counts []int) {
	for id := range plan.Assignment {
		counts = append(counts, plan.Assignment.Count(id))
	}
	slices.Sort(counts)
	return counts
}

// wantAsLocal checks that plan is as balanced as other, and at least as local.
func wantAsLocal(t *testing.T, g assign.Group, plan, other assign.Plan) {
	t.Helper()
	if got, want := sortedCounts(plan), sortedCounts(other); !slices.Equal(got, want) {
		t.Fatalf("got the counts %v, want %v: %s", got, want, toJSON(g))
	}
	if got, want := assign.Measure(g, plan).RackLocal, assign.Measure(g, other).RackLocal; got < want {
		t.Fatalf("got %d local partitions, want at least %d: %s", got, want, toJSON(g))
	}
}

func TestRacksFirstIsAsLocalAsFranzGo(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 1000) {
		g := randomFleet(r)
		ours := mustAssign(t, assign.Balanced{RacksFirst: true, IgnoreTopics: true}, g)
		wantAsLocal(t, g, ours, kgoPlan(t, g, kgoRackBalancer(t, g)))
	}
}

func TestRacksFirstIsNoWorseThanBalanced(t *testing.T) {
	slowtest.SkipIfShort(t)
	for r := range randomtest.Cases(t, 500) {
		g := randomFleet(r)
		constrain(r, g)
		wantAsLocal(t, g, mustAssign(t, assign.Balanced{RacksFirst: true}, g), mustAssign(t, assign.Balanced{}, g))
	}
}

func TestRacksFirstConvergesWithinMaxMoves(t *testing.T) {
	for r := range randomtest.Cases(t, randomtest.Size(50, 200)) {
		g := randomFleet(r)
		b := assign.Balanced{RacksFirst: true, IgnoreTopics: chance(r, 2)}
		unlimited := mustAssign(t, b, g)
		left := assign.Measure(g, unlimited).MovedPartitions
		b.MaxMoves = 1 + r.IntN(3)
		for left > 0 {
			plan := mustAssign(t, b, g)
			if moved := assign.Measure(g, plan).MovedPartitions; moved > b.MaxMoves || plan.Postponed >= left {
				t.Fatalf("got %d moves and %d postponed, want at most %d and fewer than %d", moved, plan.Postponed, b.MaxMoves, left)
			}
			left = plan.Postponed
			g = owning(g, plan)
		}
		wantAsLocal(t, g, mustAssign(t, b, g), unlimited)
	}
}

func TestRacksFirstExceedsNoCapForHalfASwap(t *testing.T) {
	g := fleet(2, 1, 2)
	for i := range g.Members {
		g.Members[i].MaxPartitions = 1
		g.Members[i].Owned = []assign.TopicPartitions{{Topic: g.Topics[0].Name, Partitions: []int32{int32(1 - i)}}}
	}
	if plan := mustAssign(t, assign.Balanced{RacksFirst: true, MaxMoves: 1}, g); plan.Postponed != 2 {
		t.Errorf("got %+v, want both moves postponed", plan)
	}
}

func TestRacksFirstSurvivesADeploy(t *testing.T) {
	for r := range randomtest.Cases(t, 4) {
		g := fleet(12, 5, 24)
		for _, ignoreTopics := range []bool{false, true} {
			usualMoves, usual := deploy(t, r, assign.Balanced{IgnoreTopics: ignoreTopics, IgnoreRacks: true}, g)
			moves, got := deploy(t, r, assign.Balanced{IgnoreTopics: ignoreTopics, RacksFirst: true}, g)
			t.Logf("IgnoreTopics %t: %d moves, and %d without racks", ignoreTopics, moves, usualMoves)
			if got.RackLocal != 120 || got.TopicSpread > usual.TopicSpread {
				t.Errorf("got %d local partitions and a topic spread of %d, want 120 and at most %d", got.RackLocal, got.TopicSpread, usual.TopicSpread)
			}
		}
	}
}

// With -v, this prints the rack locality in docs/reference/benchmarks.md.
func TestRacksFirstDeploysLikeFranzGo(t *testing.T) {
	localAfterDeploy := func(name string, a assign.Assignor) int {
		moves, final := deploy(t, rand.New(rand.NewPCG(1, 1)), a, fleet(12, 5, 24))
		t.Logf("| %s | %d | %d |", name, final.RackLocal, moves)
		return final.RackLocal
	}
	withRacks := assign.New("kgo", func(g assign.Group) (assign.Plan, error) {
		return kgoPlan(t, g, kgoRackBalancer(t, g)), nil
	})
	plain := localAfterDeploy("`CooperativeSticky`, which ignores racks", assign.CooperativeSticky())
	ours := localAfterDeploy("`RacksFirst` with `IgnoreTopics`", assign.Balanced{RacksFirst: true, IgnoreTopics: true})
	theirs := localAfterDeploy("kgo sticky with `BalanceRacks`", withRacks)
	if ours < theirs || ours <= plain {
		t.Errorf("got %d local partitions, want at least kgo's %d, and more than %d without racks", ours, theirs, plain)
	}
}

func TestRacksFirstHasNoEffectWithUnequalWeights(t *testing.T) {
	for r := range randomtest.Cases(t, 50) {
		g := ownedAtRandom(fleet(6, 1, 30))
		g.Topics[0].Weights = []float64{1, 2 + r.Float64()}
		limit := r.IntN(3)
		got := mustAssign(t, assign.Balanced{MaxMoves: limit, RacksFirst: true}, g)
		if want := mustAssign(t, assign.Balanced{MaxMoves: limit}, g); !reflect.DeepEqual(got, want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
}

func TestRacksFirstContradictsIgnoreRacks(t *testing.T) {
	_, err := assign.Balanced{RacksFirst: true, IgnoreRacks: true}.Assign(assign.Group{})
	if err == nil || !strings.Contains(err.Error(), "both RacksFirst and IgnoreRacks") {
		t.Errorf("got the error %v, want one that names both options", err)
	}
}

// Retry topics make such groups common.
func TestRacksFirstAllocatesLittlePerSubscriptionOfSmallTopics(t *testing.T) {
	const members, topics = 100, 300
	g := fleet(members, topics, 6)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	mustAssign(t, assign.Balanced{RacksFirst: true}, g)
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / (members * topics); each > 250 {
		t.Errorf("allocated %d bytes for each pair of member and topic, want at most 250", each)
	}
}

// 1,000 members and 100,000 partitions. Each side starts from decoded subscriptions, and ends with its own plan type.
func BenchmarkRacksFirst(b *testing.B) {
	totals := assign.Balanced{RacksFirst: true, IgnoreTopics: true}
	for _, topics := range []int{1, 100, 1000} {
		fresh := fleet(1000, topics, 100_000/topics)
		left := owning(fresh, mustAssign(b, totals, fresh))
		left.Members = left.Members[1:]
		for _, c := range []struct {
			name  string
			group assign.Group
		}{{"new", fresh}, {"one-left", left}, {"turned-on", owning(fresh, mustAssign(b, assign.Sticky(), fresh))}} {
			prefix := fmt.Sprintf("%d-topics/%s/", topics, c.name)
			run := func(name string, a assign.Assignor) {
				b.Run(prefix+name, func(b *testing.B) {
					for b.Loop() {
						if _, err := a.Assign(c.group); err != nil {
							b.Fatal(err)
						}
					}
				})
			}
			run("ours", totals)
			run("ours-per-topic", assign.Balanced{RacksFirst: true})
			b.Run(prefix+"franz-go", func(b *testing.B) {
				balancer := kgoRackBalancer(b, c.group)
				for b.Loop() {
					kgoBalance(b, c.group, balancer)
				}
			})
		}
	}
}
