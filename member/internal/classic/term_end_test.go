package classic

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/shutdown"
)

// The coordinator can replace a leader a session timeout after the last request that it accepted, or a rebalance
// timeout after the group was last stable. These tests check that a term ends exactly one margin earlier.

func TestTermCountsFromItsSyncGroupRequest(t *testing.T) {
	for _, delay := range []time.Duration{0, slow, sessionLease - time.Millisecond} {
		runProcess(t, delay.String(), func(t *testing.T, p *process) {
			p.Reply(kmsg.JoinGroup, reply{Delay: slow}, lost)
			p.Reply(kmsg.SyncGroup, reply{Delay: delay})
			p.Reply(kmsg.Heartbeat, lost)
			p.start()
			p.wantEnd(p.started.Add(slow+sessionLease), lease.ErrExpired)
			p.wantEvents(events.Leading, slow+delay)
			p.wantEvents(events.Resigned, slow+sessionLease)
			p.wantEvents(events.LeadReturned, slow+sessionLease)
		})
	}
}

func TestTermIsRenewedOnlyByASuccessfulSyncGroup(t *testing.T) {
	const rejoined = 3 * time.Second
	for name, c := range map[string]struct {
		sync reply
		want time.Duration
	}{
		"prompt":           {reply{}, rejoined + sessionLease},
		"slow":             {reply{Delay: slow}, rejoined + sessionLease},
		"after the expiry": {reply{Delay: sessionLease - time.Second}, sessionLease},
		"lost":             {lost, sessionLease},
		"interrupted":      {reply{Err: kerr.RebalanceInProgress}, sessionLease},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.Reply(kmsg.SyncGroup, reply{}, c.sync, lost)
			p.start()
			p.Reply(kmsg.Heartbeat, reply{Err: kerr.UnknownServerError})
			pass(rejoined)
			p.rejoin()
			p.wantEnd(p.started.Add(c.want), lease.ErrExpired)
		})
	}
}

func TestTermRebalanceTimeoutRestartsWithEachSyncGroup(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.JoinGroup, reply{}, reply{Delay: sessionTimeout + heartbeat/2}, lost)
		p.Reply(kmsg.Heartbeat, reply{Err: kerr.RebalanceInProgress})
		p.start()
		pass(2 * sessionTimeout)
		p.wantEnd(p.Arrivals(kmsg.SyncGroup)[1].Add(rebalanceLease), lease.ErrExpired)
	})
}

func TestTermEndsByTheResultOfItsHeartbeats(t *testing.T) {
	for _, delay := range []time.Duration{0, slow} {
		for _, c := range []struct {
			result *kerr.Error
			want   time.Duration // after the last successful heartbeat
			cause  error
		}{
			{kerr.RebalanceInProgress, rebalanceLease, lease.ErrExpired},
			{kerr.UnknownMemberID, termHeartbeat + delay, lease.ErrLost},
			{kerr.FencedInstanceID, termHeartbeat + delay, lease.ErrLost},
			{kerr.IllegalGeneration, sessionLease, lease.ErrExpired},
			{kerr.NotCoordinator, sessionLease, lease.ErrExpired},
			{kerr.CoordinatorNotAvailable, sessionLease, lease.ErrExpired},
			{kerr.CoordinatorLoadInProgress, sessionLease, lease.ErrExpired},
			{kerr.GroupAuthorizationFailed, sessionLease, lease.ErrExpired},
			{kerr.UnknownServerError, sessionLease, lease.ErrExpired},
		} {
			runProcess(t, fmt.Sprint(c.result.Message, " after ", delay), func(t *testing.T, p *process) {
				p.Reply(kmsg.JoinGroup, reply{}, lost)
				p.Reply(kmsg.Heartbeat, reply{}, reply{Err: c.result, Delay: delay})
				p.start()
				p.wantEnd(p.started.Add(termHeartbeat+c.want), c.cause)
			})
		}
	}
}

func TestTermCountsFromTheRequestOfItsLastHeartbeat(t *testing.T) {
	for name, result := range map[string]*kerr.Error{"stable": nil, "rebalancing": kerr.RebalanceInProgress} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.Reply(kmsg.JoinGroup, reply{}, lost)
			p.Reply(kmsg.Heartbeat, reply{Err: result, Delay: slow}, lost)
			p.start()
			p.wantEnd(p.started.Add(termHeartbeat+sessionLease), lease.ErrExpired)
		})
	}
}

