package main

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/assigntest"
)

var joined = assign.Balanced{CoPartition: [][]string{{"orders", "payments"}}}

func TestPlacementFollowsTheContract(t *testing.T) {
	const partitions = 16
	randomReport := func(random *rand.Rand, m *assign.Member) {
		numbers := func(n int) (list []int32) {
			for range random.IntN(n) {
				list = append(list, random.Int32N(partitions+4)-2) // some do not exist
			}
			return list
		}
		m.Data = report{Active: numbers(3), Loaded: numbers(6), Standbys: numbers(6)}.encode()
		if random.IntN(10) == 0 {
			m.Data = m.Data[:random.IntN(len(m.Data))]
		}
	}
	for _, limit := range []int{2, maxStandbys} {
		assignor := assign.New("standby", func(group assign.Group) (assign.Plan, error) {
			// The reports of a history never change, so a balancing assignor would undo promotions forever.
			proposed, err := assign.Range().Assign(group)
			if err != nil {
				return assign.Plan{}, err
			}
			plan, _ := place(group, proposed, limit)
			return plan, nil
		})
		assigntest.Check(t, assignor, assigntest.EachMember(randomReport), assigntest.IgnoreDraining(), assigntest.Histories(50))
	}
}

// Here the members report what they own, as they do once they have started it.
func TestPlacementCoversEveryPartitionAndStaysPut(t *testing.T) {
	assignor := assign.New("standby", func(group assign.Group) (assign.Plan, error) {
		group = withReports(group, assign.Plan{Assignment: group.Ownership()})
		proposed, err := joined.Assign(group)
		if err != nil {
			return assign.Plan{}, err
		}
		plan, _ := place(group, proposed, maxStandbys)
		if !plan.Assignment.Equal(proposed.Assignment) {
			return plan, errors.New("owners changed without a loaded copy, want the assignor's plan")
		}
		again, _ := place(withReports(group, plan), proposed, maxStandbys)
		for _, m := range group.Members { // everything is loaded by then, so no copy is kept
			plan.Data[m.ID] = report{Standbys: standbysOf(plan, m.ID)}.encode()
		}
		if !maps.EqualFunc(plan.Data, again.Data, bytes.Equal) {
			return plan, fmt.Errorf("got %s in the next plan, want %s", again.Data, plan.Data)
		}
		return plan, checkStandbys(group, plan)
	})
	assigntest.Check(t, assignor, assigntest.EqualSubscriptions(), assigntest.Histories(50),
		assigntest.Topics(assign.Topic{Name: "orders", Partitions: 16}, assign.Topic{Name: "payments", Partitions: 16}))
}

// withReports returns the group with the reports of members that have carried out the plan.
func withReports(group assign.Group, plan assign.Plan) assign.Group {
	group = group.Clone()
	for i, m := range group.Members {
		standbys := standbysOf(plan, m.ID)
		r := report{Loaded: standbys, Standbys: standbys}
		for _, assigned := range plan.Assignment[m.ID] {
			r.Active = append(r.Active, assigned.Partitions...)
		}
		group.Members[i].Data = r.encode()
	}
	return group
}

func standbysOf(plan assign.Plan, id string) []int32 {
	planned, _ := decodeReport(plan.Data[id]) // none without data
	return planned.Standbys
}

func checkStandbys(group assign.Group, plan assign.Plan) error {
	racks := make(map[string]string)
	standbys := make(map[string][]int32)
	for _, m := range group.Members {
		racks[m.ID] = m.Rack
		standbys[m.ID] = standbysOf(plan, m.ID)
	}
	for number, owner := range plan.Assignment.Owners()["orders"] {
		var got, allowed, remote []string
		for _, m := range group.Members {
			if slices.Contains(standbys[m.ID], number) {
				got = append(got, m.ID)
			}
			refuses := slices.ContainsFunc(m.Refused, func(r assign.TopicPartitions) bool { return slices.Contains(r.Partitions, number) })
			if m.ID == owner || m.Draining || refuses {
				continue
			}
			allowed = append(allowed, m.ID)
			if m.Rack != racks[owner] {
				remote = append(remote, m.ID)
			}
		}
		if len(remote) > 0 {
			allowed = remote
		}
		if len(got)+len(allowed) == 0 {
			continue
		}
		if len(got) != 1 || !slices.Contains(allowed, got[0]) {
			return fmt.Errorf("number %d has the standbys %v, want one of %v", number, got, allowed)
		}
		for _, other := range allowed {
			if len(standbys[other])+1 < len(standbys[got[0]]) {
				return fmt.Errorf("number %d is on %s, want it on %s, which has fewer standbys", number, got[0], other)
			}
		}
	}
	return nil
}

