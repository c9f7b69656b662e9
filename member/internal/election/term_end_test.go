package election

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
	"github.com/groupkit/groupkit/member/internal/ballot"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/lease"
)

// The coordinator can replace a leader a session timeout after the last request that it accepted, or a rebalance
// timeout after the group was last stable. These tests check that a term ends exactly one margin earlier.

const (
	sessionLease   = session - margin
	rebalanceLease = rebalance - margin
	slowResponse   = 2 * time.Second
)

type reply = scripted.Reply

var (
	noResponse = reply{Delay: scripted.Lost}
	slowly     = reply{Delay: slowResponse}
)

// A soleCandidate is the only candidate of a scripted coordinator.
type soleCandidate struct {
	candidate
	*scripted.Coordinator
	t       *testing.T
	linger  time.Duration // how long Lead runs after its term
	started time.Time
	running atomic.Pointer[leadership.Term]
}

// runAlone runs a subtest in virtual time, with a candidate that has not started.
func runAlone(t *testing.T, name string, test func(*testing.T, *soleCandidate)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		virtualtime.Test(t, func(t *testing.T) { test(t, &soleCandidate{Coordinator: scripted.NewCoordinator(t), t: t}) })
	})
}

func (s *soleCandidate) start() {
	s.started = time.Now()
	var err error
	s.Election, err = Start(Config{
		Client:    s.Options(),
		Settings:  kgox.Settings{Group: "e", Session: session, Rebalance: rebalance, Heartbeat: heartbeat},
		Candidate: ballot.Candidate{Standing: true},
		Events:    events.New(events.Config{Logger: slog.New(slog.DiscardHandler), OnEvent: s.events.Add}),
		Lead: func(ctx context.Context, term *leadership.Term) error {
			s.running.Store(term)
			<-ctx.Done()
			time.Sleep(s.linger)
			return nil
		},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = s.Close(context.Background()) })
	pass(0)
}

// follow makes another process compute the verdicts, all of which give the candidate the term with this number.
func (s *soleCandidate) follow(number int64) {
	scripted.Edit(s.Coordinator, func(_ *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) { resp.LeaderID = "other" })
	scripted.Edit(s.Coordinator, func(req *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) {
		verdict := memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: number, Leader: req.MemberID, Clean: true}}
		resp.MemberAssignment = verdict.Encode()
	})
}

// wantEnd waits for the first term to end, and checks when and why it did.
func (s *soleCandidate) wantEnd(after time.Duration, cause error) {
	s.t.Helper()
	pass(after - time.Since(s.started))
	ends := s.all(events.Resigned)
	if len(ends) == 0 {
		s.t.Fatalf("got %d terms and no end after %s, want an end with %q", len(s.all(events.Leading)), after, cause)
	}
	if got := ends[0].Time.Sub(s.started); got != after || !errors.Is(ends[0].Err, cause) {
		s.t.Errorf("the term ended after %s with %q, want %s and %q", got, ends[0].Err, after, cause)
	}
}

func TestTermCountsFromTheRequestThatStartedTheSession(t *testing.T) {
	for name, c := range map[string]struct {
		follows    bool
		heartbeats []reply
		sent       time.Duration
	}{
		"the group leader's SyncGroup":           {false, nil, slowResponse},
		"a follower's heartbeat":                 {true, []reply{slowly}, slowResponse},
		"a follower's heartbeat after SyncGroup": {true, []reply{{Err: kerr.RebalanceInProgress}, slowly}, 2 * slowResponse},
	} {
		runAlone(t, name, func(t *testing.T, s *soleCandidate) {
			if c.follows {
				s.follow(1)
			}
			s.Reply(kmsg.JoinGroup, slowly, noResponse)
			s.Reply(kmsg.SyncGroup, slowly)
			s.Reply(kmsg.Heartbeat, append(c.heartbeats, noResponse)...)
			s.start()
			s.wantEnd(c.sent+sessionLease, lease.ErrExpired)
		})
	}
}

