package scenarios

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// office counts terms, and fails the test if those of the members that share it overlap.
type office struct {
	t    *testing.T
	busy atomic.Int32
	runs atomic.Int32
}

func (o *office) lead(ctx context.Context, _ member.Term) error {
	o.runs.Add(1)
	if o.busy.Add(1) > 1 {
		o.t.Error("two Lead calls run concurrently, want one")
	}
	<-ctx.Done()
	o.busy.Add(-1)
	return nil
}

// resigned returns the causes with which the member's terms ended.
func (m *testMember) resigned() (why []error) {
	for _, e := range m.all(member.EventResigned) {
		why = append(why, e.Err)
	}
	return why
}

func short(session time.Duration) []kgo.Opt {
	return []kgo.Opt{kgo.SessionTimeout(session), kgo.HeartbeatInterval(session / 20), kgo.RequestTimeoutOverhead(session)}
}

func TestEventsOfATermComeInOrder(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		atLead := make(chan []member.EventKind, 1)
		var m *testMember
		started := make(chan struct{})
		m = newMember(t, cluster, member.HooksConfig{Lead: func(ctx context.Context, term member.Term) error {
			<-started
			atLead <- m.kinds()
			if id, generation := m.client.GroupMetadata(); term.Member != id || term.Generation != generation || term.Group != "g" || term.Protocol != "balanced" {
				t.Errorf("got the term %+v, want member %s and generation %d of group g with protocol balanced", term, id, generation)
			}
			<-ctx.Done()
			if !errors.Is(context.Cause(ctx), member.ErrClosed) {
				t.Errorf("the cause is %v, want ErrClosed", context.Cause(ctx))
			}
			return nil
		}})
		close(started)
		if err := m.hooks.Attach(m.client); err != nil {
			t.Fatal(err)
		}
		want := []member.EventKind{member.EventJoining, member.EventJoining, member.EventElected, member.EventPlanned, member.EventAssigned, member.EventLeading}
		if got := <-atLead; !slices.Equal(got, want) { // the first JoinGroup only obtains the member ID
			t.Errorf("got %v, want %v", got, want)
		}
		m.close()
		if got := m.kinds(); !slices.Equal(got, append(want, member.EventResigned, member.EventLeadReturned, member.EventClosed)) {
			t.Errorf("got %v, want %v followed by Resigned, LeadReturned and Closed", got, want)
		}
		if m.hooks.Leading() {
			t.Error("Leading() = true after Close, want false")
		}
		m.hooks.Close()
	})
}

func TestHooksMayBeAttachedLate(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		o := &office{t: t}
		m := newMember(t, cluster, member.HooksConfig{Lead: o.lead})
		settledOwners(t, 4, m)
		if m.hooks.Leading() || o.runs.Load() > 0 {
			t.Error("the term began before Attach, want it to wait")
		}
		if err := m.hooks.Attach(m.client); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the member leads", func() bool { return m.hooks.Leading() && o.busy.Load() == 1 })
		if err := m.hooks.Attach(m.client); err != nil {
			t.Errorf("attaching the same client again returned %v, want nil", err)
		}
	})
}

func TestLeadershipIsLostAndWonAgain(t *testing.T) {
	for name, fault := range map[string]kfake.Fault{
		"evicted at Heartbeat":               {Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID},
		"JoinGroup fails":                    {Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.UnknownMemberID},
		"SyncGroup fails":                    {Keys: []kmsg.Key{kmsg.SyncGroup}, Err: kerr.UnknownServerError},
		"the instance is fenced":             {Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.FencedInstanceID},
		"no coordinator for a whole session": {Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.NotCoordinator, Count: -1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 4)
				o := &office{t: t}
				m := startMember(t, cluster, member.HooksConfig{Lead: o.lead}, short(3*time.Second)...)
				eventually(t, "the member leads", func() bool { return o.busy.Load() == 1 })
				faults := cluster.Fault(fault)
				if !slices.Contains(fault.Keys, kmsg.Heartbeat) {
					m.client.ForceRebalance()
				}
				eventually(t, "the term ends", func() bool { return len(m.resigned()) > 0 })
				faults.Remove()
				eventually(t, "another term begins", func() bool { return o.runs.Load() > 1 && o.busy.Load() == 1 && m.hooks.Leading() })
				settledOwners(t, 4, m)
				m.close()
				for i, why := range m.resigned() {
					t.Log(i, why)
				}
				if o.busy.Load() != 0 {
					t.Error("Lead is running after Close, want Close to wait for it")
				}
			})
		})
	}
}