func TestPlacementPromotes(t *testing.T) {
	zero, one := []int32{0}, []int32{1}
	for _, test := range []struct {
		name           string
		a, b           []byte // a owns both partitions
		proposed, want string // the owners of partitions 0 and 1
	}{
		{"the owner consumes", report{Active: zero}.encode(), report{Loaded: zero}.encode(), "aa", "aa"},
		{"the owner loads", report{}.encode(), report{Loaded: zero}.encode(), "aa", "ba"},
		{"the standby loads too", report{}.encode(), report{Standbys: zero}.encode(), "aa", "aa"},
		{"the owner has no standby support", nil, report{Loaded: zero}.encode(), "aa", "aa"},
		{"a cold move would delay it", report{Active: one}.encode(), report{Loaded: zero}.encode(), "ab", "ba"},
		{"version 1", report{}.encode(), []byte(`{"standbyVersion":1,"loaded":[0]}`), "aa", "ba"},
		{"an unknown version", report{}.encode(), []byte(`{"standbyVersion":2,"loaded":[0]}`), "aa", "aa"},
	} {
		group := assign.Group{
			Topics: []assign.Topic{{Name: "orders", Partitions: 2}},
			Members: []assign.Member{
				{ID: "a", Topics: orders, Data: test.a, Owned: []assign.TopicPartitions{{Topic: "orders", Partitions: []int32{0, 1}}}},
				{ID: "b", Topics: orders, Data: test.b},
			},
		}
		proposed := assign.NewPlan(group)
		for number, id := range test.proposed {
			proposed.Give(string(id), "orders", int32(number))
		}
		plan, _ := place(group, proposed, maxStandbys)
		owners := plan.Assignment.Owners()["orders"]
		if got := owners[0] + owners[1]; got != test.want {
			t.Errorf("%s: got the owners %q, want %q", test.name, got, test.want)
		}
	}
}

func TestPlacementReusesCopies(t *testing.T) {
	zero := []int32{0}
	for _, test := range []struct {
		name string
		b, c report
	}{
		{"a standby that still loads", report{}, report{Standbys: zero}},
		{"a retained copy", report{}, report{Loaded: zero}},
		{"the standby before a retained copy", report{Loaded: zero}, report{Loaded: zero, Standbys: zero}},
	} {
		group := assign.Group{
			Topics: []assign.Topic{{Name: "orders", Partitions: 1}},
			Members: []assign.Member{
				{ID: "a", Topics: orders, Data: report{Active: zero}.encode()},
				{ID: "b", Topics: orders, Data: test.b.encode()},
				{ID: "c", Topics: orders, Data: test.c.encode()},
			},
		}
		proposed := assign.NewPlan(group)
		proposed.Give("a", "orders", 0)
		plan, _ := place(group, proposed, maxStandbys)
		if !slices.Equal(standbysOf(plan, "c"), zero) {
			t.Errorf("%s: got %s, want the standby on c", test.name, plan.Data)
		}
	}
}

func TestPlacementFitsIntoPlanData(t *testing.T) {
	longest := slices.Repeat([]int32{9_999_999}, maxStandbys)
	if got := len(report{Standbys: longest[1:], Kept: longest[:1]}.encode()); got > 2<<10 {
		t.Errorf("the longest list has %d bytes, want at most 2 KiB", got)
	}
	group := withReports(assign.Group{
		Topics:  []assign.Topic{{Name: "orders", Partitions: 2*maxStandbys + 100}},
		Members: []assign.Member{{ID: "a", Topics: orders}, {ID: "b", Topics: orders}},
	}, assign.Plan{})
	plan, uncovered := place(group, assign.Keep(group), maxStandbys)
	if got := len(standbysOf(plan, "a")); got != maxStandbys || uncovered != 100 {
		t.Errorf("got %d standbys on a member and %d uncovered partitions, want %d and 100", got, uncovered, maxStandbys)
	}
}
