package election

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/ballot"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

func TestADisconnectedLeaderStopsBeforeItsSuccessorStarts(t *testing.T) {
	for _, into := range []time.Duration{0, time.Millisecond, heartbeat / 2, heartbeat - time.Millisecond} {
		runInGroup(t, into.String(), func(t *testing.T, g *group) {
			a, b := g.stand("a"), g.stand("b")
			last := g.lastHeartbeat(a)
			pass(heartbeat + into)
			_, changed := a.Leader()
			a.link.LoseRequests(true)
			pass(session + heartbeat + takeover)
			within(t, "the former leader stopped", last(), a.ended(), session-margin, session-margin)
			within(t, "the successor began", last(), b.began(), session+takeover, session+heartbeat+takeover)
			a.wantResigned(t, lease.ErrExpired)
			if l, _ := a.Leader(); l.Member != "" || !xsync.Closed(changed) {
				t.Errorf("the former leader reports %+v and a change %t, want a change to no leader", l, xsync.Closed(changed))
			}
			a.link.LoseRequests(false)
			pass(2 * rebalance) // its JoinGroup was dropped
			wantLeader(t, b, a)
		})
	}
}

// The second attempt, on a new connection, must fit into the lease.
func TestATermSurvivesASilentConnection(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		network := &kafkatest.Misbehaving{Key: kmsg.Heartbeat, Fault: kafkatest.NeverAnswers, Network: g.Dial}
		a := g.stand("a", func(cfg *Config) { cfg.Client = g.Client(kgo.Dialer(network.Dial)) })
		network.Begin()
		pass(heartbeat)
		network.End()
		pass(session)
		wantLeader(t, a)
		a.wantResigned(t)
	})
}

// The process's heartbeats would otherwise make the group wait for the rebalance timeout.
func TestALostJoinGroupDelaysAnElectionForLessThanASession(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		link, dropped := g.NewLink(t), new(atomic.Bool)
		a := g.stand("a")
		b := g.stand("b", func(cfg *Config) { cfg.Client = g.Client(kgo.Dialer(link.Dial)) })
		link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.JoinGroup && !dropped.Swap(true) {
				c.Drop()
			}
		})
		_ = a.Close(t.Context())
		pass(session)
		wantLeader(t, b)
	})
}

// The coordinator accepts heartbeats during a rebalance, but evicts a member that does not complete it in time.
func TestALeaderStopsIfARebalanceNeverCompletes(t *testing.T) {
	for name, block := range map[string]func(*group){
		"JoinGroup waits for another member": func(g *group) { g.joinStranger() },
		"every SyncGroup is lost": func(g *group) {
			g.ControlKey(kmsg.SyncGroup.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { g.KeepControl(); return nil, nil, true })
		},
	} {
		runInGroup(t, name, func(t *testing.T, g *group) {
			a := g.stand("a")
			block(g)
			last := g.lastHeartbeat(a)
			pass(2*heartbeat + heartbeat/3)
			stable := last()
			a.setPriority(1)
			pass(rebalance)
			within(t, "the leader stopped", stable, a.ended(), rebalance-margin, rebalance-margin)
		})
	}
}

func TestAHeartbeatIsInterpretedByThePhaseOfTheRebalance(t *testing.T) {
	const current = 5
	for name, c := range map[string]struct {
		joining, syncing bool
		generation       int32
		result, want     error
		rejoins          bool
	}{
		"stable":              {generation: current},
		"a rebalance started": {generation: current, result: lease.ErrRebalancing, want: lease.ErrRebalancing, rejoins: true},
		// The coordinator reports no error, but evicts a member that does not sync in time.
		"accepted before SyncGroup": {joining: true, syncing: true, generation: current, want: lease.RebalancingIn(current)},
		"evicted before SyncGroup":  {joining: true, syncing: true, generation: current, result: lease.ErrLost, want: lease.ErrLost},
		"overtaken by JoinGroup":    {joining: true, generation: current, result: kerr.IllegalGeneration, want: kerr.IllegalGeneration},
		"from an older generation":  {generation: current - 1, result: kerr.IllegalGeneration, want: kerr.IllegalGeneration},
	} {
		e := &Election{generation: current, joining: c.joining, syncing: c.syncing}
		if got := e.heartbeats(new(membership)).Interpret(c.generation, c.result); got != c.want || e.stale != c.rejoins {
			t.Errorf("%s: got %v and a rejoin %t, want %v and %t", name, got, e.stale, c.want, c.rejoins)
		}
	}
}