// A new rebalance rejects the SyncGroup, so that plan is never adopted.
func TestATermBeginsWithThePlanThatIsAdopted(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.SyncGroup}, Err: kerr.RebalanceInProgress, Count: 2})
		o := &office{t: t}
		m := startMember(t, cluster, member.HooksConfig{Lead: o.lead})
		eventually(t, "the member leads", func() bool { return o.busy.Load() == 1 })
		if n := len(m.all(member.EventPlanned)); n != 3 {
			t.Errorf("%d plans, want 3", n)
		}
		if n := len(m.all(member.EventAssigned)); n != 1 {
			t.Errorf("%d plans were adopted, want 1", n)
		}
	})
}

func TestALeaderThatCannotReachTheCoordinatorStopsBeforeTheNextOneLeads(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		o := &office{t: t}
		const session = 4 * time.Second // the lease expires a tenth of it earlier
		a := startMember(t, cluster, member.HooksConfig{Lead: o.lead}, short(session)...)
		eventually(t, "a leads", a.hooks.Leading)
		b := startMember(t, cluster, member.HooksConfig{Lead: o.lead}, short(session)...)
		settledOwners(t, 4, a, b)
		first, _ := a.client.GroupMetadata()
		// None of a's heartbeats gets a response, whether kgo or the hooks sent it.
		cluster.ControlKey(int16(kmsg.Heartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			return nil, nil, req.(*kmsg.HeartbeatRequest).MemberID == first
		})
		eventually(t, "b leads", b.hooks.Leading)
		expectExpiryBefore(t, a, b)
	})
}

// expectExpiryBefore checks that a's lease expired before b's term began.
func expectExpiryBefore(t *testing.T, a, b *testMember) {
	t.Helper()
	if why := a.resigned(); len(why) != 1 || !errors.Is(why[0], member.ErrLeaseExpired) {
		t.Errorf("a resigned with %v, want ErrLeaseExpired once", why)
	}
	if ended, began := a.all(member.EventResigned)[0].Time, b.all(member.EventLeading)[0].Time; !ended.Before(began) {
		t.Errorf("a's term ended %s after b's began, want it to end first", ended.Sub(began))
	}
}

func TestALeaderThatMissesARebalanceStopsBeforeTheNextOneLeads(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		o := &office{t: t}
		rebalance := kgo.RebalanceTimeout(4 * time.Second)
		a := startMember(t, cluster, member.HooksConfig{Lead: o.lead}, kgo.BlockRebalanceOnPoll(), rebalance)
		eventually(t, "a leads", a.hooks.Leading)
		produce(t, cluster, 4, 1)
		for a.client.PollFetches(t.Context()).NumRecords() == 0 {
			a.client.AllowRebalance()
		}
		// a never allows the rebalance, so it does not rejoin.
		b := startMember(t, cluster, member.HooksConfig{Lead: o.lead}, rebalance)
		eventually(t, "b leads", b.hooks.Leading)
		expectExpiryBefore(t, a, b)
	})
}

func TestLeadershipPassesOnWithoutOverlap(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 8)
		o := &office{t: t}
		current := startMember(t, cluster, member.HooksConfig{Lead: o.lead})
		eventually(t, "the first leads", current.hooks.Leading)
		for range 6 {
			next := startMember(t, cluster, member.HooksConfig{Lead: o.lead})
			settledOwners(t, 8, current, next)
			current.close()
			eventually(t, "the next leads", func() bool { return next.hooks.Leading() && o.busy.Load() == 1 })
			current = next
		}
		current.close()
		if o.busy.Load() != 0 || o.runs.Load() != 7 {
			t.Errorf("got %d running Lead calls and %d terms, want 0 and 7", o.busy.Load(), o.runs.Load())
		}
	})
}

