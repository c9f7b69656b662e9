package assigntest_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/assigntest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

type recorder struct {
	testing.TB
	report string
}

func (r *recorder) Helper()                           {}
func (r *recorder) Errorf(format string, args ...any) { r.report += fmt.Sprintf(format, args...) }

func report(a assign.Assignor, options ...assigntest.Option) string {
	var r recorder
	assigntest.Check(&r, a, options...)
	return r.report
}

// edited returns a correct assignor whose plans are then edited.
func edited(edit func(assign.Group, *assign.Plan)) assign.Assignor {
	return assign.New("edited", func(g assign.Group) (assign.Plan, error) {
		plan, err := assign.Failover{}.Assign(g)
		edit(g, &plan)
		return plan, err
	})
}

// allTo returns an assignor that gives all partitions to one member.
func allTo(pick func(assign.Group) string) assign.Assignor {
	return assign.New("all-to-one", func(g assign.Group) (assign.Plan, error) {
		plan := assign.NewPlan(g)
		id := pick(g)
		for _, t := range g.Topics {
			for p := range t.Partitions {
				plan.Give(id, t.Name, p)
			}
		}
		return plan, nil
	})
}

func lowestID(g assign.Group) string { return assign.NewPlan(g).Assignment.Members()[0] }

func TestCheckFindsAndShrinks(t *testing.T) {
	simple := []assigntest.Option{assigntest.EqualSubscriptions(), assigntest.IgnoreDraining()}
	for _, c := range []struct {
		want     string
		members  int // in the smallest group
		options  []assigntest.Option
		assignor assign.Assignor
	}{
		{"returned an error: no ring", 1, nil, assign.New("a", func(assign.Group) (assign.Plan, error) { return assign.Plan{}, errors.New("no ring") })},
		{"check_test.go", 1, nil, edited(func(assign.Group, *assign.Plan) { panic("no ring") })},
		{"is unassigned", 1, nil, edited(func(_ assign.Group, p *assign.Plan) { p.Assignment = nil })},
		{"withholds", 2, nil, edited(func(g assign.Group, p *assign.Plan) { *p = assign.Withhold(g, *p) })},
		{"2049 bytes", 1, nil, edited(func(g assign.Group, p *assign.Plan) { p.Data = map[string][]byte{lowestID(g): make([]byte, 2049)} })},
		{"got Plan.Data", 2, nil, edited(func(g assign.Group, p *assign.Plan) { p.Data = map[string][]byte{g.Members[0].ID: {1}} })},
		{"does not subscribe", 2, simple[1:], allTo(lowestID)},
		{"draining member", 2, simple[:1], allTo(lowestID)},
		{"another order", 2, simple, allTo(func(g assign.Group) string { return g.Members[0].ID })},
		{"do not converge", 2, simple, allTo(func(g assign.Group) string {
			owned := g.Ownership()
			return slices.MinFunc(owned.Members(), func(a, b string) int { return owned.Count(a) - owned.Count(b) })
		})},
		{"does not exist", 1, simple, edited(func(g assign.Group, p *assign.Plan) {
			for _, m := range g.Members {
				if m.ID == lowestID(g) && len(m.Owned) == 1 && len(m.Owned[0].Partitions) > 0 {
					p.Move(m.Owned[0].Topic, m.Owned[0].Partitions[0], m.ID) // trusts a stale claim
				}
			}
		})},
	} {
		t.Run(c.want, func(t *testing.T) {
			got := report(c.assignor, c.options...)
			t.Log(got)
			_, group, _ := strings.Cut(got, "\ng := ")
			minimal := strings.Count(group, "{ID:") == c.members && strings.Count(group, "{Name:") == 1
			if !strings.Contains(got, c.want) || !minimal {
				t.Errorf("got the report above, want %q with %d members and one topic", c.want, c.members)
			}
		})
	}
}

