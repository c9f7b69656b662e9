package planner

import (
	"cmp"
	"fmt"
	"reflect"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

var refusesFirst = memberbytes.Traits{Labels: map[string]string{"groupkit.refused": `{"t":[0]}`}}

func assignHonoringRefusals(g assign.Group, assignor assign.Assignor) (assign.Plan, error) {
	review := assign.NewReview(g)
	plan, err := review.Assign(assignor)
	if err != nil {
		return plan, err
	}
	return honorRefusals(review, g, plan)
}

// sharing is an assignor whose plan shares its slices with the group, which is allowed.
type sharing struct{}

func (sharing) Name() string { return "sharing" }

func (sharing) Assign(g assign.Group) (assign.Plan, error) {
	plan := assign.Plan{Assignment: assign.Assignment{}}
	for _, m := range g.Members {
		plan.Assignment[m.ID] = m.Owned
	}
	return plan, nil
}

func TestMovingARefusedPartitionDoesNotModifyTheGroup(t *testing.T) {
	g := assign.Group{
		Members: []assign.Member{
			{ID: "a", Topics: []string{"t"}, Owned: inT(0, 1), Refused: inT(0)},
			{ID: "b", Topics: []string{"t"}, Owned: inT(2, 3)},
		},
		Topics: []assign.Topic{{Name: "t", Partitions: 4}},
	}
	plan, err := assignHonoringRefusals(g, sharing{})
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(g.Members[0].Owned, inT(0, 1)) || !reflect.DeepEqual(g.Members[1].Owned, inT(2, 3)) {
		t.Errorf("the members became %v, want them unchanged", g.Members)
	}
	if sent := assign.Withhold(g, plan); len(sent.Withheld) == 0 || sent.Withheld[0].Partition != 0 {
		t.Errorf("got %v withheld from %v, want partition 0", sent.Withheld, plan.Assignment)
	}
}

// refusingGroup returns members a, b and c. Member a owns partitions 0 and 1 of each topic, and refuses t[0].
func refusingGroup(topics []string) (g assign.Group) {
	for _, id := range []string{"a", "b", "c"} {
		g.Members = append(g.Members, assign.Member{ID: id, Instance: id, Topics: topics, Generation: 1})
	}
	for _, name := range topics {
		g.Topics = append(g.Topics, assign.Topic{Name: name, Partitions: 4})
		g.Members[0].Owned = append(g.Members[0].Owned, assign.TopicPartitions{Topic: name, Partitions: []int32{0, 1}})
	}
	groupmeta.ApplyTraits(refusesFirst, &g.Members[0])
	return g
}

func TestARefusedPartitionMovesWithinTheConstraints(t *testing.T) {
	custom := assign.New("custom", func(g assign.Group) (assign.Plan, error) { // it ignores refusals
		plan := assign.NewPlan(g)
		for _, topic := range g.Topics {
			for n := range topic.Partitions {
				plan.Give(g.Members[n%2].ID, topic.Name, n)
			}
		}
		return plan, nil
	})
	pinned := func(instance string) assign.Assignor {
		return assign.Balanced{Pins: []assign.Pin{{Topic: "t", Partitions: []int32{0}, Instance: instance}}}
	}
	for name, c := range map[string]struct {
		assignor assign.Assignor
		topics   []string
		change   func(members []assign.Member)
		owner    map[string]string // of partition 0, by topic
		most     map[string]int    // partitions, by member
		unmet    string
	}{
		"no constraint":   {assignor: assign.Balanced{}, owner: map[string]string{"t": "b"}},
		"custom assignor": {assignor: custom, owner: map[string]string{"t": "c"}},
		"cap":             {assignor: assign.Balanced{}, change: func(m []assign.Member) { m[1].MaxPartitions = 1 }, most: map[string]int{"b": 1}},
		"cap, custom assignor": {
			assignor: custom, change: func(m []assign.Member) { m[2].MaxPartitions, m[1].MaxPartitions = 1, 2 },
			owner: map[string]string{"t": "c"}, most: map[string]int{"c": 1},
		},
		"no room, custom assignor": {
			assignor: custom, change: func(m []assign.Member) { m[1].MaxPartitions, m[2].Topics = 2, nil },
			owner: map[string]string{"t": "a"}, unmet: "[{t 0 refused every other subscriber is full or refuses it}]",
		},
		"co-partitioned topics": {
			assignor: assign.Balanced{CoPartition: [][]string{{"t", "u"}}}, topics: []string{"t", "u"},
			owner: map[string]string{"t": "b", "u": "b"},
		},
		"pinned to another member": {assignor: pinned("c"), owner: map[string]string{"t": "c"}},
		"pinned to this member":    {assignor: pinned("a"), owner: map[string]string{"t": "a"}, unmet: "[{t 0 refused every eligible member refuses it}]"},
		"refused by all": {
			assignor: assign.Balanced{}, change: func(m []assign.Member) { m[1].Refused, m[2].Refused = m[0].Refused, m[0].Refused },
			unmet: "[{t 0 refused every eligible member refuses it}]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if c.topics == nil {
				c.topics = []string{"t"}
			}
			g := refusingGroup(c.topics)
			if c.change != nil {
				c.change(g.Members)
			}
			check := func(plan assign.Plan, err error) {
				t.Helper()
				if err == nil {
					err = assign.Validate(g, plan)
				}
				if err != nil {
					t.Fatal(err)
				}
				for topic, want := range c.owner {
					if got, _ := plan.Owner(topic, 0); got != want {
						t.Errorf("got %s[0] on %s, want %s: %v", topic, got, want, plan.Assignment)
					}
				}
				for id, most := range c.most {
					if n := plan.Assignment.Count(id); n > most {
						t.Errorf("got %d partitions for %s, want at most %d: %v", n, id, most, plan.Assignment)
					}
				}
				if got, want := fmt.Sprint(plan.Unmet), cmp.Or(c.unmet, "[]"); got != want {
					t.Errorf("got Unmet %s, want %s", got, want)
				}
			}
			check(assignHonoringRefusals(g, c.assignor))
			if _, supportsRefusals := c.assignor.(assign.Balanced); supportsRefusals { // as OnPlan may call it
				check(c.assignor.Assign(g))
			}
		})
	}
}

