package election

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/lease"
)

func TestAnElectionSurvivesBrokerErrors(t *testing.T) {
	join, sync, beat := kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat
	for name, c := range map[string]struct {
		keys     []kmsg.Key
		err      *kerr.Error
		count    int
		resigned []error
	}{
		"a rebalance interrupts another":    {[]kmsg.Key{sync}, kerr.RebalanceInProgress, 3, nil},
		"brokers fail":                      {[]kmsg.Key{join, sync}, kerr.UnknownServerError, 3, nil},
		"the coordinator moves":             {[]kmsg.Key{join, sync, beat}, kerr.NotCoordinator, 3, nil},
		"JoinGroup is rejected for a while": {[]kmsg.Key{join}, kerr.GroupAuthorizationFailed, 2, nil},
		"evicted twice":                     {[]kmsg.Key{sync}, kerr.UnknownMemberID, 2, []error{lease.ErrLost}},
		"heartbeats fail for a whole lease": {[]kmsg.Key{beat}, kerr.CoordinatorLoadInProgress, -1, []error{lease.ErrExpired}},
	} {
		runInGroup(t, name, func(t *testing.T, g *group) {
			a := g.stand("a")
			fault := g.Fault(kfake.Fault{Keys: c.keys, Err: c.err, Count: c.count})
			a.setPriority(1)
			pass(session)
			fault.Remove()
			b := g.stand("b")
			pass(2 * session)
			wantLeader(t, a, b)
			a.wantResigned(t, c.resigned...)
			if lost := a.all(events.Lost); fault.Hits() < c.count || c.resigned == nil && len(lost) > 0 {
				t.Errorf("got %+v after %d errors, want no Lost event during a term, after %d", lost, fault.Hits(), c.count)
			}
		})
	}
}

func TestFailureSaysWhyTheProcessCannotJoin(t *testing.T) {
	for want, rejection := range map[string]*kerr.Error{
		`group "e" exists and is not an election`: kerr.InconsistentGroupProtocol,
		"group.min.session.timeout.ms":            kerr.InvalidSessionTimeout,
		"grant the principal READ":                kerr.GroupAuthorizationFailed,
		`JoinGroup failed for election "e"`:       kerr.GroupMaxSizeReached,
	} {
		runInGroup(t, rejection.Message, func(t *testing.T, g *group) {
			fault := g.fail(kmsg.JoinGroup, rejection, -1)
			a := g.stand("a")
			for _, err := range []error{a.Failure(), a.last(events.Lost).Err} {
				if !errors.Is(err, rejection) || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want %s with %q", err, rejection.Message, want)
				}
			}
			fault.Remove()
			pass(maxBackoff)
			if err := a.Failure(); err != nil || !a.Leading() {
				t.Errorf("got %v and Leading() = %t after the fault, want nil and true", err, a.Leading())
			}
		})
	}
}

func TestAProcessWithoutBrokersSaysWhyAndCloses(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		g.Refuse()
		const want = `the coordinator of election "e" did not respond to JoinGroup`
		a := g.start("a")
		pass(session)
		if err := a.Failure(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error containing %q", err, want)
		}
	})
}

// No other member could decode a verdict that names a longer ID.
func TestAMemberIDAboveTheLimitIsRejected(t *testing.T) {
	for length, want := range map[int]bool{memberbytes.MaxElectionMemberID: false, memberbytes.MaxElectionMemberID + 1: true} {
		inGroup(t, func(t *testing.T, g *group) {
			intercept(g, func(*kmsg.JoinGroupRequest) kmsg.Response {
				return &kmsg.JoinGroupResponse{MemberID: strings.Repeat("x", length)}
			})
			if err := g.stand("a").Failure(); strings.Contains(fmt.Sprint(err), "choose a shorter kgo.ClientID") != want {
				t.Errorf("%d bytes: got %v, want advice on the client ID %t", length, err, want)
			}
		})
	}
}

// The backoff doubles from 50 ms to 5 s, and jitter removes up to half of it.
func TestFailedJoinsBackOff(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		g.fail(kmsg.JoinGroup, kerr.GroupAuthorizationFailed, -1)
		a := g.start("a")
		pass(time.Minute)
		attempts, wait := a.all(events.Joining), 50*time.Millisecond
		for i := 1; i < len(attempts); i++ {
			within(t, "the join was retried", attempts[i-1].Time, attempts[i].Time, wait/2, wait)
			wait = min(2*wait, 5*time.Second)
		}
		if len(attempts) < 15 {
			t.Errorf("got %d attempts in a minute, want at least 15", len(attempts))
		}
	})
}

// forgeVerdicts replaces the verdict that the group leader sends to each member.
func (g *group) forgeVerdicts(forge func(member string) []byte) {
	intercept(g, func(req *kmsg.SyncGroupRequest) kmsg.Response {
		for i, a := range req.GroupAssignment {
			req.GroupAssignment[i].MemberAssignment = forge(a.MemberID)
		}
		return nil
	})
}