func TestCheckFindsMapIteration(t *testing.T) {
	anyMember := allTo(func(g assign.Group) (id string) {
		for id = range assign.NewPlan(g).Assignment {
		}
		return id
	})
	got := report(anyMember, assigntest.EqualSubscriptions(), assigntest.IgnoreDraining())
	if !strings.Contains(got, "map keys") && !strings.Contains(got, "converge") {
		t.Errorf("got %q, want a report of changing plans", got)
	}
}

func TestCheckAllowsModifyingTheGroup(t *testing.T) {
	assigntest.Check(t, edited(func(g assign.Group, _ *assign.Plan) {
		clear(g.Members)
		clear(g.Topics)
	}))
}

func TestCheckKeepsToItsOptions(t *testing.T) {
	for _, failing := range []bool{false, true} { // a failure also runs the shrinker
		grew := false
		a := edited(func(g assign.Group, plan *assign.Plan) {
			if len(g.Members) < 3 || len(g.Topics) != 2 || g.Topics[0].Partitions < 4 || g.Topics[0].Partitions != g.Topics[1].Partitions {
				t.Fatalf("got %+v, want at least 3 members, and two equal topics with at least 4 partitions", g)
			}
			for _, m := range g.Members {
				if len(m.Topics) != 2 || m.Labels["zone"] == "" || m.Instance != m.ID || string(m.Data) != "warm" {
					t.Fatalf("got %+v, want both topics, a zone, an instance ID and data", m)
				}
			}
			grew = grew || g.Topics[0].Partitions > 4
			if failing && g.Topics[0].Partitions > 4 {
				plan.Assignment = nil
			}
		})
		got := report(a, assigntest.Histories(30), assigntest.EqualSubscriptions(), assigntest.Label("zone", "a", "b"),
			assigntest.Topics(assign.Topic{Name: "left", Partitions: 4}, assign.Topic{Name: "right", Partitions: 4}),
			assigntest.Where(func(g assign.Group) bool { return len(g.Members) >= 3 }),
			assigntest.EachMember(func(_ *rand.Rand, m *assign.Member) {
				m.Instance = m.ID
				m.Data = []byte("warm")
			}))
		if !grew || strings.Contains(got, `Data: []byte("warm")`) != failing {
			t.Errorf("got growth %t and report %q, want growth, and a report: %t", grew, got, failing)
		}
	}
}

func TestCheckRepeatsItsSeed(t *testing.T) {
	groups := func(seed uint64) string {
		var seen strings.Builder
		assigntest.Check(t, edited(func(g assign.Group, _ *assign.Plan) { fmt.Fprint(&seen, g) }), assigntest.Seed(seed), assigntest.Histories(5))
		return seen.String()
	}
	first := groups(1)
	if groups(1) != first || groups(2) == first {
		t.Error("got groups that do not follow the seed, want equal groups exactly for equal seeds")
	}
}

