package session

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/membership"
)

// The coordinator evicts a member a session after its last accepted heartbeat. With KIP-848, kgo restarts its
// session with the same partitions meanwhile, which must not renew the lease either.
func TestHandlersStopBeforeTheSessionExpires(t *testing.T) {
	for _, p := range protocols {
		inGroup(t, "", p, func(t *testing.T, g *group) {
			patience := kgo.RetryTimeout(time.Hour) // so that a classic kgo keeps its membership
			if p == kip848 {
				patience = kgo.RequestRetries(2)
			}
			m := g.join(patience)
			pass(rebalance)
			m.wantWorking(t, 2)
			l, _ := m.Lease()
			end, assigned := time.Now().Add(m.Status().Lease), len(m.all(events.Assigned))
			if left := time.Until(end); left > timeout-margin || left < timeout-margin-interval {
				t.Errorf("the lease has %s left, want up to a heartbeat interval less than %s", left, timeout-margin)
			}

			fault := g.fail(kerr.NotCoordinator, -1, kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat)
			pass(time.Until(end))
			fenced, s := m.all(events.Fenced), m.Status()
			if len(fenced) != 1 || !fenced[0].Time.Equal(end) || s.Lease != 0 {
				t.Fatalf("got %+v and %+v, want one Fenced event at %s and no lease", fenced, s, end)
			}
			for _, err := range []error{fenced[0].Err, s.Suspended, m.observed().stopped, m.CheckLease(l)} {
				if !errors.Is(err, lease.ErrExpired) {
					t.Errorf("got the cause %v, want ErrExpired", err)
				}
			}
			if p == kip848 && len(m.all(events.Assigned)) == assigned {
				t.Error("got no Assigned event during the fault, want kgo to have restarted its session")
			}
			fault.Remove()
			pass(timeout)
			m.wantWorking(t, 2)
			if err := m.CheckLease(l); err == nil {
				t.Error("the expired lease is valid again, want its handlers to stay stopped")
			}
		})
	}
}

// A coordinator that is loading the group accepts any heartbeat, even that of a member that it has evicted.
func TestALoadingCoordinatorResumesNoHandlers(t *testing.T) {
	for _, p := range []protocol{classic, fallback} {
		inGroup(t, "", p, func(t *testing.T, g *group) {
			m := g.join()
			loading := g.fail(kerr.CoordinatorLoadInProgress, -1, kmsg.OffsetFetch)
			l, _ := m.Lease()
			m.keeper.Suspend(l, lease.ErrExpired)
			pass(timeout)
			if m.observed().stopped == nil {
				t.Errorf("got %+v while the group is loading, want handlers stopped", m.Status())
			}
			loading.Remove()
			pass(timeout / 2)
			m.wantWorking(t, 2)
			if err, n := m.observed().stopped, len(m.all(events.Acknowledged)); err != nil || n != 1 {
				t.Errorf("handlers are stopped by %v after %d Acknowledged events, want them resumed after 1", err, n)
			}
		})
	}
}

// Between JoinGroup and SyncGroup the coordinator accepts heartbeats, but evicts a member that does not sync in time.
func TestHandlersStopBeforeAFallbackMemberThatDoesNotSyncIsEvicted(t *testing.T) {
	inGroup(t, "", fallback, func(t *testing.T, g *group) {
		link := g.NewLink(t)
		m := g.join(kgo.Dialer(link.Dial))
		link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.SyncGroup {
				c.Drop()
			}
		})
		intercept(g, func(*kmsg.HeartbeatRequest) kmsg.Response { return new(kmsg.HeartbeatResponse) })
		m.client.ForceRebalance()
		pass(rebalance - margin - interval)
		if err := m.observed().stopped; err != nil {
			t.Errorf("handlers were stopped by %v, want them to run for most of the rebalance timeout", err)
		}
		pass(interval)
		if err := m.observed().stopped; !errors.Is(err, lease.ErrExpired) {
			t.Errorf("handlers were stopped by %v, want ErrExpired before the rebalance timeout", err)
		}
	})
}

// syncingGroup is a classic group that knows its member to be waiting for SyncGroup.
type syncingGroup struct{ plainGroup }