func TestLeadThatIsDoneForItsTermRunsAgainInTheNext(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		var runs atomic.Int32
		m := startMember(t, cluster, member.HooksConfig{Lead: func(context.Context, member.Term) error {
			return fmt.Errorf("run %d: %w", runs.Add(1), member.ErrTermDone)
		}})
		eventually(t, "Lead is done", func() bool { return len(m.all(member.EventLeadDone)) == 1 })
		rebalances := len(m.all(member.EventAssigned))
		m.client.ForceRebalance()
		eventually(t, "another rebalance completes", func() bool { return len(m.all(member.EventAssigned)) > rebalances })
		if runs.Load() != 1 || !m.hooks.Leading() {
			t.Errorf("Lead ran %d times and Leading() = %v, want once and true", runs.Load(), m.hooks.Leading())
		}
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID})
		eventually(t, "Lead is done in the next term", func() bool { return len(m.all(member.EventLeadDone)) == 2 })
		m.close()
		terms, done, failed := m.all(member.EventLeading), m.all(member.EventLeadDone), m.all(member.EventLeadFailed)
		if len(terms) != 2 || runs.Load() != 2 || len(failed) != 0 {
			t.Errorf("got %d terms, %d runs and %d failures; want 2, 2 and 0", len(terms), runs.Load(), len(failed))
		}
		if err := done[1].Err; !errors.Is(err, member.ErrTermDone) || err.Error() != "run 2: the work is done for this term" {
			t.Errorf("the event has the error %v, want the wrapped ErrTermDone of run 2", err)
		}
	})
}

func TestLeadThatReturnsEarlyRunsAgainInTheSameTerm(t *testing.T) {
	for name, lead := range map[string]func() error{
		"returns nil": func() error { return nil },
		"fails":       func() error { return errors.New("no") },
		"panics":      func() error { panic("boom") },
		"exits":       func() error { runtime.Goexit(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := fakeCluster(t, 4)
				var runs atomic.Int32
				o := &office{t: t}
				m := startMember(t, cluster, member.HooksConfig{Lead: func(ctx context.Context, term member.Term) error {
					if runs.Add(1) == 1 {
						return lead()
					}
					return o.lead(ctx, term)
				}})
				eventually(t, "Lead runs again", func() bool { return o.busy.Load() == 1 })
				if failed, began := m.all(member.EventLeadFailed), m.all(member.EventLeading); len(failed) != 1 || len(began) != 1 || !m.hooks.Leading() {
					t.Errorf("got %d failures in %d terms and Leading() = %v, want 1 in 1 and true", len(failed), len(began), m.hooks.Leading())
				}
			})
		})
	}
}

func TestTakeoverDelayDelaysTheTerm(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		o := &office{t: t}
		cfg := member.HooksConfig{Lead: o.lead, TakeoverDelay: 2500 * time.Millisecond}
		m := startMember(t, cluster, cfg, short(2*time.Second)...)
		eventually(t, "the member leads", func() bool { return o.busy.Load() == 1 && m.hooks.Leading() })
		elected, began := m.all(member.EventPlanned)[0], m.all(member.EventLeading)[0]
		if waited := began.Time.Sub(elected.Time); waited < cfg.TakeoverDelay {
			t.Errorf("the term began after %s, want at least %s", waited, cfg.TakeoverDelay)
		}

		// A term that is lost while it waits never begins.
		other := startMember(t, cluster, member.HooksConfig{Lead: o.lead, TakeoverDelay: time.Minute}, kgo.ConsumerGroup("other"))
		eventually(t, "the member is elected", func() bool { return len(other.all(member.EventAssigned)) > 0 })
		if other.hooks.Leading() || other.hooks.State() != member.StateFollowing {
			t.Errorf("Leading() = %v and the state is %s, want false and following", other.hooks.Leading(), other.hooks.State())
		}
		other.close()
		if len(other.all(member.EventLeading))+len(other.all(member.EventResigned)) > 0 {
			t.Errorf("got the events %v, want neither Leading nor Resigned", other.kinds())
		}

		short := newMember(t, cluster, member.HooksConfig{TakeoverDelay: time.Second}, kgo.ConsumerGroup("third"))
		if err := short.hooks.Attach(short.client); err == nil {
			t.Error("Attach accepted a TakeoverDelay below the session timeout, want an error")
		}
		if _, err := member.NewHooks(member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}}}, TakeoverDelay: -1}); err == nil {
			t.Error("NewHooks accepted a negative TakeoverDelay, want an error")
		}
	})
}