// Member a owns partitions 0 to 2 and refuses 0, which the assignor ignores.
func TestARefusedPartitionGoesToTheMemberWithTheFewestAndKeepsTheGroupBalanced(t *testing.T) {
	for name, c := range map[string]struct{ planned, want owners }{
		"fewest":               {owners{"a": {0, 1, 2}, "b": {3, 4}, "c": {5}}, owners{"a": {1, 2}, "b": {3, 4}, "c": {0, 5}}},
		"tie":                  {owners{"a": {0, 1, 2}, "b": {3}, "c": {4}}, owners{"a": {1, 2}, "b": {0, 3}, "c": {4}}},
		"instead of a move":    {owners{"a": {0}, "b": {1}, "c": {2, 3}}, owners{"a": {1}, "b": {0}, "c": {2, 3}}},
		"no move to replace":   {owners{"a": {0}, "b": {3}, "c": {1, 2}}, owners{"a": nil, "b": {0, 3}, "c": {1, 2}}},
		"balanced with a move": {owners{"a": {0, 2}, "b": {1}, "c": {3, 4}}, owners{"a": {2}, "b": {0, 1}, "c": {3, 4}}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, Config{HonorRefusals: true})
			l.protocol, l.passive = eager(fixed(&c.planned)), true
			a := l.memberWith("a", refusesFirst, 0, 1, 2)
			wantOwners(t, l.rebalance(int32(c.planned.count()), a, l.member("c"), l.member("b")), c.want)
		})
	}
}

