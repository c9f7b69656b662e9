package classic

import (
	"slices"
	"testing"
)

// In the rebalance that switches a group from a cooperative protocol to an eager one, members still
// own their partitions. In later ones they have revoked them; see planner.Input.Unrevoked.

// switchToEager runs a cooperative rebalance whose assignment is the opposite of the eager assignor's.
func (l *leader) switchToEager() {
	l.t.Helper()
	l.use(cooperative)
	l.want(l.rebalance(4, l.member("me", 2, 3), l.member("you", 0, 1)), owners{"me": {2, 3}, "you": {0, 1}}, false)
	l.use(eager)
}

var ranges = owners{"me": {0, 1}, "you": {2, 3}}

func TestTheSwitchToEagerWithholdsMovingPartitions(t *testing.T) {
	for name, wasMember := range map[string]bool{"existing leader": true, "new leader": false} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, Config{})
			if l.use(eager); wasMember {
				l.switchToEager()
			}
			l.want(l.rebalance(4, l.member("me", 2, 3), l.member("you", 0, 1)), owners{"me": nil, "you": nil}, true)
			l.want(l.rebalance(4, l.member("me"), l.member("you")), ranges, false)
			l.want(l.rebalance(4, l.member("me", 0, 1), l.member("you", 2, 3)), ranges, false)

			l.switchToEager() // and this time nothing moves
			l.want(l.rebalance(4, l.member("me", 0, 1), l.member("you", 2, 3)), ranges, false)
		})
	}
}

func TestAMemberThatMissedTheSwitchStillOwnsItsPartitions(t *testing.T) {
	l := newLeader(t, Config{})
	l.switchToEager()
	l.rebalance(4, l.member("me", 2, 3), l.member("you", 0, 1)) // "you" misses the SyncGroup
	for range 2 {
		l.want(l.rebalance(4, l.member("me"), l.member("you", 0, 1)), owners{"me": nil, "you": {2, 3}}, true)
	}
	l.want(l.rebalance(4, l.member("me"), l.member("you", 2, 3)), ranges, false)
}

// A new leader cannot know whether the group was already eager.
func TestANewEagerLeaderReportsThatPartitionsMayBeOwned(t *testing.T) {
	l := newLeader(t, Config{})
	l.use(eager)
	l.rebalance(4, l.member("me", 2, 3), l.member("you", 0, 1))
	if want := []string{"assigning partitions that were withheld during the switch to eager rebalancing"}; !slices.Equal(l.trigger.reasons, want) {
		t.Errorf("got reasons %q, want %q", l.trigger.reasons, want)
	}
	if got, want := l.planned().Plan.Withheld, "you may still hold it"; len(got) != 4 || got[0].Reason != want {
		t.Errorf("got withheld %v, want 4 partitions, the first because %q", got, want)
	}
}

func TestALeaderThatMissedASyncDoesNotAssumeEager(t *testing.T) {
	l := newLeader(t, Config{})
	l.use(eager)
	for range 2 {
		l.rebalance(4, l.member("me"), l.member("you"))
	}
	l.use(cooperative)
	l.plan(4, l.member("me"), l.member("you")) // its SyncGroup is rejected
	l.use(eager)
	l.want(l.rebalance(4, l.member("me"), l.member("you", 0, 1)), owners{"me": nil, "you": {2, 3}}, true)
}

// kgo's range balancer claims no partitions.
func TestTheSwitchInfersOwnershipFromThePreviousAssignment(t *testing.T) {
	l := newLeader(t, Config{})
	l.switchToEager()
	members := []joinedMember{l.member("me"), l.member("you"), l.member("new")}
	l.want(l.rebalance(4, members...), owners{"me": nil, "new": nil, "you": nil}, true)
	l.want(l.rebalance(4, members...), owners{"me": {0, 1}, "new": {2}, "you": {3}}, false)
}

func TestTheSwitchWithholdsForIsolatedMembers(t *testing.T) {
	l := newLeader(t, Config{})
	l.switchToEager()
	you := unreadable
	you.MemberID = "you"
	l.want(l.rebalance(4, l.member("me", 2, 3), you), owners{"me": {2, 3}, "you": nil}, true)
	l.want(l.rebalance(4, l.member("me", 2, 3), you), owners{"me": {0, 1, 2, 3}, "you": nil}, false)
}

func TestIsolatedMembersOwnNothingOnceTheGroupIsKnownToBeEager(t *testing.T) {
	l := newLeader(t, Config{})
	l.use(eager)
	bad := unreadable
	l.want(l.rebalance(4, l.member("me"), bad), owners{"me": nil, "bad": nil}, true)
	for _, bad.MemberID = range []string{"bad", "worse"} {
		l.want(l.rebalance(4, l.member("me"), bad), owners{"me": {0, 1, 2, 3}, bad.MemberID: nil}, false)
	}
}
