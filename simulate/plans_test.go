package simulate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

// The first member to join leads through all rebalances that other members trigger.
func TestTheFirstMemberLeadsWhoeverJoins(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 7}}, func(t *T, c *Cluster) {
		first := c.Host("first").Hook(balanced)
		awaitLeader(t, first)
		second, third := c.Host("second").Hook(balanced), c.Host("third").Hook(balanced)
		awaitShare(t, c, first, second, third)
		time.Sleep(time.Minute)
		for _, k := range []*Hooked{first, second, third} {
			if n := len(owned(k)); n < 2 || n > 3 {
				t.Errorf("a member has %d of 7 partitions, want 2 or 3", n)
			}
		}
		if terms := first.Events(member.EventLeading); awaitLeader(t, first, second, third) != first || len(terms) != 1 {
			t.Errorf("the first member had %d terms, want it to lead in one", len(terms))
		}
		if elected := append(second.Events(member.EventElected), third.Events(member.EventElected)...); len(elected) > 0 {
			t.Errorf("a follower was elected (%+v), want only the first member to be", elected)
		}
	})
}

// Members beyond the partition count are idle until they take over.
func TestIdleMembersTakeOver(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 2}}, func(t *T, c *Cluster) {
		var busy, idle []*Hooked
		members := []*Hooked{c.Host("a").Hook(balanced), c.Host("b").Hook(balanced), c.Host("c").Hook(balanced), c.Host("d").Hook(balanced)}
		time.Sleep(time.Minute)
		for _, k := range members {
			if len(owned(k)) == 1 {
				busy = append(busy, k)
			} else {
				idle = append(idle, k)
			}
		}
		if len(busy) != 2 || len(owned(idle[0]))+len(owned(idle[1])) != 0 {
			t.Fatalf("%d members have one partition, want 2", len(busy))
		}
		kept := owned(busy[1])
		busy[0].Close()
		busy[0].Client.Close()
		time.Sleep(time.Minute)
		if !slices.Equal(owned(busy[1]), kept) || len(owned(idle[0]))+len(owned(idle[1])) != 1 {
			t.Errorf("the other busy member had %v and has %v, and the idle members have %v and %v; want only one partition to move, to an idle member", kept, owned(busy[1]), owned(idle[0]), owned(idle[1]))
		}
	})
}

// firstTakesAll assigns every partition to the member whose ID sorts first, which no standard assignor does.
var firstTakesAll = assign.New("first-takes-all", func(g assign.Group) (assign.Plan, error) {
	plan := assign.NewPlan(g)
	first := plan.Assignment.Members()[0]
	for _, topic := range g.Topics {
		for p := range topic.Partitions {
			plan.Give(first, topic.Name, p)
		}
	}
	return plan, nil
})

func TestMembersGetTheAssignmentOfACustomAssignor(t *testing.T) {
	for name, protocol := range map[string]member.Protocol{
		"cooperative": {Assignor: firstTakesAll},
		"eager":       {Assignor: firstTakesAll, Eager: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Setup{}, func(t *T, c *Cluster) {
				var members []*Hooked
				for _, name := range []string{"a", "b", "c"} {
					members = append(members, c.Host(name).Hook(member.HooksConfig{Protocols: []member.Protocol{protocol}}))
				}
				time.Sleep(time.Minute)
				slices.SortFunc(members, func(a, b *Hooked) int { return strings.Compare(idOf(a), idOf(b)) })
				if len(owned(members[0])) != 4 || len(owned(members[1]))+len(owned(members[2])) != 0 {
					t.Errorf("got %v, %v and %v, want the first member by ID to own all partitions", owned(members[0]), owned(members[1]), owned(members[2]))
				}
			})
		})
	}
}

// OnPlan assigns partition 3 to the labeled member, overriding the assignor.
func TestMembersGetThePlanThatOnPlanChanged(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		cfg := balanced
		cfg.OnPlan = func(_ context.Context, round member.Rebalance) (assign.Plan, error) {
			plan := round.Proposed
			for _, m := range round.Problem.Members {
				if m.Labels["canary"] == "yes" {
					plan.Move("t", 3, m.ID)
				}
			}
			return plan, nil
		}
		a, b := c.Host("a").Hook(cfg), c.Host("b").Hook(cfg)
		awaitShare(t, c, a, b)
		cfg.Traits.Labels = map[string]string{"canary": "yes"}
		canary := c.Host("canary").Hook(cfg)
		awaitShare(t, c, a, b, canary)
		if !slices.Contains(owned(canary), 3) {
			t.Errorf("the canary has %v, want partition 3", owned(canary))
		}
	})
}