// Member a owns partitions 0 and 1 of topics s and t, and refuses t[0]. The assignor gives b the rest.
func TestRefusalMovesEqualPartitionNumbersTogether(t *testing.T) {
	for name, c := range map[string]struct {
		s, t  []int32 // planned for a
		limit int32   // b's MaxPartitions
		want  string  // for a
	}{
		"pair":                    {s: []int32{0, 1}, t: []int32{0, 1}, want: "[{s [1]} {t [1]}]"},
		"no pair":                 {s: []int32{1, 2}, t: []int32{0, 1}, want: "[{s [1 2]} {t [1]}]"},
		"in exchange for a pair":  {s: []int32{0, 2}, t: []int32{0, 2}, want: "[{s [1 2]} {t [1 2]}]"},
		"no room for the pair":    {s: []int32{0, 1}, t: []int32{0, 1}, limit: 5, want: "[{s [0 1]} {t [0 1]}]"},
		"no room, pair by chance": {s: []int32{0, 1, 2}, t: []int32{0, 1}, limit: 4, want: "[{s [0 1 2]} {t [1]}]"},
	} {
		g := refusingGroup([]string{"s", "t"})
		g.Members = g.Members[:2]
		g.Members[1].MaxPartitions = c.limit
		plan, err := assignHonoringRefusals(g, assign.New("fixed", func(assign.Group) (plan assign.Plan, _ error) {
			for topic, numbers := range map[string][]int32{"s": c.s, "t": c.t} {
				for n := range int32(4) {
					plan.Give("b", topic, n)
				}
				for _, n := range numbers {
					plan.Move(topic, n, "a")
				}
			}
			return plan, nil
		}))
		if got := fmt.Sprint(plan.Assignment["a"]); err != nil || got != c.want {
			t.Errorf("%s: got %s for a and error %v, want %s", name, got, err, c.want)
		}
	}
}

func TestRefusalDoesNotLeaveHalfAPairWaitingForAWarmUp(t *testing.T) {
	r := &Rebalance{group: refusingGroup([]string{"s", "t"}), in: Input{Protocol: cooperative(sharing{})}}
	r.warm.add(&r.group.Members[1], memberbytes.JoinNote{Warms: true})
	sent := r.delayForWarmUps(assign.Plan{Assignment: assign.Assignment{"b": r.group.Members[0].Owned}})
	if got, want := fmt.Sprint(sent.Assignment["b"]), "[{s [0]} {t [0]}]"; got != want {
		t.Errorf("got %s moving at once, want %s", got, want)
	}
}

func TestTheAssignorsPlanStandsWithoutHonorRefusals(t *testing.T) {
	l, target := newLeader(t, Config{}), owners{"me": {0}, "you": {1}}
	l.protocol = cooperative(fixed(&target))
	refusing := l.memberWith("me", refusesFirst)
	wantOwners(t, l.rebalance(2, refusing, l.member("you")), target)
}

func TestRefusalIsNotBlockedByATopicOfAnotherSize(t *testing.T) {
	for _, size := range []int32{1, 2} {
		g := refusingGroup([]string{"t"})
		g.Topics = append(g.Topics, assign.Topic{Name: "u", Partitions: size})
		g.Members[0].Topics = []string{"t", "u"}
		plan, err := assignHonoringRefusals(g, assign.Range())
		if owner, _ := plan.Owner("t", 0); err != nil || owner != "b" {
			t.Errorf("got %v and error %v, want t[0] on b", plan.Assignment, err)
		}
	}
}

func TestRefusalIsHonoredIfTheAssignorFails(t *testing.T) {
	l := newLeader(t, Config{HonorRefusals: true})
	l.protocol = cooperative(unavailable)
	wantOwners(t, l.rebalance(2, l.memberWith("me", refusesFirst, 0), l.member("you", 1)), owners{"me": nil, "you": {1}})
	wantOwners(t, l.rebalance(2, l.memberWith("me", refusesFirst), l.member("you", 1)), owners{"me": nil, "you": {0, 1}})

	l = newLeader(t, Config{HonorRefusals: true})
	l.protocol = cooperative(assign.Partial(unavailable)) // its fallback would not assign a revoked partition
	wantOwners(t, l.rebalance(2, l.memberWith("me", refusesFirst, 0), l.member("you", 1)), owners{"me": {0}, "you": {1}})
}