func (syncingGroup) InterpretHeartbeat(int32, error) error { return lease.ErrRebalancing }

func TestHandlersStopBeforeAClassicMemberThatDoesNotSyncIsEvicted(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.start(Config{Classic: syncingGroup{}})
		pass(rebalance - margin)
		if err := m.observed().stopped; !errors.Is(err, lease.ErrExpired) {
			t.Errorf("handlers were stopped by %v, want ErrExpired before the rebalance timeout", err)
		}
	})
}

// With KIP-848 a probe finds the removal, because the brokers may set a long heartbeat interval.
func TestHandlersStopSoonAfterARemoval(t *testing.T) {
	for _, p := range protocols {
		inGroup(t, "", p, func(t *testing.T, g *group) {
			m := g.join()
			l, _ := m.Lease()
			key := map[bool]kmsg.Key{true: kmsg.OffsetFetch, false: kmsg.Heartbeat}[p == kip848]
			g.fail(kerr.UnknownMemberID, -1, key)
			pass(interval)
			if err := m.CheckLease(l); !errors.Is(err, lease.ErrLost) {
				t.Errorf("CheckLease returned %v, want ErrLost", err)
			}
		})
	}
}

// A response may be slow, and the coordinator counts from when the request arrived.
func TestTheFirstLeaseCountsFromTheRequest(t *testing.T) {
	for p, key := range map[protocol]kmsg.Key{classic: kmsg.SyncGroup, kip848: kmsg.ConsumerGroupHeartbeat} {
		inGroup(t, "", p, func(t *testing.T, g *group) {
			const slow = 3 * time.Second
			g.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				g.SleepControl(func() { time.Sleep(slow) })
				return nil, nil, false
			})
			g.fail(kerr.CoordinatorLoadInProgress, -1, kmsg.OffsetFetch, kmsg.Heartbeat) // so that no heartbeat confirms the lease
			m := g.start(Config{})
			pass(slow)
			l, _ := m.Lease()
			if l == nil {
				t.Fatalf("got %+v, want a lease", m.Status())
			}
			if got, want := l.Left(time.Now()), timeout-margin-slow; got != want {
				t.Errorf("the lease has %s left, want %s", got, want)
			}
		})
	}
}

func TestAClassicHeartbeatCountsFromItsRequest(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		const slow = 2 * interval
		m := g.join()
		intercept(g, func(*kmsg.HeartbeatRequest) kmsg.Response {
			g.SleepControl(func() { time.Sleep(slow) })
			return nil
		})
		pass(timeout)
		for range 4 * slow / interval {
			pass(interval / 2)
			if got, most := m.Status().Lease, timeout-margin-slow; got <= 0 || got > most {
				t.Fatalf("the lease has %s left, want a valid one of at most %s", got, most)
			}
		}
	})
}

func TestStatusKeepsTheMostSpecificCauseOfALoss(t *testing.T) {
	first, second := errors.New("first"), errors.New("second")
	for name, c := range map[string]struct {
		causes []error
		want   error
	}{
		"only a bare loss":      {[]error{lease.ErrLost}, lease.ErrLost},
		"the cause comes later": {[]error{lease.ErrLost, first}, first},
		"the cause comes first": {[]error{first, lease.ErrLost}, first},
		"another cause":         {[]error{first, second}, second},
	} {
		for _, joined := range []bool{true, false} {
			s := New(Config{Membership: new(membership.Tracker), Events: events.New(events.Config{})})
			s.membership.SetAdmitted(joined)
			s.keeper.Admit(lease.Admission{})
			l, _ := s.Lease()
			for i, cause := range c.causes {
				if was, want := s.End(cause), joined && i == 0; was != want {
					t.Errorf("%s: End %d returned %t, want %t", name, i, was, want)
				}
			}
			if got := s.Status(); got != (Status{Err: c.want}) || s.CheckLease(l) != lease.ErrLost {
				t.Errorf("%s: got %+v and CheckLease %v, want only the error %v, and ErrLost", name, got, s.CheckLease(l), c.want)
			}
		}
	}
}

