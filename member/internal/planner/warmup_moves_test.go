package planner

import (
	"context"
	"fmt"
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
	return l.preparingFor(time.Minute, id, traits, warming...)
}

func (l *leader) preparingFor(warmUp time.Duration, id string, traits memberbytes.Traits, warming ...memberbytes.WarmUp) joinedMember {
	l.t.Helper()
	userData, err := groupmeta.EncodeTraits(traits)
	if err == nil {
		userData, err = memberbytes.AddJoinNote(userData, memberbytes.JoinNote{Warms: true, Warming: warming, WarmUpMillis: int32(warmUp.Milliseconds())}, -1)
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

// wantNotes checks the warm-ups that members were sent, such as "b prepares [map[t:[0]]]" and "me keeps".
func (l *leader) wantNotes(want ...string) {
	l.t.Helper()
	var got []string
	for _, sent := range l.adopted.encoded.Members {
		a, err := groupmeta.DecodeAssignment(sent.MemberAssignment)
		if err != nil {
			l.t.Fatal(err)
		}
		if len(a.WarmUp) > 0 {
			got = append(got, fmt.Sprint(sent.MemberID, " prepares ", a.WarmUp))
		}
		if a.Moving {
			got = append(got, sent.MemberID+" keeps")
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		l.t.Errorf("generation %d: got the notes %q, want %q", l.generation, got, want)
	}
}

// sarama would send the note back as its sticky state.
func TestWarmUpSendsNoNoteToAnotherClient(t *testing.T) {
	l := newLeader(t, Config{})
	l.protocol = cooperative(fixed(&owners{"me": {0}}))
	owned := []assign.TopicPartitions{{Topic: "t", Partitions: []int32{0}}}
	other := joined("other", groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, owned, l.generation, nil))
	wantOwners(t, l.rebalance(1, l.preparing("me", plain), other), owners{"me": nil, "other": {0}})
	l.wantNotes("me prepares [map[t:[0]]]")
}

var plain memberbytes.Traits

func TestAPartitionStaysWithItsOwnerUntilTheNextIsReadyAndIsThenWithheld(t *testing.T) {
	for name, newLeaders := range map[string]bool{"one leader": false, "a new leader each time": true} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, Config{})
			l.protocol = cooperative(fixed(&owners{"b": {0}}))
			step := func(want owners, reason string, complete bool, members ...joinedMember) {
				t.Helper()
				if newLeaders {
					l.adopted, reason = nil, "first"
				}
				wantOwners(t, l.rebalance(1, members...), want)
				_, settled := l.adopted.Settled()
				if r := l.adopted; r.Reason() != reason || r.IsComplete() != complete || settled != complete {
					t.Errorf("generation %d: got reason %q, complete %t and settled %t; want %q and %t", l.generation, r.Reason(), r.IsComplete(), settled, reason, complete)
				}
			}
			step(owners{"me": {0}, "b": nil}, "first", false, l.member("me", 0), l.preparing("b", plain))
			l.wantNotes("b prepares [map[t:[0]]]", "me keeps")
			step(owners{"me": {0}, "b": nil}, "unknown", false, l.member("me", 0), l.preparing("b", plain, warmUpOfFirst(1, false)))
			l.wantNotes("b prepares [map[t:[0]]]", "me keeps")
			step(owners{"me": nil, "b": nil}, "warmed-up", false, l.member("me", 0), l.preparing("b", plain, warmUpOfFirst(1, true)))
			l.wantNotes("b prepares [map[t:[0]]]")
			step(owners{"me": nil, "b": {0}}, "revoked", true, l.member("me"), l.preparing("b", plain, warmUpOfFirst(1, true)))
			l.wantNotes()
			l.wantFollowUp(false)
		})
	}
}

func TestAPartitionThatNobodyConsumesDoesNotWaitForAWarmUp(t *testing.T) {
	l := newLeader(t, Config{})
	l.protocol = cooperative(fixed(&owners{"b": {0, 1}}))
	refusing := l.memberWith("me", refusesFirst, 0)
	wantOwners(t, l.rebalance(2, refusing, l.preparing("b", plain)), owners{"me": nil, "b": {1}})
	l.wantNotes()

	l, target := newLeader(t, holdPods), owners{"a": {0}}
	l.protocol = cooperative(fixed(&target))
	l.rebalance(1, l.pod("a", "p0"))
	target = owners{"b": {0}}
	l.rebalance(1, l.pod("restarted", "p0"), l.preparing("b", plain))
	l.wantNotes()
}

// A WarmUp of 0 is unknown.
func TestTheLeaderWaitsForTheShortestWarmUp(t *testing.T) {
	for range 10 { // the members are in a map
		l := newLeader(t, Config{})
		l.protocol = cooperative(fixed(&owners{"b": {0}, "c": {1}, "d": {2}}))
		l.rebalance(3, l.member("me", 0, 1, 2), l.preparingFor(time.Hour, "b", plain), l.preparingFor(time.Minute, "c", plain), l.preparingFor(0, "d", plain))
		l.wantFollowUpsAfter(time.Minute + time.Second)
	}
}