func TestATermEndsIfTheVerdictDoesNotConfirmIt(t *testing.T) {
	for name, c := range map[string]struct {
		verdict    []byte
		unreadable bool
	}{
		"another leader": {verdict: memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 1, Leader: "other"}}.Encode()},
		"empty":          {unreadable: true},
		"garbage":        {verdict: []byte{1, 2, 3}, unreadable: true},
	} {
		runInGroup(t, name, func(t *testing.T, g *group) {
			a := g.stand("a")
			g.forgeVerdicts(func(string) []byte { return c.verdict })
			a.setPriority(1)
			pass(heartbeat)
			a.wantResigned(t, leadership.ErrSuperseded)
			if isolated := len(a.all(events.Isolated)) > 0; a.Leading() || a.last(events.Assigned).Leader || isolated != c.unreadable {
				t.Errorf("got Leading() = %t, %+v and an Isolated event %t; want no leadership and %t", a.Leading(), a.last(events.Assigned), isolated, c.unreadable)
			}
		})
	}
}

// A group leader that ignores the candidacy must cause neither a term nor a storm of rebalances.
func TestAnObserverDeclinesTermsWithBackoff(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		const enough = 100
		var verdicts atomic.Int64
		g.forgeVerdicts(func(member string) []byte {
			if verdicts.Add(1) > enough {
				member = ""
			}
			return memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: verdicts.Load(), Leader: member}}.Encode()
		})
		a := g.stand("a", observer)
		pass(session)
		declined := a.all(events.Assigned)
		if len(declined) < 5 || len(declined) > 20 || !a.began().IsZero() {
			t.Fatalf("got %d rebalances and a term at %s, want 5 to 20 and no term", len(declined), a.began())
		}
		within(t, "the first term was declined", declined[0].Time, declined[1].Time, 0, 0)
	})
}

func TestAnUnreadableMemberGetsNothingAndDisturbsNoTerm(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		a := g.stand("a")
		id, assignment := g.joinStranger()
		pass(heartbeat)
		if isolated := a.last(events.Isolated).Subject; isolated != id || len(assignment) > 0 {
			t.Errorf("%q was isolated and got %q, want %q and an empty assignment", isolated, assignment, id)
		}
		wantLeader(t, a)
		a.wantResigned(t)
	})
}

func TestTheGroupLeaderCountsEachValidMemberOnce(t *testing.T) {
	longest := strings.Repeat("x", memberbytes.MaxElectionMemberID)
	var members []kmsg.JoinGroupResponseMember
	for priority, id := range []string{"a", longest, "a", "", longest + "x"} {
		members = append(members, kmsg.JoinGroupResponseMember{MemberID: id, ProtocolMetadata: memberbytes.Candidacy{Candidate: true, Priority: int32(priority)}.Encode()})
	}
	e := &Election{cfg: Config{Events: events.New(events.Config{Logger: slog.New(slog.DiscardHandler)})}}
	var told []string
	for _, a := range e.decide(members) {
		told = append(told, a.MemberID)
		if v, err := memberbytes.ParseVerdict(a.MemberAssignment); err != nil || v.Leader != longest {
			t.Errorf("got %+v, %v; want the second member as the leader", v, err)
		}
	}
	if want := []string{"a", longest}; !slices.Equal(told, want) {
		t.Errorf("got verdicts for %q, want %q", told, want)
	}
	// The others may get the verdict even if this process does not, so its next JoinGroup must report it.
	if last := e.me.Candidacy().Last; last.Leader != longest {
		t.Errorf("the next candidacy reports %+v, want the ballot that was just decided", last)
	}
}

// Redpanda rejects heartbeats between JoinGroup and the leader's SyncGroup.
func TestAnElectionSettlesIfHeartbeatsAreRejectedDuringARebalance(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		var synced sync.Map // by generation
		intercept(g, func(req *kmsg.SyncGroupRequest) kmsg.Response {
			if len(req.GroupAssignment) > 0 {
				g.SleepControl(func() { time.Sleep(100 * time.Millisecond) }) // the leader is slow
				synced.Store(req.Generation, true)
			}
			return nil
		})
		intercept(g, func(req *kmsg.HeartbeatRequest) kmsg.Response {
			if _, ok := synced.Load(req.Generation); ok {
				return nil
			}
			return &kmsg.HeartbeatResponse{ErrorCode: kerr.RebalanceInProgress.Code}
		})
		a, b := g.stand("a"), g.stand("b")
		pass(rebalance)
		wantLeader(t, a, b)
		if rebalances := len(b.all(events.Syncing)); rebalances > 3 {
			t.Errorf("the second candidate took part in %d rebalances, want at most 3", rebalances)
		}
	})
}

// A follower's SyncGroup renews no session, so a verdict without an accepted heartbeat starts no term.
func TestAFollowerNeedsAnAcceptedHeartbeatToLead(t *testing.T) {
	for _, rejection := range []*kerr.Error{kerr.UnknownServerError, kerr.RebalanceInProgress} {
		runInGroup(t, rejection.Message, func(t *testing.T, g *group) {
			id := g.stand("a", observer).id()
			fault := g.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: rejection, Count: -1, When: func(req kmsg.Request) bool {
				return req.(*kmsg.HeartbeatRequest).MemberID != id
			}})
			intercept(g, func(*kmsg.JoinGroupRequest) kmsg.Response {
				g.SleepControl(func() { time.Sleep(heartbeat / 4) }) // rejoins have no backoff
				return nil
			})
			b := g.stand("b")
			pass(2 * heartbeat)
			if fault.Hits() == 0 || !b.began().IsZero() {
				t.Errorf("got %d rejected heartbeats and a term at %s, want some and no term", fault.Hits(), b.began())
			}
			fault.Remove()
			pass(session)
			wantLeader(t, b)
		})
	}
}