// A client that is closed before its Hooks leaves the group immediately, while Lead may still be stopping.
// The successor still waits for TakeoverDelay.
func TestATakeoverDelayCoversAClientThatLeavesBeforeClose(t *testing.T) {
	t.Parallel()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		const session = 6 * time.Second
		var stopped atomic.Pointer[time.Time]
		former := startMember(t, cluster, member.HooksConfig{TakeoverDelay: session, Lead: func(ctx context.Context, _ member.Term) error {
			<-ctx.Done()
			time.Sleep(session / 20) // slow to stop, but within half of the lease's margin
			now := time.Now()
			stopped.Store(&now)
			return nil
		}}, short(session)...)
		eventually(t, "the former leader leads", former.hooks.Leading)
		successor := startMember(t, cluster, member.HooksConfig{TakeoverDelay: session}, short(session)...)
		settledOwners(t, 4, former, successor)

		former.client.Close()
		eventually(t, "the successor leads", successor.hooks.Leading)
		elected, began := successor.all(member.EventElected)[0], successor.all(member.EventLeading)[0]
		if waited := began.Time.Sub(elected.Time); waited < session {
			t.Errorf("the term began %s after the election, want at least %s", waited, session)
		}
		if at := stopped.Load(); at == nil || !at.Before(began.Time) {
			t.Errorf("the term began at %s and the former leader stopped at %s, want it to stop first", began.Time, at)
		}
		if why := former.resigned(); len(why) != 1 || !errors.Is(why[0], member.ErrLeft) {
			t.Errorf("the former leader resigned with %v, want ErrLeft once", why)
		}
	})
}

func TestANewTermAndCloseWaitForThePreviousLead(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		release := make(chan struct{})
		o := &office{t: t}
		m := startMember(t, cluster, member.HooksConfig{Lead: func(ctx context.Context, term member.Term) error {
			err := o.lead(ctx, term)
			o.busy.Add(1)
			<-release // slow to stop
			o.busy.Add(-1)
			return err
		}})
		eventually(t, "the member leads", func() bool { return o.runs.Load() == 1 })
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID})
		eventually(t, "the member is elected again", func() bool { return len(m.all(member.EventAssigned)) > 1 })
		if state := m.hooks.State(); state != member.StateResigning || m.hooks.Leading() {
			t.Errorf("the state is %s and Leading() = %v while the old Lead runs, want resigning and false", state, m.hooks.Leading())
		}
		release <- struct{}{}
		eventually(t, "the second term begins", func() bool { return o.runs.Load() == 2 && m.hooks.Leading() })
		closed := make(chan struct{})
		go func() { m.hooks.Close(); close(closed) }()
		eventually(t, "the second term ends", func() bool { return len(m.resigned()) == 2 })
		select {
		case <-closed:
			t.Error("Close returned while Lead was running, want it to wait")
		default:
		}
		release <- struct{}{}
		<-closed
	})
}