func TestTermDoesNotBeginWithoutAValidLease(t *testing.T) {
	rejected := reply{Err: kerr.UnknownServerError}
	for name, c := range map[string]struct {
		sync       reply
		heartbeats []reply
	}{
		"SyncGroup outlasts the lease":       {reply{Delay: sessionLease}, nil},
		"SyncGroup rejected":                 {rejected, nil},
		"heartbeat rejected":                 {reply{}, []reply{rejected}},
		"heartbeat lost":                     {reply{}, []reply{noResponse}},
		"heartbeat rejected after SyncGroup": {reply{}, []reply{{Err: kerr.RebalanceInProgress}}},
	} {
		runAlone(t, name, func(t *testing.T, s *soleCandidate) {
			s.follow(1)
			s.Reply(kmsg.JoinGroup, reply{}, noResponse)
			s.Reply(kmsg.SyncGroup, c.sync)
			s.Reply(kmsg.Heartbeat, c.heartbeats...)
			s.start()
			pass(2 * session)
			if got := s.all(events.Leading); len(got) > 0 || s.running.Load() != nil {
				t.Errorf("got a term, with the events %+v; want none", got)
			}
		})
	}
}

func TestTermIsRenewedOrEndedByARebalance(t *testing.T) {
	const rejoined = 3*heartbeat + heartbeat/2
	for name, c := range map[string]struct {
		join, sync reply
		want       time.Duration
		cause      error
	}{
		"prompt":               {reply{}, reply{}, rejoined + sessionLease, lease.ErrExpired},
		"slow JoinGroup":       {slowly, reply{}, rejoined + slowResponse + sessionLease, lease.ErrExpired},
		"slow SyncGroup":       {reply{}, slowly, rejoined + sessionLease, lease.ErrExpired},
		"lost JoinGroup":       {noResponse, reply{}, sessionLease, lease.ErrExpired},
		"lost SyncGroup":       {reply{}, noResponse, sessionLease, lease.ErrExpired},
		"interrupted":          {reply{}, reply{Err: kerr.RebalanceInProgress}, sessionLease, lease.ErrExpired},
		"evicted at JoinGroup": {reply{Err: kerr.UnknownMemberID}, reply{}, rejoined, lease.ErrLost},
		"evicted at SyncGroup": {reply{}, reply{Err: kerr.UnknownMemberID}, rejoined, lease.ErrLost},
		"fenced at SyncGroup":  {reply{}, reply{Err: kerr.FencedInstanceID}, rejoined, lease.ErrLost},
	} {
		runAlone(t, name, func(t *testing.T, s *soleCandidate) {
			s.Reply(kmsg.JoinGroup, reply{}, c.join, noResponse)
			s.Reply(kmsg.SyncGroup, reply{}, c.sync)
			s.Reply(kmsg.Heartbeat, reply{Err: kerr.UnknownServerError})
			s.start()
			pass(rejoined)
			s.setPriority(1)
			s.wantEnd(c.want, c.cause)
		})
	}
}

func TestTermEndsByTheResultOfItsHeartbeats(t *testing.T) {
	for _, delay := range []time.Duration{0, slowResponse} {
		for _, c := range []struct {
			result *kerr.Error
			want   time.Duration // after the last successful heartbeat
			cause  error
		}{
			{kerr.RebalanceInProgress, rebalanceLease, lease.ErrExpired},
			{kerr.UnknownMemberID, heartbeat + delay, lease.ErrLost},
			{kerr.FencedInstanceID, heartbeat + delay, lease.ErrLost},
			{kerr.IllegalGeneration, heartbeat + delay, lease.ErrLost},
			{kerr.NotCoordinator, sessionLease, lease.ErrExpired},
			{kerr.CoordinatorNotAvailable, sessionLease, lease.ErrExpired},
			{kerr.CoordinatorLoadInProgress, sessionLease, lease.ErrExpired},
			{kerr.GroupAuthorizationFailed, sessionLease, lease.ErrExpired},
			{kerr.UnknownServerError, sessionLease, lease.ErrExpired},
		} {
			runAlone(t, fmt.Sprint(c.result.Message, " after ", delay), func(t *testing.T, s *soleCandidate) {
				s.Reply(kmsg.JoinGroup, reply{}, noResponse)
				s.Reply(kmsg.Heartbeat, reply{}, reply{Err: c.result, Delay: delay})
				s.start()
				s.wantEnd(heartbeat+c.want, c.cause)
			})
		}
	}
}

