package planner

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

var holdPods = Config{Hold: Hold{For: time.Minute, Label: "pod"}}

func pod(name string) memberbytes.Traits {
	return memberbytes.Traits{Labels: map[string]string{"pod": name}}
}

func (l *leader) pod(id, name string, owned ...int32) joinedMember {
	return l.memberWith(id, pod(name), owned...)
}

func TestHoldReservesThePartitionsOfARestartingMember(t *testing.T) {
	for name, protocol := range map[string]groupmeta.Protocol{"cooperative": cooperative(assign.Balanced{}), "eager": eager(assign.Balanced{})} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLeader(t, holdPods)
				l.protocol = protocol
				first := l.rebalance(6, l.pod("me", "p0"), l.pod("b", "p1"), l.pod("c", "p2"))
				me, b, c := first["me"], first["b"], first["c"]

				got := l.rebalance(6, l.pod("me", "p0", me...), l.pod("c", "p2", c...))
				wantOwners(t, got, owners{"me": me, "c": c})
				wantCount(t, got, 4)
				if e := l.planned(); len(e.Plan.Withheld) != 2 || e.Stats.Withheld != 2 || e.Stats.MovedPartitions != 0 || e.Reason != "left b" {
					t.Errorf("got withheld %v, stats %+v and reason %q; want 2 withheld, none moved, and \"left b\"", e.Plan.Withheld, e.Stats, e.Reason)
				}

				time.Sleep(30 * time.Second)
				wantOwners(t, l.rebalance(6, l.pod("me", "p0", me...), l.pod("c", "p2", c...), l.pod("new", "p3")), owners{"me": me, "c": c, "new": nil})
				wantOwners(t, l.rebalance(6, l.pod("me", "p0", me...), l.pod("c", "p2", c...), l.pod("b2", "p1")), owners{"me": me, "c": c, "b2": b})
			})
		})
	}
}

func TestAHoldExpiresDespiteOtherRebalances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, Config{Hold: Hold{For: time.Minute}})
		me := l.rebalance(4, l.member("me"), static("i", l.member("s")))["me"]
		wantCount(t, l.rebalance(4, l.member("me", me...)), 2)
		l.wantFollowUpsAfter(time.Minute)
		time.Sleep(59 * time.Second)
		wantCount(t, l.rebalance(4, l.member("me", me...)), 2)
		l.wantFollowUpsAfter(time.Second)
		time.Sleep(time.Second)
		wantCount(t, l.rebalance(4, l.member("me", me...)), 4)
	})
}

func TestHoldSkipsUnidentifiableAndDrainingMembers(t *testing.T) {
	l := newLeader(t, holdPods)
	draining := pod("p1")
	draining.Draining = true
	got := l.rebalance(4, l.member("me"), l.member("you"), l.memberWith("drained", draining, 3))
	got = l.rebalance(4, l.member("me", got["me"]...), l.member("you", got["you"]...), l.memberWith("drained", draining))
	wantCount(t, l.rebalance(4, l.member("me", got["me"]...)), 4)
}

func TestOnPlanMayReassignReservedPartitions(t *testing.T) {
	var held []string
	cfg := holdPods
	cfg.OnPlan = func(_ context.Context, p Proposal) (assign.Plan, error) {
		held = append(held, p.Held...)
		for _, id := range p.Held {
			for _, tp := range p.Proposed.Assignment.Clone()[id] {
				for _, n := range tp.Partitions {
					p.Proposed.Move(tp.Topic, n, p.Leader)
				}
			}
		}
		return p.Proposed, nil
	}
	l := newLeader(t, cfg)
	got := l.rebalance(4, l.member("me"), l.pod("b", "p1"))
	wantCount(t, l.rebalance(4, l.member("me", got["me"]...)), 4)
	if !slices.Equal(held, []string{"b"}) {
		t.Errorf("got Held %v, want b", held)
	}
}

func TestHoldReservesNeitherClaimedNorNewPartitions(t *testing.T) {
	l := newLeader(t, holdPods)
	l.rebalance(4, l.member("me"), l.pod("b", "p1"))
	wantCount(t, l.rebalance(4, l.member("me", 0, 1, 2, 3)), 4)
	wantCount(t, l.rebalance(6, l.member("me", 0, 1, 2, 3)), 6)
}

func TestAMemberThatChangesItsLabelHasNotDeparted(t *testing.T) {
	for name, c := range map[string]struct {
		traits memberbytes.Traits
		want   int
	}{
		"another label":          {pod("p9"), 2},
		"no label":               {memberbytes.Traits{}, 2},
		"no label, and draining": {memberbytes.Traits{Draining: true}, 0},
		"another member's label": {pod("p1"), 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newLeader(t, holdPods)
				got := l.rebalance(6, l.pod("me", "p0"), l.pod("b", "p1"), l.pod("c", "p2"))
				for range 2 { // the first withholds moving partitions
					got = l.rebalance(6, l.pod("me", "p0", got["me"]...), l.pod("b", "p1", got["b"]...), l.memberWith("c", c.traits, got["c"]...))
				}
				wantShare(t, got, "c", c.want)
				wantCount(t, got, 6)
			})
		})
	}
}

func TestADuplicateLabelIsNotARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, holdPods)
		first := l.rebalance(6, l.pod("me", "p0"), l.pod("b", "p1"))
		got := l.rebalance(6, l.pod("me", "p0", first["me"]...), l.pod("b", "p1", first["b"]...), l.pod("a", "p1"))
		if slices.ContainsFunc(got["a"], func(n int32) bool { return slices.Contains(first["b"], n) }) {
			t.Errorf("got assignment %v, want none of %v for a before b has revoked them", got, first["b"])
		}
		wantShare(t, got, "b", 2)
	})
}