// A static member stays in the group for its restart, unless it releases its instance ID.
func TestLeaveFreesPartitionsAtOnceUnlessTheMemberIsStatic(t *testing.T) {
	for _, p := range []protocol{classic, kip848} {
		for _, c := range []struct {
			static, release bool
			want            int
		}{{false, false, 2}, {false, true, 2}, {true, false, 1}, {true, true, 2}} {
			inGroup(t, fmt.Sprintf("%+v", c), p, func(t *testing.T, g *group) {
				var options []kgo.Opt
				if c.static {
					options = append(options, kgo.InstanceID("i"))
				}
				other, m := g.join(), g.join(options...)
				m.wantWorking(t, 1)
				m.Leave(timeout, c.release, func() {})
				pass(timeout / 2)
				other.wantWorking(t, c.want)
				if log := m.observed().log; log != "" {
					t.Errorf("got the log %q, want none", log)
				}
				if c.static && !c.release {
					g.join(options...).wantWorking(t, 1)
					if o := other.observed(); o.changes != 3 {
						t.Errorf("the other member gained or lost %d partitions, want 3, all before the restart", o.changes)
					}
				}
			})
		}
	}
}

// kgo leaves only after the response to its JoinGroup.
func TestAMemberLeavesWhileARebalanceWaitsForAnother(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		link := g.NewLink(t)
		crashing, m := g.join(kgo.Dialer(link.Dial)), g.join()
		defer crashing.client.Close()
		link.Close()
		m.client.ForceRebalance()
		pass(interval)
		began, revoked := time.Now(), 0
		m.Leave(timeout, false, func() { revoked = len(g.GroupInfo("g").Members) })
		if took, left := time.Since(began), len(g.GroupInfo("g").Members); took > time.Second || revoked != 2 || left != 1 {
			t.Errorf("Leave took %s, revoked among %d members and left %d; want at most 1s, 2 and 1", took, revoked, left)
		}
		if o := m.observed(); o.log != "" {
			t.Errorf("got the log %q, want none", o.log)
		}
	})
}

// Each request takes 35% of the session, so a lease outlives only two of the three that resume it.
func TestKgosHeartbeatsHelpToKeepAndResumeALease(t *testing.T) {
	inGroup(t, "slow", classic, func(t *testing.T, g *group) {
		link := g.NewLink(t)
		m := g.join(kgo.Dialer(link.Dial))
		link.Slow(g.ListenAddrs()[g.CoordinatorFor("g")], timeout*35/100)
		l, _ := m.Lease()
		m.keeper.Suspend(l, lease.ErrExpired)
		pass(6 * timeout)
		if fenced, s := len(m.all(events.Fenced)), m.Status(); fenced != 1 || s.Lease == 0 {
			t.Errorf("got %d Fenced events and %+v, want 1 and a lease", fenced, s)
		}
	})
	inGroup(t, "slow", kip848, func(t *testing.T, g *group) {
		link := g.NewLink(t)
		m := g.join(kgo.Dialer(link.Dial))
		link.Slow(g.ListenAddrs()[g.CoordinatorFor("g")], (timeout-margin-interval/2)/2) // too slow with an interval after each
		pass(6 * timeout)
		if fenced := m.all(events.Fenced); len(fenced) > 0 {
			t.Errorf("got %d Fenced events, want the heartbeats to come earlier", len(fenced))
		}
	})
	inGroup(t, "no new connection", classic, func(t *testing.T, g *group) {
		link, kgos := g.NewLink(t), new(atomic.Pointer[greynet.Conn])
		link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.OffsetFetch {
				kgos.Store(c)
			}
		})
		m := g.join(kgo.Dialer(link.Dial))
		link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key == kmsg.Heartbeat && c != kgos.Load() {
				c.Drop()
			}
		})
		pass(3 * timeout)
		if fenced := m.all(events.Fenced); len(fenced) > 0 {
			t.Errorf("got %+v, want kgo's heartbeats to keep the lease", fenced)
		}
	})
}

