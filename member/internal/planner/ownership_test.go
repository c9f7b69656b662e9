package planner

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

func TestAnIsolatedMemberDelaysUnclaimedPartitionsByOneRebalance(t *testing.T) {
	l := newLeader(t, Config{})
	got := l.rebalance(6, l.member("me", 0, 1), joined("bad", unreadable))
	wantOwners(t, got, owners{"me": {0, 1}, "bad": nil})
	l.wantFollowUp(true)
	if got := l.eventsOf(events.Isolated); len(got) != 1 || got[0].Subject != "bad" || got[0].Err == nil {
		t.Errorf("got Isolated events %+v, want one for bad, with an error", got)
	}
	const reason = "bad has unreadable metadata"
	if got := l.eventsOf(events.Planned); len(got) != 1 || len(got[0].Plan.Withheld) != 4 || !strings.Contains(got[0].Plan.Withheld[0].Reason, reason) {
		t.Errorf("got Planned events %+v, want one that withholds 4 partitions because %s", got, reason)
	}

	for range 3 {
		got = l.rebalance(6, l.member("me", got["me"]...), joined("bad", unreadable))
		wantShare(t, got, "me", 6)
		l.wantFollowUp(false)
	}
	// It cannot own anything after rejoining under a new ID either.
	wantShare(t, l.rebalance(8, l.member("me", got["me"]...), joined("bad-2", unreadable)), "me", 8)
	l.wantFollowUp(false)
}

func TestAnIsolatedMemberInACrashLoopDelaysNothing(t *testing.T) {
	l := newLeader(t, Config{})
	l.rebalance(6, l.member("me"), joined("bad", unreadable))
	for i := range 5 {
		wantShare(t, l.rebalance(6, l.member("me"), joined(fmt.Sprint("bad-", i), unreadable)), "me", 6)
		l.wantFollowUp(false)
	}
}

func TestANewlyIsolatedMemberMayStillOwnItsPartitions(t *testing.T) {
	l := newLeader(t, Config{})
	first := l.rebalance(6, l.member("me"), l.member("other"))
	wantShare(t, first, "me", 3)
	wantShare(t, first, "other", 3)
	wantOwners(t, l.rebalance(6, l.member("me", first["me"]...), joined("other", unreadable)), owners{"me": first["me"], "other": nil})
	l.wantFollowUp(true)
	wantShare(t, l.rebalance(6, l.member("me", first["me"]...), joined("other", unreadable)), "me", 6)
	l.wantFollowUp(false)

	// A static member keeps its partitions when its member ID changes.
	got := l.rebalance(6, l.member("me"), static("i", l.member("static-1")))
	wantShare(t, l.rebalance(6, l.member("me", got["me"]...), static("i", joined("static-2", unreadable))), "me", 3)
	l.wantFollowUp(true)
}

func TestMalformedMembersDoNotFailARebalance(t *testing.T) {
	l := newLeader(t, Config{})
	for range 2 { // including the leader
		wantOwners(t, l.rebalance(4, joined("me", unreadable), joined("bad", nil)), owners{"me": nil, "bad": nil})
		l.wantFollowUp(false)
	}

	got := l.rebalance(4, l.member("me"), l.member("me"), l.member(""), joined("large", make([]byte, memberbytes.MaxSubscription+1)))
	wantOwners(t, got, owners{"me": {0, 1, 2, 3}, "large": nil})
	if isolated := l.eventsOf(events.Isolated); !errors.Is(isolated[len(isolated)-1].Err, memberbytes.ErrSubscriptionSize) {
		t.Errorf("got %v, want ErrSubscriptionSize", isolated[len(isolated)-1].Err)
	}

	claims := append(inT(-1, 99, 0, 0), assign.TopicPartitions{Topic: "", Partitions: []int32{1}})
	got = l.rebalance(4, l.member("me", 0, 1), joined("odd", groupmeta.EncodeSubscription(l.protocol.Name, []string{"", "t", "a b"}, claims, 99, nil)))
	if fallbacks := l.eventsOf(events.Fallback); len(fallbacks) > 0 || got.count() == 0 {
		t.Errorf("got assignment %v and Fallback events %v, want partitions and no events", got, fallbacks)
	}
}

// Such claims are normal after a change, so their members are not isolated.
func TestInvalidClaimsAreDroppedIndividually(t *testing.T) {
	l := newLeader(t, Config{})
	l.generation = 7
	stale := append([]assign.TopicPartitions{{Topic: "deleted", Partitions: []int32{0, 1}}}, inT(-1, 1, 2, 99)...)
	you := joined("you", groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, stale, 6, nil))
	want := owners{"me": {0, 1}, "you": {2, 3}}
	wantOwners(t, l.rebalance(4, l.member("me", 0, 1), you), want)
	l.wantFollowUp(false)

	// Both claim partition 1 in the same generation.
	wantOwners(t, l.rebalance(4, l.member("me", 0, 1), l.member("you", 1, 2)), want)
	l.wantFollowUp(false)
	if got := append(l.eventsOf(events.Isolated), l.eventsOf(events.Fallback)...); len(got) > 0 {
		t.Errorf("got %v, want no Isolated or Fallback event", got)
	}
}

// Members revoke their partitions only after the SyncGroup of that rebalance.
func TestNoPartitionGetsTwoOwnersInTheSwitchToAnEagerProtocol(t *testing.T) {
	withheld, moved := owners{"me": {0}, "you": nil}, owners{"me": {0}, "you": {1}}
	for name, steps := range map[string][]struct {
		claims []int32 // of me
		want   owners
	}{
		"with claims":      {{[]int32{0, 1}, withheld}, {[]int32{0}, moved}},
		"without claims":   {{nil, withheld}, {nil, moved}},
		"SyncGroup missed": {{[]int32{0, 1}, withheld}, {[]int32{0, 1}, withheld}, {[]int32{0}, moved}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, Config{})
			l.rebalance(2, l.member("me"))
			l.protocol = eager(fixed(&moved))
			for _, step := range steps {
				wantOwners(t, l.rebalance(2, l.member("me", step.claims...), l.member("you")), step.want)
				l.wantFollowUp(step.want.count() < 2)
			}
		})
	}
}

func TestAnEagerGroupMovesPartitionsInOneRebalance(t *testing.T) {
	l := newLeader(t, Config{})
	l.protocol = eager(assign.Balanced{})
	l.rebalance(4, l.member("me"))
	l.wantFollowUp(false)
	wantCount(t, l.rebalance(4, l.member("me", 0, 1, 2, 3), l.member("you")), 4)
	l.wantFollowUp(false)
}

// It could not trigger the rebalance that assigns them.
func TestAPassiveLeaderWithholdsNothingForAnIsolatedMember(t *testing.T) {
	l := newLeader(t, Config{})
	l.passive = true
	wantShare(t, l.rebalance(4, l.member("me"), joined("bad", unreadable)), "me", 4)
}
