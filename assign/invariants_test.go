package assign_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/assigntest"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// guarantees describes the properties that an assignor has in addition to validity.
type guarantees struct {
	assign.Assignor
	deterministic bool // input order does not affect the result
	idempotent    bool // reassigning from its own result moves nothing
	rounds        int  // rebalances needed to settle if the target is recomputed each time
}

func everyAssignor() []guarantees {
	keep := assign.New("keep", func(g assign.Group) (assign.Plan, error) { return assign.Keep(g), nil })
	return []guarantees{
		{assign.Range(), true, true, 2},
		{assign.RoundRobin(), true, true, 2},
		{assign.Sticky(), true, true, 2},
		{assign.CooperativeSticky(), true, true, 2},
		{assign.Balanced{}, true, true, 6},
		{assign.Balanced{Tolerance: assign.Exact}, true, true, 10},
		{assign.Balanced{Tolerance: 0.5}, true, true, 6},
		{assign.Rendezvous{}, true, true, 2},
		{assign.Rendezvous{Bound: 1}, true, true, 2},
		{assign.Failover{}, true, true, 2},
		{assign.Failover{StayPut: true}, true, true, 2},
		{keep, true, true, 2},
		{assign.LimitMoves(assign.Range(), 2), true, false, 2},
		{assign.Balanced{IgnoreTopics: true, IgnoreRacks: true}, true, true, 6},
		{assign.Balanced{FollowerFetching: true, CoPartition: [][]string{{"t00", "t01"}, {"t02", "t03"}}}, true, true, 10},
		{assign.Balanced{Pins: []assign.Pin{
			{Topic: "t00", Partitions: []int32{0, 3, 7, 70}, Label: "tier=gold"}, {Topic: "t01", Instance: "i14"}, {Topic: "t00", Label: "tier=silver"},
		}}, true, true, 10},
		{assign.Balanced{RacksFirst: true}, true, true, 6},
		{assign.Balanced{RacksFirst: true, IgnoreTopics: true, FollowerFetching: true}, true, true, 6},
		{assign.Prefer("gold", func(c assign.Candidate) bool { return (c.Member.Labels["tier"] == "gold") == (c.Partition%3 == 0) }), true, true, 10},
		{assign.Balanced{MaxMoves: 2, CoPartition: [][]string{{"t00", "t04"}}}, true, false, 10},
	}
}

func TestAssignorContract(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, a := range everyAssignor() {
		t.Run(a.Name(), func(t *testing.T) {
			options := []assigntest.Option{
				assigntest.Histories(40), assigntest.Label("tier", "", "gold", "silver"), assigntest.Label("priority", "", "-1", "2"),
			}
			if slices.Contains([]string{"range", "roundrobin", "keep"}, a.Name()) {
				options = append(options, assigntest.IgnoreDraining())
			}
			for r := range randomtest.Cases(t, 1) {
				assigntest.Check(t, a.Assignor, append(options, assigntest.Seed(r.Uint64()))...)
			}
		})
	}
}

// The built-in assignors promise more than the contract, and accept groups that no leader produces.
func TestAssignorGuarantees(t *testing.T) {
	assignors := everyAssignor()
	for r := range randomtest.Cases(t, randomtest.Size(100, 400)) {
		g := randomGroup(r)
		if err := g.Check(); err != nil {
			t.Fatalf("randomGroup is invalid: %v", err)
		}
		for _, a := range assignors {
			if err := checkGuarantees(r, a, g); err != nil {
				t.Fatalf("%s %+v: %v\n%s", a.Name(), a.Assignor, err, toJSON(g))
			}
			if !chance(r, 3) {
				continue // simulating rebalances is slow
			}
			if err := checkSettling(a, g, false, 2); err != nil {
				t.Fatalf("%s %+v, one target: %v\n%s", a.Name(), a.Assignor, err, toJSON(g))
			}
			if !a.idempotent {
				continue // each rebalance makes only some of the moves
			}
			if err := checkSettling(a, g, true, a.rounds); err != nil {
				t.Fatalf("%s %+v, recomputed target: %v\n%s", a.Name(), a.Assignor, err, toJSON(g))
			}
		}
	}
}