func TestTermOutlastsSlowResponsesAndOneThatIsLost(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.Heartbeat, lost, reply{}, reply{Delay: slow})
		p.start()
		pass(2 * rebalanceTimeout)
		p.wantFirstTerm()
		p.wantEvents(events.Joining, 0)
	})
}

// The coordinator reports no error between JoinGroup and SyncGroup, but evicts a member that does not sync in time.
func TestTermEndsIfARebalanceHangsAlthoughHeartbeatsSucceed(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup} {
		runProcess(t, key.Name(), func(t *testing.T, p *process) {
			p.Reply(key, reply{}, lost)
			p.start()
			pass(termHeartbeat + termHeartbeat/2)
			p.rejoin()
			p.wantEnd(p.started.Add(termHeartbeat+rebalanceLease), lease.ErrExpired)
		})
	}
}

// The rebalance timeout restarts with each generation, so another member's crash loop ends no term.
func TestTermOutlastsASeriesOfInterruptedRebalances(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.Reply(kmsg.SyncGroup, reply{}, reply{Err: kerr.RebalanceInProgress, Delay: slow})
		p.start()
		pass(heartbeat / 2)
		p.rejoin()
		pass(2 * rebalanceTimeout)
		p.wantFirstTerm()
	})
}

func TestTermIsRenewedByKgosHeartbeats(t *testing.T) {
	const sent = 3 * time.Second
	rebalancing := reply{Err: kerr.RebalanceInProgress}
	for name, c := range map[string]struct {
		own    reply // to the term's heartbeats
		member string
		result error
		want   time.Duration
	}{
		"stable renews the session":           {lost, "m1", nil, sent + sessionLease},
		"stable renews the rebalance timeout": {rebalancing, "m1", nil, sent + rebalanceLease},
		"rebalancing renews the session":      {lost, "m1", lease.ErrRebalancing, sent + sessionLease},
		"rebalancing renews nothing else":     {rebalancing, "m1", lease.ErrRebalancing, rebalanceLease},
		"an error renews nothing":             {lost, "m1", kerr.IllegalGeneration, sessionLease},
		"another member ID renews nothing":    {lost, "m2", nil, sessionLease},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.Reply(kmsg.JoinGroup, reply{}, lost)
			p.Reply(kmsg.Heartbeat, c.own)
			p.start()
			pass(sent + slow)
			p.Acknowledged(c.member, p.started.Add(sent), c.result)
			p.wantEnd(p.started.Add(c.want), lease.ErrExpired)
		})
	}
}