// The client may remove other members, as admin tools do.
func TestALeaveGroupForAnotherMemberOnlyRestartsTheTerm(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		o := &office{t: t}
		m := startMember(t, cluster, member.HooksConfig{Lead: o.lead})
		eventually(t, "the member leads", m.hooks.Leading)
		req := kmsg.NewPtrLeaveGroupRequest()
		req.Group = "another"
		other := kmsg.NewLeaveGroupRequestMember()
		other.MemberID = "nobody"
		req.Members = append(req.Members, other)
		if _, err := req.RequestWith(t.Context(), m.client); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the term ended and another began", func() bool { return o.runs.Load() == 2 && m.hooks.Leading() })
		if why := m.resigned(); len(why) != 1 || !errors.Is(why[0], member.ErrLeft) {
			t.Errorf("resigned with %v, want ErrLeft once", why)
		}
	})
}

func TestClosingTheClientFirstEndsTheTerm(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		o := &office{t: t}
		m := startMember(t, cluster, member.HooksConfig{Lead: o.lead})
		eventually(t, "the member leads", func() bool { return o.busy.Load() == 1 })
		m.client.Close()
		if m.hooks.Leading() || !errors.Is(m.resigned()[0], member.ErrLeft) {
			t.Errorf("Leading() = %v and resigned with %v, want false and ErrLeft", m.hooks.Leading(), m.resigned())
		}
		m.hooks.Close()
		if o.busy.Load() != 0 {
			t.Error("Lead is running after Close, want Close to wait for it")
		}
	})
}

// The coordinator returns the stored assignment to a static leader that restarts (KIP-814).
func TestAStaticLeaderLeadsAgainAfterARestart(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		for _, protocol := range []member.Protocol{{Assignor: assign.Balanced{}}, {Assignor: assign.Balanced{}, Name: "cooperative-sticky"}} {
			cluster := fakeCluster(t, 4)
			static := kgo.InstanceID("i1")
			cfg := member.HooksConfig{Protocols: []member.Protocol{protocol}}
			first := startMember(t, cluster, cfg, static)
			eventually(t, "the first leads", first.hooks.Leading)
			first.close()
			o := &office{t: t}
			cfg.Lead = o.lead
			second := startMember(t, cluster, cfg, static)
			eventually(t, "the second leads", func() bool { return o.busy.Load() == 1 })
			settledOwners(t, 4, second)
			second.close()
		}
	})
}

// A static member that has been a follower cannot have received a stored assignment, so it leads after one
// rebalance.
func TestAStaticFollowerThatTakesOverLeadsAtOnce(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		cfg := member.HooksConfig{Protocols: []member.Protocol{{Assignor: assign.Balanced{}, Name: "cooperative-sticky"}}}
		first := startMember(t, cluster, cfg)
		eventually(t, "the first leads", first.hooks.Leading)
		second := startMember(t, cluster, cfg, kgo.InstanceID("i1"))
		settledOwners(t, 4, first, second)
		first.close()
		eventually(t, "the second leads", second.hooks.Leading)
		if rebalances := second.all(member.EventElected); len(rebalances) != 1 || second.all(member.EventLeading)[0].Generation != rebalances[0].Generation {
			t.Errorf("the member led after %d rebalances, want it to lead in the first", len(rebalances))
		}
	})
}

func TestASecondProcessWithTheSameInstanceFencesTheFirst(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		static := kgo.InstanceID("i1")
		first := startMember(t, cluster, member.HooksConfig{}, static)
		eventually(t, "the first leads", first.hooks.Leading)
		second := startMember(t, cluster, member.HooksConfig{Traits: member.Traits{Capacity: 2}}, static)
		eventually(t, "the first resigns", func() bool { return len(first.resigned()) > 0 })
		first.close()
		eventually(t, "the second leads", second.hooks.Leading)
	})
}

func TestOnEventMayPanic(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		o := &office{t: t}
		m := startMember(t, cluster, member.HooksConfig{Lead: o.lead, OnEvent: func(e member.Event) { panic(e.Kind) }})
		eventually(t, "the member leads", func() bool { return o.busy.Load() == 1 })
		settledOwners(t, 4, m)
	})
}