func checkGuarantees(r *rand.Rand, a guarantees, g assign.Group) error {
	before := g.Clone()
	plan, err := a.Assign(g)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(g, before) {
		return fmt.Errorf("Assign modified the group, want\n%s", toJSON(before))
	}
	if err := assign.Validate(g, plan); err != nil {
		return err
	}
	if len(plan.Withheld) > 0 {
		return fmt.Errorf("got withheld partitions %v, want none", plan.Withheld)
	}
	if err := checkForm(g, plan.Assignment); err != nil {
		return err
	}
	if a.deterministic {
		again, err := a.Assign(shuffled(r, g))
		if err != nil {
			return err
		}
		if one, other := toJSON(plan), toJSON(again); one != other {
			return fmt.Errorf("shuffling the group changed the plan:\nwant %s\ngot  %s", one, other)
		}
	}
	if a.idempotent {
		settled := owning(g, plan)
		again, err := a.Assign(settled)
		if err != nil {
			return err
		}
		if moves := assign.Diff(plan.Assignment, again.Assignment); len(moves) > 0 {
			return fmt.Errorf("reassigning from %s: got moves %+v, want none", toJSON(plan), moves)
		}
	}
	return nil
}

// checkForm checks that a is sorted and has an entry for every member.
func checkForm(g assign.Group, a assign.Assignment) error {
	if len(a) != len(g.Members) {
		return fmt.Errorf("got %d entries, want %d", len(a), len(g.Members))
	}
	for _, m := range g.Members {
		if a[m.ID] == nil {
			return fmt.Errorf("no entry for %s", m.ID)
		}
	}
	sorted := a.Clone()
	sorted.Sort()
	if one, other := toJSON(a), toJSON(sorted); one != other {
		return fmt.Errorf("got %s, want it sorted", one)
	}
	return nil
}

func toJSON(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// checkSettling simulates a cooperative group, and fails unless it settles within the given number
// of rebalances. With again, the target is recomputed in each rebalance.
func checkSettling(a assign.Assignor, g assign.Group, again bool, rounds int) error {
	target, err := a.Assign(g)
	for range rounds {
		if err != nil {
			return err
		}
		sent := assign.Withhold(g, target)
		if err := assign.Validate(g, sent); err != nil {
			return err
		}
		if err := checkHandover(g, sent); err != nil {
			return err
		}
		if len(sent.Withheld) == 0 {
			if !sent.Assignment.Equal(target.Assignment) {
				return fmt.Errorf("settled on\n%s, want\n%s", toJSON(sent), toJSON(target))
			}
			return nil
		}
		if g = owning(g, sent); again {
			target, err = a.Assign(g)
		}
	}
	return fmt.Errorf("partitions still withheld after %d rebalances, want none", rounds)
}

// checkHandover fails if a partition is assigned twice, or while another member still owns it.
func checkHandover(g assign.Group, sent assign.Plan) error {
	holders := make(map[string]map[string]bool) // partition → members
	for _, m := range g.Members {
		for _, tp := range m.Owned {
			for _, p := range tp.Partitions {
				name := fmt.Sprintf("%s[%d]", tp.Topic, p)
				if holders[name] == nil {
					holders[name] = make(map[string]bool)
				}
				holders[name][m.ID] = true
			}
		}
	}
	given := make(map[string]string)
	for id, list := range sent.Assignment {
		for _, tp := range list {
			for _, p := range tp.Partitions {
				name := fmt.Sprintf("%s[%d]", tp.Topic, p)
				if other, twice := given[name]; twice {
					return fmt.Errorf("%s is assigned to %s and %s, want one owner", name, other, id)
				}
				given[name] = id
				if len(holders[name]) > 0 && !holders[name][id] {
					return fmt.Errorf("%s is assigned to %s while %v own it, want it withheld", name, id, holders[name])
				}
			}
		}
	}
	return nil
}
