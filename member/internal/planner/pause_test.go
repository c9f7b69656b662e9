package planner

import (
	"slices"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// pausable returns a member that supports pause requests, as a member.Member does.
func (l *leader) pausable(id string, owned ...int32) joinedMember {
	userData, _ := memberbytes.AddJoinNote(memberbytes.AddAble(nil, -1), memberbytes.JoinNote{Eager: l.protocol.NeedsEagerNote()}, -1)
	return joined(id, groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, inT(owned...), l.generation, userData))
}

// requester returns a client that joins to pause the group.
func (l *leader) requester(id string) joinedMember {
	return joined(id, groupmeta.EncodeSubscription(l.protocol.Name, nil, nil, -1, memberbytes.PauseNote{Asks: 1}.Encode()))
}

// response returns what a requester was sent in the last rebalance.
func (l *leader) response(id string) memberbytes.PauseAnswer {
	l.t.Helper()
	for _, a := range l.adopted.pauseResponses() {
		if a.MemberID != id {
			continue
		}
		decoded, err := memberbytes.Assignment(a.MemberAssignment)
		response, ok := memberbytes.ParsePauseAnswer(decoded.UserData)
		if err != nil || !ok || len(decoded.Topics) > 0 {
			l.t.Errorf("got assignment %q for %s, want a pause response without partitions", a.MemberAssignment, id)
		}
		return response
	}
	l.t.Fatalf("got no pause response for %s, want one", id)
	return memberbytes.PauseAnswer{}
}

func (l *leader) wantPaused(id string, want bool) {
	l.t.Helper()
	if got := l.response(id); got.Paused != want {
		l.t.Errorf("generation %d: got response %+v for %s, want Paused %t", l.generation, got, id, want)
	}
}

func TestAGroupIsPausedWhileTheRequesterIsAMember(t *testing.T) {
	plans := 0
	l := newLeader(t, Config{})
	l.protocol = cooperative(assign.New("counting", func(g assign.Group) (assign.Plan, error) {
		plans++
		return assign.Keep(g), nil
	}))
	before := l.rebalance(4, l.pausable("me"), l.pausable("you"))
	wantCount(t, before, 4)

	wantCount(t, l.rebalance(4, l.pausable("me", before["me"]...), l.pausable("you", before["you"]...), l.requester("ctl")), 0)
	l.wantPaused("ctl", false)

	// One member missed its assignment, and still owns its partitions.
	wantCount(t, l.rebalance(4, l.pausable("me"), l.pausable("you", before["you"]...), l.requester("ctl")), 0)
	l.wantPaused("ctl", false)

	wantCount(t, l.rebalance(4, l.pausable("me"), l.pausable("you"), l.requester("ctl"), l.requester("other")), 0)
	l.wantPaused("ctl", true)
	l.wantPaused("other", false)

	wantOwners(t, l.rebalance(4, l.pausable("me"), l.pausable("you")), before)
	if plans != 1 {
		t.Errorf("got %d calls of the assignor, want 1", plans)
	}
	if planned := l.eventsOf(events.Planned); planned[1].Reason != "paused ctl" || planned[4].Reason != "resumed" {
		t.Errorf("got reasons %q and %q, want \"paused ctl\" and \"resumed\"", planned[1].Reason, planned[4].Reason)
	}
}

func TestACrashDuringAPauseMovesOnlyThatMembersPartitions(t *testing.T) {
	l := newLeader(t, Config{})
	before := l.rebalance(6, l.pausable("me"), l.pausable("you"), l.pausable("they"))
	l.rebalance(6, l.pausable("me", before["me"]...), l.pausable("you", before["you"]...), l.pausable("they", before["they"]...), l.requester("ctl"))
	l.rebalance(6, l.pausable("me"), l.pausable("you"), l.requester("ctl"))
	l.wantPaused("ctl", true)

	got := l.rebalance(6, l.pausable("me"), l.pausable("you"))
	wantCount(t, got, 6)
	for _, id := range []string{"me", "you"} {
		if !groupmeta.Subset(inT(before[id]...), inT(got[id]...)) {
			t.Errorf("got %v for %s, want it to keep %v", got[id], id, before[id])
		}
	}
}

// Eager members claim their previous partitions, but have already revoked them.
func TestAnEagerGroupPausesInOneRebalance(t *testing.T) {
	l := newLeader(t, Config{})
	l.protocol = eager(assign.Balanced{})
	l.rebalance(4, l.pausable("me"))
	before := l.rebalance(4, l.pausable("me", 0, 1, 2, 3), l.pausable("you"))
	wantCount(t, before, 4)
	wantCount(t, l.rebalance(4, l.pausable("me", before["me"]...), l.pausable("you", before["you"]...), l.requester("ctl")), 0)
	l.wantPaused("ctl", true)
	wantOwners(t, l.rebalance(4, l.pausable("me"), l.pausable("you")), before)
}

// Any member may become the leader, and one without support would end the pause.
func TestAPauseIsRejectedUnlessAllMembersSupportIt(t *testing.T) {
	for name, other := range map[string]func(l *leader, id string, owned ...int32) joinedMember{
		"first release":       (*leader).member,
		"unreadable metadata": func(_ *leader, id string, _ ...int32) joinedMember { return joined(id, unreadable) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, Config{})
			before := l.rebalance(4, l.pausable("me"), other(l, "you"))
			got := l.rebalance(4, l.pausable("me", before["me"]...), other(l, "you", before["you"]...), l.requester("ctl"))
			if response := l.response("ctl"); response.Paused || !slices.Equal(response.Unable, []string{"you"}) {
				t.Errorf("got response %+v, want a rejection that names you", response)
			}
			if len(got["me"]) == 0 {
				t.Errorf("got assignment %v, want partitions for me", got)
			}
		})
	}
}

func TestOnlyARequestWithoutTopicsPausesTheGroup(t *testing.T) {
	l := newLeader(t, Config{})
	idle := joined("you", groupmeta.EncodeSubscription(l.protocol.Name, nil, nil, -1, memberbytes.AddAble(nil, -1)))
	subscribed := joined("you", groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, nil, -1, memberbytes.PauseNote{Asks: 1}.Encode()))
	for _, you := range []joinedMember{idle, subscribed} {
		wantCount(t, l.rebalance(4, l.pausable("me"), you), 4)
	}
}