func TestCheckRejectsBadInput(t *testing.T) {
	for want, option := range map[string]assigntest.Option{
		"Histories(0)":       assigntest.Histories(0),
		"at least one topic": assigntest.Topics(),
		"-1 partitions":      assigntest.Topics(assign.Topic{Name: "t", Partitions: -1}),
		"at least one value": assigntest.Label("zone"),
		"Where accepts":      assigntest.Where(func(assign.Group) bool { return false }),
		"EachMember made":    assigntest.EachMember(func(_ *rand.Rand, m *assign.Member) { m.Capacity = -1 }),
	} {
		if got := report(assign.Sticky(), assigntest.Histories(1), option); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := report(assign.New("", nil)); !strings.Contains(got, "no name") {
		t.Errorf("got %q, want an error about the name", got)
	}
}

// An assignor that ignores subscriptions fails, with a group to paste into a test.
func ExampleCheck() {
	t := new(recorder) // in a test, use its *testing.T
	assigntest.Check(t, allTo(lowestID), assigntest.IgnoreDraining())
	fmt.Println(t.report)
	// Output:
	// assigntest: assignor "all-to-one": invalid plan: t00[0] is assigned to m01, which does not subscribe to t00; assign each partition of a subscribed topic to exactly one subscriber, or pass assigntest.EqualSubscriptions()
	//
	// The smallest group found:
	//
	// g := assign.Group{
	// 	Members: []assign.Member{
	// 		{ID: "m01", Leader: true},
	// 		{ID: "m02", Topics: []string{"t00"}},
	// 	},
	// 	Topics: []assign.Topic{
	// 		{Name: "t00", Partitions: 1},
	// 	},
	// }
}

func TestCheckGeneratesRacksAndWeightsForGivenTopics(t *testing.T) {
	for field, has := range map[string]func(assign.Topic) bool{
		"Racks:":   func(t assign.Topic) bool { return len(t.Racks) >= 12 },
		"Weights:": func(t assign.Topic) bool { return len(t.Weights) >= 12 },
	} {
		buggy := edited(func(g assign.Group, plan *assign.Plan) {
			if has(g.Topics[0]) {
				plan.Assignment = nil
			}
		})
		got := report(buggy, assigntest.Topics(assign.Topic{Name: "orders", Partitions: 12}))
		if !strings.Contains(got, field) || strings.Count(got, "Racks:")+strings.Count(got, "Weights:") != 1 {
			t.Errorf("got %q, want a topic with only %s", got, field)
		}
	}
}

func TestCheckKeepsGivenRacksAndWeights(t *testing.T) {
	given := assign.Topic{Name: "orders", Partitions: 2, Weights: []float64{0.3, 7}, Racks: [][]string{}}
	for _, failing := range []bool{false, true} { // a failure also runs the shrinker
		report(edited(func(g assign.Group, plan *assign.Plan) {
			if got := g.Topics[0]; !slices.Equal(got.Weights, given.Weights) || len(got.Racks) > 0 {
				t.Fatalf("got %+v, want the weights and racks of %+v", got, given)
			}
			if failing {
				plan.Assignment = nil
			}
		}), assigntest.Topics(given), assigntest.Histories(20))
	}
}

func TestCheckNamesUnmetForADrainingMember(t *testing.T) {
	if got := report(allTo(lowestID), assigntest.EqualSubscriptions()); !strings.Contains(got, "Plan.Unmet") {
		t.Errorf("got %q, want it to name Plan.Unmet", got)
	}
}

func TestCheckElectsOneLeader(t *testing.T) {
	slowtest.SkipIfShort(t)
	assigntest.Check(t, assign.New("led", func(g assign.Group) (assign.Plan, error) {
		leaders := 0
		for _, m := range g.Members {
			if m.Leader {
				leaders++
			}
		}
		if leaders != 1 {
			return assign.Plan{}, fmt.Errorf("got %d leaders, want 1", leaders)
		}
		return assign.Sticky().Assign(g)
	}))
}

func TestInvariantIsCheckedAndShrunk(t *testing.T) {
	gold := func(c assign.Candidate) bool { return c.Member.Labels["tier"] == "gold" }
	options := []assigntest.Option{
		assigntest.Histories(20), assigntest.Label("tier", "gold", ""),
		assigntest.Invariant(func(g assign.Group, plan assign.Plan) error {
			clear(g.Members) // they are copies
			clear(plan.Assignment)
			return nil
		}),
		assigntest.Invariant(func(g assign.Group, plan assign.Plan) error {
			for _, m := range g.Members {
				if m.Labels["tier"] != "gold" && plan.Assignment.Count(m.ID) > 0 {
					return errors.New("a partition is not on gold")
				}
			}
			return nil
		}),
	}
	got := report(assign.Prefer("gold", gold), options...)
	if !strings.Contains(got, "breaks invariant 2: a partition is not on gold") || strings.Count(got, "{ID:") != 1 || !strings.Contains(got, "Partitions: 1}") {
		t.Errorf("got the report %q, want invariant 2 broken by one member and one partition", got)
	}
	if got := report(assign.Require("gold", gold), options...); got != "" {
		t.Errorf("got the report %q for Require, want none", got)
	}
	if got := report(assign.Balanced{}, assigntest.Invariant(nil)); !strings.Contains(got, "invalid Invariant") {
		t.Errorf("got the report %q for a nil function, want an invalid option", got)
	}
}