// The group checks that the next term, in the same process, waits for Lead and has a higher token.
func TestATermEndsOnceTheGroupMayHaveAnotherLeader(t *testing.T) {
	for name, c := range map[string]struct {
		key     kmsg.Key
		err     *kerr.Error
		evicted bool
	}{
		"evicted at Heartbeat":             {kmsg.Heartbeat, kerr.UnknownMemberID, true},
		"evicted at JoinGroup":             {kmsg.JoinGroup, kerr.UnknownMemberID, true},
		"evicted at SyncGroup":             {kmsg.SyncGroup, kerr.UnknownMemberID, true},
		"a rebalance completed without it": {kmsg.Heartbeat, kerr.IllegalGeneration, false},
	} {
		runInGroup(t, name, func(t *testing.T, g *group) {
			a := g.stand("a", slowLead(3*session))
			id, from := a.id(), time.Now()
			g.fail(c.key, c.err, 1)
			if c.key != kmsg.Heartbeat {
				a.setPriority(1)
			}
			pass(4 * session)
			within(t, "the term ended", from, a.ended(), 0, heartbeat)
			a.wantResigned(t, lease.ErrLost)
			wantLeader(t, a)
			lost := a.all(events.Lost)
			if c.evicted && (len(lost) != 1 || lost[0].Member != id || !errors.Is(lost[0].Err, c.err) || lost[0].From != events.StateResigning) {
				t.Errorf("got %+v, want one Lost event after Resigned, with %v for member %s", lost, c.err, id)
			}
			if replaced := a.id() != id; replaced != c.evicted {
				t.Errorf("got a new member ID %t, want %t", replaced, c.evicted)
			}
		})
	}
}

func TestARemovedFollowerRejoinsWithoutEndingTheTerm(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		a, b := g.stand("a"), g.stand("b")
		id := b.id()
		g.remove(b)
		pass(session)
		wantLeader(t, a, b)
		a.wantResigned(t)
		if lost := b.all(events.Lost); len(lost) != 1 || lost[0].Member != id || b.id() == id {
			t.Errorf("got %+v and the member ID %s, want one Lost event for %s and a new ID", lost, b.id(), id)
		}
	})
}

// The coordinator's session may count from before a slow SyncGroup.
func TestALeaseCountsFromBeforeSyncGroup(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		g.stand("a", observer)
		const slow = 2 * heartbeat
		intercept(g, func(req *kmsg.SyncGroupRequest) kmsg.Response {
			if len(req.GroupAssignment) > 0 {
				g.SleepControl(func() { time.Sleep(slow) })
			}
			return nil
		})
		b := g.start("b")
		for from := time.Now(); b.id() == "" && time.Since(from) < session; {
			pass(heartbeat / 2)
		}
		b.link.LoseRequests(true)
		pass(session)
		within(t, "the follower's term ended", b.all(events.Syncing)[0].Time, b.ended(), session-margin, session-margin)
	})
}

// A process that was suspended must see the expiry before its heartbeat goroutine runs again.
func TestAnExpiredMembershipKnowsNoLeader(t *testing.T) {
	expired := lease.New(kgox.Settings{Session: session, Rebalance: rebalance}, time.Now().Add(-session))
	e := &Election{leader: Leader{Member: "a"}, membership: &membership{lease: expired, ctx: t.Context()}}
	if l, _ := e.Leader(); l.Member != "" {
		t.Errorf("got the leader %+v, want none", l)
	}
}

func TestAVerdictThatArrivesAfterAnEvictionStartsNoTerm(t *testing.T) {
	e := &Election{me: ballot.Candidate{ID: "a", Standing: true}}
	e.evictedLocked("a")
	won := memberbytes.Verdict{Ballot: memberbytes.Ballot{Number: 1, Leader: "a"}}
	err := e.adopt(time.Now(), &kmsg.JoinGroupResponse{MemberID: "a"}, &won)
	if l, _ := e.Leader(); !errors.Is(err, errRejoin) || l.Member != "" || e.Leading() {
		t.Errorf("got %v, the leader %+v and Leading() = %t; want a rejoin and no leader", err, l, e.Leading())
	}
}