// OnPlan or a finished warm-up can move a reserved partition. Its new owner must revoke it before it moves back.
func TestAPartitionThatMovedDuringAHoldIsNoLongerReserved(t *testing.T) {
	cfg, giveTo := holdPods, ""
	cfg.OnPlan = func(_ context.Context, p Proposal) (assign.Plan, error) {
		if giveTo == "" {
			return p.Proposed, nil
		}
		return assign.Plan{Assignment: assign.Assignment{giveTo: {{Topic: "t", Partitions: []int32{0, 1}}}}}, nil
	}
	l := newLeader(t, cfg)
	wantOwners(t, l.rebalance(2, l.pod("me", "p0", 0), l.pod("b", "p1", 1)), owners{"me": {0}, "b": {1}})
	giveTo = "me"
	wantOwners(t, l.rebalance(2, l.pod("me", "p0", 0)), owners{"me": {0, 1}})
	giveTo = "b2"
	wantOwners(t, l.rebalance(2, l.pod("me", "p0", 0, 1), l.pod("b2", "p1")), owners{"me": nil, "b2": nil})
	wantOwners(t, l.rebalance(2, l.pod("me", "p0"), l.pod("b2", "p1")), owners{"me": nil, "b2": {0, 1}})
}

// The leader misses the SyncGroup response of the rebalance that moves a reserved partition.
func TestAReservationEndsWhenAnotherMemberClaimsThePartition(t *testing.T) {
	cfg, giveTo := holdPods, ""
	cfg.OnPlan = func(_ context.Context, p Proposal) (assign.Plan, error) {
		if giveTo != "" {
			p.Proposed.Move("t", 1, giveTo)
		}
		return p.Proposed, nil
	}
	l := newLeader(t, cfg)
	l.rebalance(3, l.pod("me", "p0", 0), l.pod("b", "p1", 1), l.pod("c", "p2", 2))
	l.rebalance(3, l.pod("me", "p0", 0), l.pod("c", "p2", 2))
	adopted := l.adopted
	giveTo = "c"
	wantOwners(t, l.rebalance(3, l.pod("me", "p0", 0), l.pod("c", "p2", 2)), owners{"me": {0}, "c": {1, 2}})
	l.adopted = adopted

	c := l.pod("c", "p2", 1, 2) // it misses the next SyncGroup response, and keeps this claim
	giveTo = "me"
	l.rebalance(3, l.pod("me", "p0", 0), c)
	giveTo = "b2"
	if got := l.rebalance(3, l.pod("me", "p0", 0), c, l.pod("b2", "p1"))["b2"]; len(got) > 0 {
		t.Errorf("the member that returned got %v, want nothing until c has revoked it", got)
	}
}

func TestTheLeaderRebalancesWhenTheFirstHoldExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, holdPods)
		l.rebalance(3, l.pod("me", "p0", 0), l.pod("b", "p1", 1), l.pod("c", "p2", 2))
		l.rebalance(3, l.pod("me", "p0", 0), l.pod("c", "p2", 2))
		time.Sleep(20 * time.Second)
		wantOwners(t, l.rebalance(3, l.pod("me", "p0", 0)), owners{"me": {0}})
		l.wantFollowUpsAfter(40 * time.Second)
		l.wantReason("restarted b2; joined d", 3, l.pod("me", "p0", 0), l.pod("b2", "p1"), l.pod("d", "p3"))
	})
}

// That member has nothing to revoke, so it would never rejoin.
func TestTheLeaderRebalancesForPartitionsThatMoveAwayFromAMemberThatReturned(t *testing.T) {
	for _, then := range []owners{{"me": {0, 1}}, {"me": {0}, "b2": {1}}} {
		l, target := newLeader(t, holdPods), owners{"me": {0}, "b": {1}}
		l.protocol = cooperative(fixed(&target))
		l.rebalance(2, l.pod("me", "p0"), l.pod("b", "p1"))
		target = then
		got := l.rebalance(2, l.pod("me", "p0", 0), l.pod("b2", "p1"))
		wantOwners(t, got, owners{"me": {0}, "b2": then["b2"]})
		l.wantFollowUp(got.count() < 2)
	}
}

func TestAMemberThatBecomesUnreadableHasNotDeparted(t *testing.T) {
	l := newLeader(t, holdPods)
	l.rebalance(2, l.pod("me", "p0", 0), l.pod("b", "p1", 1))
	for _, want := range []owners{{"me": {0}, "b": nil}, {"me": {0, 1}, "b": nil}} {
		wantOwners(t, l.rebalance(2, l.pod("me", "p0", 0), joined("b", unreadable)), want)
	}
}

func TestHoldIdentifiesAMemberByItsInstanceIDBeforeItsLabel(t *testing.T) {
	l := newLeader(t, holdPods)
	l.rebalance(2, l.member("me", 0), static("i", l.pod("b", "p1", 1)), l.member("unlabeled"))
	wantOwners(t, l.rebalance(2, l.member("me", 0), static("j", l.pod("c", "p1"))), owners{"me": {0}, "c": nil})
	if got, want := l.planned().Reason, "joined c; left b; left unlabeled"; got != want {
		t.Errorf("got reason %q, want %q", got, want)
	}
}

func TestADrainingMemberThatLeavesEarlyIsNotHeld(t *testing.T) {
	l, target, draining := newLeader(t, holdPods), owners{"me": {0}, "b": {1}}, pod("p1")
	l.protocol, draining.Draining = cooperative(fixed(&target)), true
	wantOwners(t, l.rebalance(2, l.member("me", 0), l.memberWith("b", draining, 1)), target)
	target = owners{"me": {0, 1}}
	wantOwners(t, l.rebalance(2, l.member("me", 0)), target)
}