// Members b, c and d all prepare partition 0 of me, and b began first.
func TestUserCodeSeesAWarmUpAsMovedAndMayCancelIt(t *testing.T) {
	for name, c := range map[string]struct {
		to    string // or "" for a veto
		notes []string
	}{
		"accepted":     {"b", []string{"b prepares [map[t:[0]]]", "me keeps"}},
		"to its owner": {"me", nil},
		"vetoed":       {"", nil},
		"to a third":   {"d", []string{"b prepares [map[t:[0]]]", "me keeps"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, Config{OnPlan: func(_ context.Context, p Proposal) (assign.Plan, error) {
				if got := p.Problem.Ownership().Owners()["t"][0]; got != "b" {
					t.Errorf("OnPlan sees the owner %q, want b", got)
				}
				if c.to == "" {
					return assign.Plan{}, ErrVeto
				}
				p.Proposed.Move("t", 0, c.to)
				return p.Proposed, nil
			}})
			got := l.rebalance(1, l.member("me", 0), l.preparing("c", plain, warmUpOfFirst(2, false)), l.preparing("b", plain, warmUpOfFirst(1, false)), l.preparing("d", plain, warmUpOfFirst(3, false)))
			wantOwners(t, got, owners{"me": {0}, "b": nil, "c": nil, "d": nil})
			l.wantNotes(c.notes...)
		})
	}
}

func TestADivertedPartitionMovesOnOnceItsWarmUpHasFinished(t *testing.T) {
	l := newLeader(t, Config{})
	l.protocol = cooperative(fixed(&owners{"c": {0}}))
	ready := l.preparing("b", plain, warmUpOfFirst(1, true))
	wantCount(t, l.rebalance(1, l.member("me", 0), ready, l.member("c")), 0)
	l.wantFollowUp(false)
	wantShare(t, l.rebalance(1, l.member("me"), ready, l.member("c")), "b", 1)
	l.wantFollowUpsAfter(time.Second)
	wantCount(t, l.rebalance(1, l.member("me"), l.member("b", 0), l.member("c")), 0)
	wantShare(t, l.rebalance(1, l.member("me"), l.member("b"), l.member("c")), "c", 1)
}

func TestAFailedAssignorCancelsAWarmUpUnlessOnPlanDecides(t *testing.T) {
	accept := func(_ context.Context, p Proposal) (assign.Plan, error) { return p.Proposed, nil }
	for _, c := range []struct {
		cfg   Config
		notes []string
	}{{Config{}, nil}, {Config{OnPlan: accept}, []string{"b prepares [map[t:[0]]]", "me keeps"}}} {
		l := newLeader(t, c.cfg)
		l.protocol = cooperative(fixed(&owners{"nobody": {0}}))
		wantOwners(t, l.rebalance(1, l.member("me", 0), l.preparing("b", plain, warmUpOfFirst(1, false))), owners{"me": {0}, "b": nil})
		l.wantNotes(c.notes...)
	}
}

func TestAWarmUpThatCannotLeadToAWarmMoveIsIgnored(t *testing.T) {
	for name, c := range map[string]struct {
		protocol func(assign.Assignor) groupmeta.Protocol
		traits   memberbytes.Traits // of b, which still reports its warm-up
		to       string
	}{
		"refused":                {cooperative, refusesFirst, "c"},
		"draining":               {cooperative, memberbytes.Traits{Draining: true}, "c"},
		"eager":                  {eager, plain, "c"},
		"eager, to its preparer": {eager, plain, "b"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, Config{})
			l.protocol = c.protocol(fixed(&owners{c.to: {0}}))
			l.rebalance(1, l.member("me", 0), l.preparing("b", c.traits, warmUpOfFirst(1, false)), l.member("c"))
			if got := l.adopted.Sent().Withheld; len(got) != 1 || got[0].Member != c.to {
				t.Errorf("got %v withheld, want the partition, for %s", got, c.to)
			}
			l.wantNotes()
		})
	}
}

// me owns partitions 0 and 1, and both move to b.
func TestAPartitionThatItsOwnerHasNotStartedMovesAtOnce(t *testing.T) {
	failing := memberbytes.WarmUp{Partitions: memberbytes.Partitions{"t": {1}}, Failing: true}
	for name, c := range map[string]struct {
		unstarted []int32
		warming   []memberbytes.WarmUp
		keeps     []int32
		notes     []string
	}{
		"none started":          {[]int32{0, 1}, nil, nil, nil},
		"one started":           {[]int32{0}, nil, []int32{1}, []string{"b prepares [map[t:[1]]]", "me keeps"}},
		"its warm-up has begun": {[]int32{0, 1}, []memberbytes.WarmUp{warmUpOfFirst(1, false)}, nil, []string{"b prepares [map[t:[0]]]"}},
		"the next owner fails":  {[]int32{0, 1}, []memberbytes.WarmUp{failing}, []int32{0, 1}, []string{"b prepares [map[t:[0 1]]]", "me keeps"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, Config{})
			l.protocol = cooperative(fixed(&owners{"b": {0, 1}}))
			note, err := memberbytes.AddJoinNote(nil, memberbytes.JoinNote{Warms: true, Unstarted: memberbytes.Partitions{"t": c.unstarted}}, -1)
			if err != nil {
				t.Fatal(err)
			}
			me := joined("me", groupmeta.EncodeSubscription(l.protocol.Name, []string{"t"}, inT(0, 1), l.generation, note))
			wantOwners(t, l.rebalance(2, me, l.preparing("b", plain, c.warming...)), owners{"me": c.keeps, "b": nil})
			l.wantNotes(c.notes...)
		})
	}
}

func TestAnUnstartedPartitionWaitsForItsStartedTwinAndOnlyItsOwnerCounts(t *testing.T) {
	var w warmUps
	w.add(&assign.Member{ID: "owner"}, memberbytes.JoinNote{Warms: true, Unstarted: memberbytes.Partitions{"t": {0, 1}, "u": {0}}})
	w.add(&assign.Member{ID: "other"}, memberbytes.JoinNote{Warms: true, Unstarted: memberbytes.Partitions{"t": {2}}})
	if got := w.newMove("owner", "next", memberbytes.Partitions{"t": {0, 1, 2}, "u": {0, 1}}).waits; got[0] || !got[1] || !got[2] {
		t.Errorf("got the waiting partitions %v, want 1 and 2", got)
	}
}