func TestAMemberConfirmsItsLeaseDespiteLatencyOrSaysWhyNot(t *testing.T) {
	inGroup(t, "latency", classic, func(t *testing.T, g *group) {
		link := g.NewLink(t)
		link.SetLatency(500*time.Millisecond, 0)
		m := g.start(Config{}, kgo.Dialer(link.Dial), kgo.HeartbeatInterval(100*time.Millisecond))
		pass(2 * timeout)
		m.wantWorking(t, 2)
	})
	inGroup(t, "no coordinator", classic, func(t *testing.T, g *group) {
		m := g.join()
		fault := g.fail(kerr.CoordinatorNotAvailable, -1, kmsg.OffsetFetch)
		l, _ := m.Lease()
		m.keeper.Suspend(l, lease.ErrExpired)
		pass(3 * timeout)
		if err, log := m.Status().Unconfirmed, m.observed().log; err == nil || strings.Count(log, "cannot confirm the lease") != 1 {
			t.Errorf("got the error %v and the log %q, want both to say that the lease is not confirmed, once", err, log)
		}
		fault.Remove()
		pass(timeout)
		if s := m.Status(); s.Unconfirmed != nil || s.Suspended != nil {
			t.Errorf("got %+v, want a lease again", s)
		}
	})
}

func TestAFailedLeaveIsLoggedWithinItsTimeout(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join(kgo.InstanceID("i"))
		g.Hang()
		defer g.Recover()
		began := time.Now()
		m.Leave(interval, true, func() {})
		if took, log := time.Since(began), m.observed().log; took > interval || !strings.Contains(log, "could not leave the group") {
			t.Errorf("Leave took %s and logged %q, want at most %s and a warning", took, log, interval)
		}
	})
}

func TestOnlyAStaticMemberThatReachesABrokerAwaitsItsID(t *testing.T) {
	for name, c := range map[string]struct {
		static  bool
		prepare func(*group)
		want    bool
	}{
		"joining":     {true, func(g *group) { g.Hang() }, true},
		"joined":      {true, func(*group) {}, false},
		"unreachable": {true, func(g *group) { g.Refuse() }, false},
		"dynamic":     {false, func(g *group) { g.Hang() }, false},
	} {
		inGroup(t, name, classic, func(t *testing.T, g *group) {
			defer g.Recover()
			c.prepare(g)
			var options []kgo.Opt
			if c.static {
				options = append(options, kgo.InstanceID("i"))
			}
			if got := g.join(options...).AwaitsID(); got != c.want {
				t.Errorf("AwaitsID returned %t, want %t", got, c.want)
			}
		})
	}
}

func TestOnlyAClassicMemberGetsANewLeaseAfterOwningNothing(t *testing.T) {
	for kip848, want := range map[bool]error{false: lease.ErrUnconfirmed, true: nil} {
		s := New(Config{Membership: new(membership.Tracker), Events: events.New(events.Config{})})
		if kip848 {
			s.membership.UseConsumerProtocol()
		}
		s.keeper.Admit(lease.Admission{})
		before, _ := s.Lease()
		s.Idle()
		s.keeper.Admit(lease.Admission{Classic: !kip848})
		if after, suspended := s.Lease(); (after == before) != kip848 || suspended != want {
			t.Errorf("KIP-848 %t: got the same lease %t, suspended by %v; want %t, %v", kip848, after == before, suspended, kip848, want)
		}
	}
}

func TestClientLeaveIsReportedOnce(t *testing.T) {
	for _, p := range protocols {
		for name, options := range map[string][]kgo.Opt{"dynamic": nil, "static": {kgo.InstanceID("i")}} {
			inGroup(t, name, p, func(t *testing.T, g *group) {
				m, closed := g.join(options...), g.join()
				closed.Leave(timeout, false, func() {})
				m.client.LeaveGroup()
				pass(rebalance)
				if err := m.cfg.Events.Faults().Blocking(); !errors.Is(err, errClientLeft) {
					t.Errorf("got the fault %v, want errClientLeft", err)
				}
				for c, want := range map[*consumer]int{m: 1, closed: 0} {
					if log := c.observed().log; strings.Count(log, "LeaveGroup") != want {
						t.Errorf("got the log %q, want %d warnings about LeaveGroup", log, want)
					}
				}
			})
		}
	}
}
