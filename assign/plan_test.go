package assign_test

import (
	"maps"
	"reflect"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

func TestMove(t *testing.T) {
	tests := []struct {
		name, plan string
		topic      string
		partition  int32
		member     string
		want       string
	}{
		{"to another member", "C0[t:0,1] C1[t:2]", "t", 0, "C1", "C0[t:1] C1[t:0,2]"},
		{"last partition of a topic", "C0[t:0 u:0] C1[t:2]", "t", 0, "C1", "C0[u:0] C1[t:0,2]"},
		{"last partition of a member", "C0[t:0] C1[]", "t", 0, "C1", "C0[] C1[t:0]"},
		{"to the member that has it", "C0[t:0,1] C1[]", "t", 0, "C0", "C0[t:0,1] C1[]"},
		{"unassigned partition", "C0[t:0]", "t", 7, "C0", "C0[t:0,7]"},
		{"a topic that sorts before", "C0[u:0] C1[t:0]", "t", 0, "C0", "C0[t:0 u:0] C1[]"},
		{"to a member without an entry", "C0[t:0]", "t", 0, "C1", "C0[] C1[t:0]"},
		{"in an empty plan", "", "t", 0, "C1", "C1[t:0]"},
		{"assigned to several members", "C0[t:0] C1[t:0] C2[t:0]", "t", 0, "C1", "C0[] C1[t:0] C2[]"},
		{"assigned repeatedly to one member", "C0[t:0,0 u:1 t:0,1] C1[]", "t", 0, "C1", "C0[u:1 t:1] C1[t:0]"},
		{"the same number of another topic", "C0[t:0 u:0] C1[]", "u", 0, "C1", "C0[t:0] C1[u:0]"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			plan := planOf(test.plan)
			plan.Move(test.topic, test.partition, test.member)
			if got := brief(plan.Assignment); got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}

func TestMoveRemovesFromWithheld(t *testing.T) {
	plan := planOf("C0[] C1[]")
	plan.Withheld = []assign.Withheld{{Topic: "t", Partition: 0, Member: "C0"}, {Topic: "t", Partition: 1, Member: "C0"}, {Topic: "u", Partition: 0, Member: "C0"}}
	before := plan.Clone()
	shallow := plan
	plan.Move("t", 0, "C1")
	if got := brief(plan.Assignment); got != "C0[] C1[t:0]" {
		t.Errorf("got %s, want C0[] C1[t:0]", got)
	}
	if len(plan.Withheld) != 2 || plan.Withheld[0].Partition != 1 || plan.Withheld[1].Topic != "u" {
		t.Errorf("got withheld %+v, want t[1] and u[0]", plan.Withheld)
	}
	if !reflect.DeepEqual(shallow.Withheld, before.Withheld) {
		t.Errorf("Move changed a shallow copy's Withheld to %+v, want it unchanged", shallow.Withheld)
	}
}

// A plan built from Member.Owned aliases the group's slices.
func TestMoveDoesNotModifySharedSlices(t *testing.T) {
	g := group("t:4", "C0: t | t:2,0 @1", "C1: t | t:3,1 @1")
	before := g.Clone()
	plan := assign.NewPlan(g)
	for _, m := range g.Members {
		plan.Assignment[m.ID] = m.Owned
	}
	plan.Move("t", 0, "C1")
	if !reflect.DeepEqual(g, before) {
		t.Errorf("Move changed the group to %s, want it unchanged", toJSON(g))
	}
	plan.Assignment.Sort()
	if got := brief(plan.Assignment); got != "C0[t:2] C1[t:0,1,3]" {
		t.Errorf("got %s, want C0[t:2] C1[t:0,1,3]", got)
	}
}

func TestGive(t *testing.T) {
	var plan assign.Plan
	plan.Give("C1", "t", 3)
	plan.Give("C1", "t", 1)
	plan.Give("C1", "a", 0)
	plan.Give("C0", "t", 1)
	if got := brief(plan.Assignment); got != "C0[t:1] C1[t:3,1 a:0]" {
		t.Errorf("got %s, want C0[t:1] C1[t:3,1 a:0]", got)
	}
}

func TestOwner(t *testing.T) {
	plan := planOf("C2[t:0] C1[t:0,1] C0[u:1]")
	tests := []struct {
		topic     string
		partition int32
		member    string
	}{{"t", 0, "C1"}, {"t", 1, "C1"}, {"u", 1, "C0"}, {"u", 0, ""}, {"v", 0, ""}}
	owners := plan.Assignment.Owners()
	for _, test := range tests {
		member, ok := plan.Owner(test.topic, test.partition)
		if member != test.member || ok != (test.member != "") {
			t.Errorf("Owner(%s, %d) = %q, %v; want %q", test.topic, test.partition, member, ok, test.member)
		}
		if got := owners[test.topic][test.partition]; got != test.member {
			t.Errorf("Owners()[%s][%d] = %q, want %q", test.topic, test.partition, got, test.member)
		}
	}
}

func TestPlanCloneSharesNothing(t *testing.T) {
	plan := planOf("C0[t:0,1] C1[]")
	plan.Withheld = []assign.Withheld{{Topic: "t", Partition: 2, Member: "C1"}}
	c := plan.Clone()
	if !reflect.DeepEqual(plan, c) {
		t.Fatalf("got clone %+v, want %+v", c, plan)
	}
	c.Assignment["C0"][0].Partitions[0] = 9
	c.Assignment["C0"][0].Topic = "x"
	c.Assignment["C2"] = nil
	c.Withheld[0].Member = "x"
	if got := brief(plan.Assignment); got != "C0[t:0,1] C1[]" || plan.Withheld[0].Member != "C1" {
		t.Errorf("modifying the clone changed the plan to %s, %+v; want it unchanged", got, plan.Withheld)
	}
	if empty := (assign.Plan{}).Clone(); empty.Assignment != nil || empty.Withheld != nil {
		t.Errorf("got %+v, want the zero Plan", empty)
	}
}

func TestAssignmentEqual(t *testing.T) {
	tests := []struct {
		one, other string
		want       bool
	}{
		{"", "", true},
		{"C0[]", "", true},
		{"C0[t:0,1]", "C0[t:1,0]", true},
		{"C0[t:0,1 u:0]", "C0[u:0 t:1 t:0] C1[]", true},
		{"C0[t:0]", "C0[t:1]", false},
		{"C0[t:0]", "C1[t:0]", false},
		{"C0[t:0]", "C0[u:0]", false},
		{"C0[t:0]", "C0[t:0,0]", false},
		{"C0[t:0]", "C0[t:0] C1[t:1]", false},
	}
	for _, test := range tests {
		one, other := planOf(test.one).Assignment, planOf(test.other).Assignment
		if one.Equal(other) != test.want || other.Equal(one) != test.want {
			t.Errorf("Equal(%q, %q) = %v, want %v", test.one, test.other, !test.want, test.want)
		}
		if brief(one) != brief(planOf(test.one).Assignment) {
			t.Errorf("Equal changed %q to %q, want it unchanged", test.one, brief(one))
		}
	}
}

func TestAssignmentSort(t *testing.T) {
	shared := []int32{5, 3, 9}
	a := assign.Assignment{
		"C0": {{Topic: "u", Partitions: []int32{1}}, {Topic: "t", Partitions: shared[:1]}, {Topic: "t", Partitions: nil}, {Topic: "t", Partitions: []int32{4, 2}}, {Topic: "t", Partitions: []int32{0}}},
		"C1": {{Topic: "t", Partitions: nil}},
		"C2": nil,
	}
	a.Sort()
	if got := brief(a); got != "C0[t:0,2,4,5 u:1] C1[] C2[]" {
		t.Errorf("got %s, want C0[t:0,2,4,5 u:1] C1[] C2[]", got)
	}
	if shared[1] != 3 || shared[2] != 9 {
		t.Errorf("Sort wrote past the end of a slice: got %v, want 3 and 9 unchanged", shared)
	}
	if n := a.Count("C0"); n != 5 {
		t.Errorf("Count(C0) = %d, want 5", n)
	}
	if n := a.Count("nobody"); n != 0 {
		t.Errorf("Count(nobody) = %d, want 0", n)
	}
}

func TestDiff(t *testing.T) {
	tests := []struct {
		before, after string
		want          []assign.Move
	}{
		{"", "", nil},
		{"C0[t:0,1] C1[]", "C0[t:1,0]", nil},
		{"C0[t:0]", "C1[t:0]", []assign.Move{{Topic: "t", Partition: 0, From: "C0", To: "C1"}}},
		{"C0[t:0 u:3]", "C0[u:3 v:1]", []assign.Move{{Topic: "t", Partition: 0, From: "C0"}, {Topic: "v", Partition: 1, To: "C0"}}},
		{"", "C0[b:0 a:2,1]", []assign.Move{{Topic: "a", Partition: 1, To: "C0"}, {Topic: "a", Partition: 2, To: "C0"}, {Topic: "b", Partition: 0, To: "C0"}}},
	}
	for _, test := range tests {
		got := assign.Diff(planOf(test.before).Assignment, planOf(test.after).Assignment)
		if !reflect.DeepEqual(got, test.want) {
			t.Errorf("from %q to %q: got %+v, want %+v", test.before, test.after, got, test.want)
		}
	}
}

func TestApplyingDiffReachesTarget(t *testing.T) {
	for r := range randomtest.Cases(t, 1000) {
		g := randomGroup(r)
		before, after := assign.Plan{Assignment: g.Ownership()}, assign.Keep(g)
		step := before.Clone()
		for _, move := range assign.Diff(before.Assignment, after.Assignment) {
			if owner, _ := step.Owner(move.Topic, move.Partition); owner != move.From {
				t.Fatalf("got move %+v, want From %q", move, owner)
			}
			step.Move(move.Topic, move.Partition, move.To)
		}
		maps.DeleteFunc(step.Assignment, func(id string, _ []assign.TopicPartitions) bool { return id == "" })
		if !step.Assignment.Equal(after.Assignment) {
			t.Fatalf("got %s, want %s\n%s", brief(step.Assignment), brief(after.Assignment), toJSON(g))
		}
	}
}