func TestAVetoLeavesAssignmentsUntouched(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		var veto atomic.Bool
		cfg := balanced
		cfg.OnPlan = func(_ context.Context, round member.Rebalance) (assign.Plan, error) {
			if veto.Load() {
				return assign.Plan{}, member.ErrVeto
			}
			return round.Proposed, nil
		}
		leader := c.Host("leader").Hook(cfg)
		awaitLeader(t, leader)
		other := c.Host("other").Hook(cfg)
		awaitShare(t, c, leader, other)
		time.Sleep(time.Minute)
		before := fmt.Sprint(owned(leader), owned(other))

		veto.Store(true)
		late := c.Host("late").Hook(cfg)
		time.Sleep(time.Minute)
		if after := fmt.Sprint(owned(leader), owned(other)); after != before || len(owned(late)) != 0 {
			t.Errorf("the members had %s and have %s, and the late member has %v; want no change", before, after, owned(late))
		}
		if vetoed := leader.Events(member.EventVetoed); len(vetoed) == 0 || !errors.Is(vetoed[0].Err, member.ErrVeto) {
			t.Errorf("got the events %v, want one with ErrVeto", vetoed)
		}
	})
}

func TestAPlanThatBreaksTheRulesIsNotSent(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		cfg := balanced
		cfg.OnPlan = func(_ context.Context, round member.Rebalance) (assign.Plan, error) {
			return assign.NewPlan(round.Problem), nil // assigns no partitions
		}
		leader := c.Host("leader").Hook(cfg)
		awaitShare(t, c, leader)
		if fallbacks := leader.Events(member.EventFallback); len(fallbacks) == 0 || !errors.Is(fallbacks[0].Err, assign.ErrInvalidPlan) {
			t.Errorf("got the events %v, want one with ErrInvalidPlan", fallbacks)
		}
	})
}

// The membership does not change: the load alone makes the leader trigger a rebalance.
func TestAPersistentlyUnevenLoadTriggersARebalance(t *testing.T) {
	simulate(t, Setup{}, func(t *T, c *Cluster) {
		var heavy atomic.Pointer[[]int32]
		heavy.Store(new([]int32))
		cfg := balanced
		cfg.Weights = func(context.Context, []assign.Topic) (map[string][]float64, error) {
			weights := []float64{1, 1, 1, 1}
			for _, p := range *heavy.Load() {
				weights[p] = 10
			}
			return map[string][]float64{"t": weights}, nil
		}
		cfg.ReplanOnLoad, cfg.ReplanInterval = member.LoadPolicy{Every: 10 * time.Second, Looks: 2}, time.Minute
		leader := c.Host("leader").Hook(cfg)
		awaitLeader(t, leader)
		other := c.Host("other").Hook(cfg)
		awaitShare(t, c, leader, other)
		time.Sleep(10 * time.Minute)
		rebalances, both := len(leader.Events(member.EventPlanned)), slices.Clone(owned(other))
		heavy.Store(&both) // the other member has all the load from here on
		time.Sleep(10 * time.Minute)
		if its := owned(other); len(its) != 2 || slices.Contains(its, both[0]) == slices.Contains(its, both[1]) {
			t.Errorf("of the heavy partitions %v the members have %v and %v, want one each", both, owned(leader), its)
		}
		if planned := leader.Events(member.EventPlanned)[rebalances:]; len(planned) == 0 || !strings.Contains(planned[0].Reason, "forced: the highest member load is") {
			t.Errorf("got the rebalances %+v, want one forced by the load", planned)
		}
	})
}

// MaxPartitions is sent to the leader in the subscription. If all members are full, the leader reports the excess.
func TestAMemberGetsAtMostMaxPartitions(t *testing.T) {
	simulate(t, Setup{Topics: map[string]int32{"t": 6}}, func(t *T, c *Cluster) {
		leader := c.Host("leader").Hook(balanced)
		awaitLeader(t, leader)
		cfg := balanced
		cfg.Traits.MaxPartitions = 1
		small := c.Host("small").Hook(cfg)
		awaitShare(t, c, leader, small)
		time.Sleep(time.Minute)
		if unmet := lastOf(leader, member.EventPlanned).Plan.Unmet; len(owned(small)) != 1 || len(owned(leader)) != 5 || len(unmet) > 0 {
			t.Errorf("the small member has %v, the leader has %v, and %v are unmet; want 1, 5 and none", owned(small), owned(leader), unmet)
		}

		// The leader now accepts only three, so two of six partitions exceed the limits.
		if err := leader.SetTraits(member.Traits{MaxPartitions: 3}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		unmet := lastOf(leader, member.EventPlanned).Plan.Unmet
		if len(unmet) != 2 || slices.ContainsFunc(unmet, func(u assign.Unmet) bool { return u.Constraint != assign.ConstraintMaxPartitions }) {
			t.Errorf("got the unmet constraints %v, want MaxPartitions for two partitions", unmet)
		}
		awaitShare(t, c, leader, small)
	})
}
