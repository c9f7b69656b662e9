package planner

import (
	"context"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func (l *leader) memberWithNote(id string, note memberbytes.JoinNote) joinedMember {
	userData, err := memberbytes.AddJoinNote(nil, note, -1)
	if err != nil {
		l.t.Fatal(err)
	}
	return joined(id, groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, nil, l.generation, userData))
}

// partialAssignor gives partition n to the nth member.
var partialAssignor = assign.Partial(assign.New("one-each", func(g assign.Group) (assign.Plan, error) {
	plan := assign.NewPlan(g)
	for n, m := range g.Members {
		plan.Give(m.ID, "t", int32(n))
	}
	return plan, nil
}))

func TestAPassiveLeaderIgnoresWarmUps(t *testing.T) {
	l := newLeader(t, Config{})
	l.protocol, l.passive = cooperative(partialAssignor), true
	note := memberbytes.JoinNote{Warms: true, Warming: []memberbytes.WarmUp{{Partitions: memberbytes.Partitions{"t": {0}}}}}
	wantOwners(t, l.rebalance(4, l.member("me"), l.memberWithNote("b", note)), owners{"me": {0}, "b": {1}})
	l.wantFollowUp(false)
}

func TestHoldAndVetoAssignNothingNewForAPartialAssignor(t *testing.T) {
	cfg, veto := holdPods, false
	cfg.OnPlan = func(_ context.Context, p Proposal) (assign.Plan, error) {
		if veto {
			return assign.Plan{}, ErrVeto
		}
		return assign.Plan{Assignment: p.Proposed.Assignment}, nil // without Partial
	}
	l := newLeader(t, cfg)
	l.protocol = cooperative(partialAssignor)
	wantOwners(t, l.rebalance(6, l.pod("me", "p0"), l.pod("b", "p1")), owners{"me": {0}, "b": {1}})
	wantOwners(t, l.rebalance(6, l.pod("me", "p0", 0)), owners{"me": {0}})
	veto = true
	wantOwners(t, l.rebalance(6, l.pod("me", "p0", 0), l.pod("b2", "p1"), l.pod("c", "p2")), owners{"me": {0}, "b2": {1}, "c": nil})
	if fallbacks := l.eventsOf(events.Fallback); len(fallbacks) > 0 {
		t.Errorf("got a fallback for %v, want none", fallbacks[0].Err)
	}
}

// Data has priority: the moves whose list does not fit next to it are ordinary ones.
func TestPlanDataAndWarmUpsShareTheSizeLimit(t *testing.T) {
	data := strings.Repeat("\xff", groupmeta.MaxAssignmentData)
	for partitions, warm := range map[int32]bool{200: true, 1200: false} {
		l := newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
			p.Proposed.Data = map[string][]byte{"b": []byte(data)}
			return p.Proposed, nil
		}})
		all := l.rebalance(partitions, l.member("me"))["me"]
		sent := l.sync(partitions, l.member("me", all...), l.memberWithNote("b", memberbytes.JoinNote{Warms: true}))
		got, err := groupmeta.DecodeAssignment(sent["b"])
		withheld := len(l.adopted.Sent().Withheld)
		if err != nil || string(got.Data) != data || len(got.WarmUp) > 0 != warm || withheld == 0 != warm {
			t.Errorf("%d partitions: got %d bytes, %d warm-ups, %d withheld and error %v; want %d bytes, and a warm move: %t",
				partitions, len(got.Data), len(got.WarmUp), withheld, err, len(data), warm)
		}
	}
}

func TestOnlyAPartialAssignorLeavesPartitionsUnassigned(t *testing.T) {
	target := owners{"me": {0}}
	for _, c := range []struct {
		assignor        assign.Assignor
		want, fallbacks int
	}{{assign.Partial(fixed(&target)), 1, 0}, {fixed(&target), 3, 1}} {
		l := newLeader(t, Config{})
		l.protocol, target = cooperative(c.assignor), owners{"me": {0}}
		got := l.rebalance(3, l.member("me"))
		wantCount(t, got, c.want)
		target = owners{"nobody": {0}}
		wantOwners(t, l.rebalance(3, l.member("me", got["me"]...)), got)
		if got := l.eventsOf(events.Fallback); len(got) != c.fallbacks+1 {
			t.Errorf("got Fallback events %v, want %d", got, c.fallbacks+1)
		}
	}
}

func TestTheLeaderAnnouncesItselfOnlyOnRequestAndToOurMembers(t *testing.T) {
	for _, announce := range []bool{false, true} {
		l := newLeader(t, Config{})
		l.announce = func() bool { return announce }
		with := func(id string, userData []byte) joinedMember {
			return joined(id, groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, nil, -1, userData))
		}
		assignments := l.sync(2, with("me", nil), with("ours", memberbytes.JoinNote{}.Encode(-1)), with("plain", nil), with("foreign", []byte("other data")))
		for id, isTold := range map[string]bool{"me": announce, "ours": announce, "plain": false, "foreign": false} {
			var want [2]string
			if isTold {
				want = [2]string{"me", "first"}
			}
			got, err := groupmeta.DecodeAssignment(assignments[id])
			if err != nil || [2]string{got.Leader, got.Reason} != want {
				t.Errorf("%s got %+v and error %v, want the leader and reason %q", id, got, err, want)
			}
		}
	}
}

func TestAnnouncementOmitsALongReasonInALargeGroup(t *testing.T) {
	r := &Rebalance{in: Input{Announce: func() bool { return true }}}
	r.info.LeaderID = "me"
	r.causes = []events.Cause{{Kind: events.CauseForced, Detail: strings.Repeat("x", 400)}}
	for members, want := range map[int]string{100: r.Reason(), 1000: ""} {
		if got := r.announcement(members); got.Leader != "me" || got.Reason != want {
			t.Errorf("%d members: got %+v, want the leader and the reason %q", members, got, want)
		}
	}
}