func TestTermCountsFromTheRequestOfItsLastHeartbeat(t *testing.T) {
	for name, result := range map[string]*kerr.Error{"stable": nil, "rebalancing": kerr.RebalanceInProgress} {
		runAlone(t, name, func(t *testing.T, s *soleCandidate) {
			s.Reply(kmsg.JoinGroup, reply{}, noResponse)
			s.Reply(kmsg.Heartbeat, reply{Err: result, Delay: slowResponse}, noResponse)
			s.start()
			s.wantEnd(heartbeat+sessionLease, lease.ErrExpired)
		})
	}
}

func TestTermRebalanceTimeoutRestartsWithEachSyncGroup(t *testing.T) {
	const joining = slowResponse + heartbeat/2
	runAlone(t, "group leader", func(t *testing.T, s *soleCandidate) {
		s.Reply(kmsg.JoinGroup, reply{}, reply{Delay: joining}, noResponse)
		s.Reply(kmsg.Heartbeat, reply{Err: kerr.RebalanceInProgress})
		s.start()
		s.wantEnd(heartbeat+joining+rebalanceLease, lease.ErrExpired)
	})
}

func TestTermEndsAtOnceIfTheMemberIDIsGone(t *testing.T) {
	runAlone(t, "Check", func(t *testing.T, s *soleCandidate) {
		s.Reply(kmsg.Heartbeat, reply{Err: kerr.UnknownMemberID})
		s.start()
		if err := s.running.Load().Check(t.Context()); !errors.Is(err, lease.ErrLost) {
			t.Errorf("Check returned %v, want ErrLost", err)
		}
		s.wantEnd(0, lease.ErrLost)
	})
	runAlone(t, "JoinGroup returns another ID", func(t *testing.T, s *soleCandidate) {
		s.follow(1)
		s.start()
		scripted.Edit(s.Coordinator, func(_ *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) { resp.MemberID = "new" })
		s.Reply(kmsg.JoinGroup, reply{}, noResponse)
		s.setPriority(1)
		s.wantEnd(0, lease.ErrLost)
	})
}

func TestTermSurvivesAHeartbeatThatItsJoinGroupOvertook(t *testing.T) {
	runAlone(t, "slow JoinGroup", func(t *testing.T, s *soleCandidate) {
		s.Reply(kmsg.JoinGroup, reply{}, slowly)
		s.Reply(kmsg.Heartbeat, reply{Err: kerr.IllegalGeneration}, reply{})
		s.start()
		s.setPriority(1)
		pass(session)
		s.wantResigned(t)
	})
}

func TestTermAfterAnEndedOne(t *testing.T) {
	runAlone(t, "waits for Lead despite a clean verdict", func(t *testing.T, s *soleCandidate) {
		s.linger = session
		s.follow(1)
		s.start()
		s.follow(2)
		s.Reply(kmsg.Heartbeat, reply{Err: kerr.UnknownMemberID}, reply{})
		pass(2 * session)
		within(t, "the next term began", s.ended(), s.began(), s.linger, s.linger)
		if e := s.last(events.LeadReturned); e.Generation != 1 || e.Member != "m1" {
			t.Errorf("got LeadReturned for %s in generation %d, want m1 and 1", e.Member, e.Generation)
		}
	})
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup} {
		runAlone(t, "begins after an expiry during "+key.Name(), func(t *testing.T, s *soleCandidate) {
			s.Reply(key, reply{}, slowly, reply{})
			s.Reply(kmsg.Heartbeat, reply{Err: kerr.UnknownServerError})
			s.start()
			pass(sessionLease - time.Second)
			s.setPriority(1)
			s.wantEnd(sessionLease, lease.ErrExpired)
			pass(slowResponse)
			wantLeader(t, &s.candidate)
			for _, e := range slices.Concat(s.all(events.Elected), s.all(events.Assigned)) {
				if e.State == events.StateFenced {
					t.Errorf("got %s in the state fenced, want the rebalance to end that state", e.Kind)
				}
			}
		})
	}
}
