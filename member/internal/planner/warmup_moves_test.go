package planner

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/groupmeta"
)

// preparing returns a member with a WarmUp of one minute that owns nothing.
func (l *leader) preparing(id string, traits memberbytes.Traits, warming ...memberbytes.WarmUp) joinedMember {
	l.t.Helper()
	userData, err := groupmeta.EncodeTraits(traits)
	if err == nil {
		userData, err = memberbytes.AddJoinNote(userData, memberbytes.JoinNote{Warms: true, Warming: warming, WarmUpMillis: 60_000}, -1)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	return joined(id, groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, nil, l.generation, userData))
}

func warmUpOfFirst(since int64, ready bool) memberbytes.WarmUp {
	return memberbytes.WarmUp{Partitions: memberbytes.Partitions{"t": {0}}, Since: since, Ready: ready}
}

func TestTheLeaderRebalancesIfAWarmUpIsNotReportedInTime(t *testing.T) {
	l, draining := newLeader(t, Config{}), memberbytes.Traits{Draining: true}
	wantShare(t, l.rebalance(1, l.memberWith("me", draining, 0), l.preparing("b", memberbytes.Traits{})), "me", 1)
	if got := l.adopted.FollowUps(time.Second); len(got) != 1 || got[0].After != 61*time.Second {
		t.Errorf("got follow-ups %v, want one after WarmUp and a heartbeat", got)
	}
	wantShare(t, l.rebalance(1, l.memberWith("me", draining, 0), l.preparing("b", memberbytes.Traits{}, warmUpOfFirst(1, true))), "me", 0)
	l.wantFollowUp(false)
}

// b has missed the assignment that canceled its warm-up. c does not rejoin again, so it must not be kept waiting.
func TestAnOutdatedWarmUpDoesNotHideThatTheNextOwnerIsReady(t *testing.T) {
	l, draining := newLeader(t, Config{}), memberbytes.Traits{Draining: true}
	got := l.rebalance(1, l.memberWith("me", draining, 0),
		l.preparing("b", draining, warmUpOfFirst(1, false)), l.preparing("c", memberbytes.Traits{}, warmUpOfFirst(2, true)))
	wantShare(t, got, "me", 0)
}

// A passive leader could not trigger the rebalance that moves the partition on.
func TestAPassiveLeaderDoesNotDivertAPartitionToFinishItsWarmUp(t *testing.T) {
	l := newLeader(t, Config{})
	l.protocol = cooperative(assign.New("to-me", func(assign.Group) (plan assign.Plan, _ error) {
		plan.Give("me", "t", 0)
		return plan, nil
	}))
	r := l.planner.Begin(Input{Protocol: l.protocol, Settings: settings, Passive: true})
	r.Read([]joinedMember{l.member("me"), l.preparing("b", memberbytes.Traits{}, warmUpOfFirst(1, false))})
	r.SetBalanceInfo(kgo.BalanceInfo{Group: "g", Generation: 1, LeaderID: "me"})
	r.Balance(map[string]int32{"t": 1})
	if got := r.Sent().Assignment["me"]; len(got) != 1 || !slices.Equal(got[0].Partitions, []int32{0}) {
		t.Errorf("got assignment %v, want the partition for the assignor's choice, me", r.Sent().Assignment)
	}
}