func TestTermEndsAtOnceIfAnotherMemberMayLead(t *testing.T) {
	failing := func(key kmsg.Key, err *kerr.Error) func(*process) {
		return func(p *process) {
			p.Reply(key, reply{Err: err}, lost)
			p.rejoin()
		}
	}
	for name, c := range map[string]struct {
		happen func(*process)
		cause  error
	}{
		"a follower's SyncGroup request": {func(p *process) {
			p.follow(nil)
			p.Reply(kmsg.SyncGroup, lost)
			p.rejoin()
		}, leadership.ErrSuperseded},
		"a follower's SyncGroup request after an interrupted election": {func(p *process) {
			p.elected(cooperative)
			p.follow(nil)
			p.Reply(kmsg.SyncGroup, lost)
			p.rejoin()
		}, leadership.ErrSuperseded},
		"a follower's SyncGroup response": {func(p *process) { p.synced(syncResult{protocol: cooperative}) }, leadership.ErrSuperseded},
		"evicted at JoinGroup":            {failing(kmsg.JoinGroup, kerr.UnknownMemberID), lease.ErrLost},
		"fenced at JoinGroup":             {failing(kmsg.JoinGroup, kerr.FencedInstanceID), lease.ErrLost},
		"evicted at SyncGroup":            {failing(kmsg.SyncGroup, kerr.UnknownMemberID), lease.ErrLost},
		"outdated at SyncGroup":           {failing(kmsg.SyncGroup, kerr.IllegalGeneration), lease.ErrLost},
		"evicted at a commit":             {func(p *process) { p.Rejected("m1", lease.ErrLost) }, lease.ErrLost},
		"evicted at Check": {func(p *process) {
			p.Reply(kmsg.Heartbeat, reply{Err: kerr.UnknownMemberID})
			wantError(p.t, capture.Last(p.led.All()).Check(p.t.Context()), "UNKNOWN_MEMBER_ID")
		}, lease.ErrLost},
		"conversion to KIP-848": {func(p *process) {
			p.Reply(kmsg.OffsetFetch, serverSideProbe)
			p.rejoin()
		}, ErrLeaderless},
		"LeaveGroup without a response": {func(p *process) {
			p.Reply(kmsg.LeaveGroup, lost)
			go p.kgo.LeaveGroup()
		}, shutdown.ErrLeft},
		"LeaveGroup that may have been written": {func(p *process) { p.RequestWritten(kmsg.LeaveGroup, io.EOF) }, shutdown.ErrLeft},
		"client closed without leaving":         {func(p *process) { clientHook{p.Group}.OnClientClosed(p.kgo) }, shutdown.ErrLeft},
		"Stop":                                  {func(p *process) { p.Stop() }, shutdown.ErrClosed},
		"StepDown":                              {func(p *process) { p.StepDown(io.EOF) }, io.EOF},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.start()
			pass(heartbeat / 2)
			c.happen(p)
			p.wantEnd(p.started.Add(heartbeat/2), c.cause)
			if got := p.last(events.Resigned).Err; !errors.Is(got, c.cause) {
				t.Errorf("got Resigned with %v, want %v", got, c.cause)
			}
		})
	}
}

func TestTermLeadIsAwaitedByStopAndBrieflyByStepDown(t *testing.T) {
	stepDown := func(g *Group) { g.StepDown(shutdown.ErrClosed)() }
	for name, c := range map[string]struct {
		stop         func(*Group)
		linger, want time.Duration
	}{
		"Stop":                  {(*Group).Stop, time.Minute, time.Minute},
		"StepDown":              {stepDown, margin / 2, margin / 2},
		"StepDown, slow return": {stepDown, time.Minute, margin},
	} {
		runProcess(t, name, func(t *testing.T, p *process) {
			p.linger = c.linger
			p.start()
			c.stop(p.Group)
			if took := time.Since(p.started); took != c.want {
				t.Errorf("returned after %s, want %s", took, c.want)
			}
			if got, want := p.LeadRunning(), c.linger > c.want; got != want || p.Leading() {
				t.Errorf("got LeadRunning() = %t and Leading() = %t, want %t and false", got, p.Leading(), want)
			}
			p.rejoin()
			pass(c.linger)
			p.wantEvents(events.Leading, 0)
		})
	}
}

func TestTermIgnoresLateReportsAboutItsPredecessor(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.config.Protocols[0] = eager // kgo then rejoins under a new ID at once
		p.start()
		first := p.terms.current
		p.Reply(kmsg.JoinGroup, reply{Err: kerr.UnknownMemberID}, reply{})
		p.rejoin()
		pass(sessionTimeout)
		p.Rejected("m1", lease.ErrLost)
		p.lose(first, lease.ErrExpired)
		p.end(first, lease.ErrExpired) // as if two causes had raced
		pass(heartbeat)
		p.wantEvents(events.Resigned, 0)
		wantEqual(t, "Leading", p.Leading(), true)
	})
}

func TestTermLossesInARowBackOff(t *testing.T) {
	inProcess(t, func(t *testing.T, p *process) {
		p.start()
		// reject returns how long the next term takes to begin, apart from its takeover delay.
		reject := func() time.Duration {
			began := time.Now()
			p.Rejected("m1", lease.ErrLost)
			for !p.Leading() && time.Since(began) < time.Minute {
				pass(10 * time.Millisecond)
			}
			return time.Since(began) - takeover
		}
		for range 2 {
			if took := reject(); took > 10*time.Millisecond {
				t.Errorf("the term after a single loss took %s, want no delay", took)
			}
			for range 10 {
				reject()
			}
			if took := reject(); took < 8*time.Second || took > 13*time.Second {
				t.Errorf("the term after repeated losses took %s, want about 10s", took)
			}
			pass(time.Minute)
		}
	})
}
