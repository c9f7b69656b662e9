package member_test

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/member"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// timedElection is the election "e" in virtual time, in which only waiting takes time.
type timedElection struct {
	t       *testing.T
	cluster *kafkatest.Cluster
}

// The candidates' timeouts, which are the defaults.
const (
	timedSession   = 10 * time.Second
	timedLease     = timedSession * 9 / 10
	timedRebalance = 3 * timedSession
	timedInterval  = 500 * time.Millisecond
)

// timed runs test in virtual time with a cluster.
func timed(t *testing.T, test func(t *testing.T, e *timedElection)) {
	t.Helper()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		e := &timedElection{t: t, cluster: kafkatest.NewCluster(t, kfake.NumBrokers(1))}
		test(t, e)
	})
}

// timedCandidate is a candidate whose connections can be cut.
type timedCandidate struct {
	*testCandidate
	cut atomic.Bool
}

// stand starts a candidate, and waits until it has joined.
func (e *timedElection) stand(cfg member.ElectionConfig) *timedCandidate {
	e.t.Helper()
	c := &timedCandidate{}
	cfg.Client = append(cfg.Client, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := e.cluster.Dial(ctx, network, address)
		return silenced{conn, &c.cut}, err
	}))
	cfg.SessionTimeout, cfg.HeartbeatInterval = timedSession, timedInterval
	c.testCandidate = stand(e.t, e.cluster, cfg)
	for len(c.all(member.EventAssigned)) == 0 {
		time.Sleep(timedInterval)
	}
	return c
}

// silenced is a connection that drops all writes once it is cut.
type silenced struct {
	net.Conn
	cut *atomic.Bool
}

func (s silenced) Write(p []byte) (int, error) {
	if s.cut.Load() {
		return len(p), nil
	}
	return s.Conn.Write(p)
}

// began and ended return when the candidate's last term began and ended.
func (c *timedCandidate) began() time.Time { return c.last(member.EventLeading).Time }
func (c *timedCandidate) ended() time.Time { return c.last(member.EventResigned).Time }

func (c *timedCandidate) last(kind member.EventKind) member.Event {
	all := c.all(kind)
	if len(all) == 0 {
		return member.Event{}
	}
	return all[len(all)-1]
}

// within checks that at is between least and most after from.
func within(t *testing.T, what string, from, at time.Time, least, most time.Duration) {
	t.Helper()
	if after := at.Sub(from); at.IsZero() || after < least || after > most {
		t.Errorf("%s after %s, want %s to %s", what, after, least, most)
	}
}

func waits(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil }

// A disconnected leader stops nine tenths of a session after its last acknowledged heartbeat. Its successor
// starts a whole session after that heartbeat, plus up to one heartbeat interval.
func TestFailoverTimeAfterACrash(t *testing.T) {
	for _, into := range []time.Duration{0, time.Millisecond, timedInterval / 2, timedInterval - time.Millisecond} {
		timed(t, func(t *testing.T, e *timedElection) {
			var heartbeats sync.Map // member id → when its last one arrived
			e.cluster.ControlKey(int16(kmsg.Heartbeat), func(req kmsg.Request) (kmsg.Response, error, bool) {
				e.cluster.KeepControl()
				heartbeats.Store(req.(*kmsg.HeartbeatRequest).MemberID, time.Now())
				return nil, nil, false
			})
			a := e.stand(member.ElectionConfig{Lead: waits})
			id := a.last(member.EventLeading).Member
			b := e.stand(member.ElectionConfig{Lead: waits})
			time.Sleep(timedSession + into)
			synctest.Wait()
			a.cut.Store(true)
			time.Sleep(2 * timedSession)
			synctest.Wait()
			last, _ := heartbeats.Load(id)
			from := last.(time.Time)
			within(t, "the former leader stopped", from, a.ended(), timedLease, timedLease)
			within(t, "the successor began", from, b.began(), timedSession, timedSession+timedInterval)
			if why := a.last(member.EventResigned).Err; !errors.Is(why, member.ErrLeaseExpired) {
				t.Errorf("the leader resigned with %v, want ErrLeaseExpired", why)
			}
		})
	}
}

// If a rebalance never completes, the leader stops a rebalance timeout after its last heartbeat in the stable
// group, minus a tenth of the session.
func TestALeaderStopsIfARebalanceNeverCompletes(t *testing.T) {
	timed(t, func(t *testing.T, e *timedElection) {
		a := e.stand(member.ElectionConfig{Lead: waits})
		e.joinUnresponsive()
		time.Sleep(timedSession + timedInterval/3)
		var settled time.Time
		e.cluster.ControlKey(int16(kmsg.Heartbeat), func(kmsg.Request) (kmsg.Response, error, bool) {
			if settled.IsZero() { // kfake keeps calling a control function that handles nothing
				settled = time.Now()
			}
			return nil, nil, false
		})
		time.Sleep(timedInterval)
		synctest.Wait()
		a.SetPriority(1) // triggers a rebalance
		time.Sleep(2 * timedRebalance)
		within(t, "the leader stopped", settled, a.ended(), timedRebalance-timedSession/10, timedRebalance-timedSession/10)
	})
}

// joinUnresponsive adds a member with five-minute timeouts that never rejoins, so the next rebalance waits
// for it.
func (e *timedElection) joinUnresponsive() {
	e.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(e.cluster.ListenAddrs()...), kgo.Dialer(e.cluster.Dial))
	if err != nil {
		e.t.Fatal(err)
	}
	defer client.Close()
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType = "e", memberbytes.ElectionProtocolType
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 5*60_000, 5*60_000
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: memberbytes.ElectionProtocol}}
	for {
		resp, err := join.RequestWith(e.t.Context(), client)
		if err != nil {
			e.t.Fatal(err)
		}
		if errors.Is(kerr.ErrorForCode(resp.ErrorCode), kerr.MemberIDRequired) {
			join.MemberID = resp.MemberID
			continue
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			e.t.Fatal(err)
		}
		sync := kmsg.NewPtrSyncGroupRequest()
		sync.Group, sync.MemberID, sync.Generation = "e", resp.MemberID, resp.Generation
		if _, err := sync.RequestWith(e.t.Context(), client); err != nil {
			e.t.Fatal(err)
		}
		return
	}
}

// After Resign or Close, the successor starts within a heartbeat interval if Lead returns immediately.
func TestFailoverTimeAfterAHandover(t *testing.T) {
	for name, handOver := range map[string]func(*timedCandidate) error{
		"resign": func(c *timedCandidate) error { return c.Resign(context.Background()) },
		"close":  func(c *timedCandidate) error { return c.Close(context.Background()) },
	} {
		for _, into := range []time.Duration{0, timedInterval / 3, timedInterval - time.Millisecond} {
			t.Run(name+" "+into.String(), func(t *testing.T) {
				timed(t, func(t *testing.T, e *timedElection) {
					a := e.stand(member.ElectionConfig{Lead: waits})
					b := e.stand(member.ElectionConfig{Lead: waits})
					time.Sleep(timedSession + into)
					from := time.Now()
					if err := handOver(a); err != nil {
						t.Fatal(err)
					}
					within(t, "the call returned", from, time.Now(), 0, 0)
					time.Sleep(timedSession)
					within(t, "the term ended", from, a.ended(), 0, 0)
					within(t, "the successor began", from, b.began(), 0, timedInterval)
				})
			})
		}
	}
}

// A takeover takes two rebalances. The first ends the leader's term; the second, after its Lead has returned,
// elects the successor.
func TestHowLongATakeoverTakes(t *testing.T) {
	for _, takes := range []time.Duration{0, time.Second, 3 * timedRebalance} {
		timed(t, func(t *testing.T, e *timedElection) {
			a := e.stand(member.ElectionConfig{Lead: func(ctx context.Context, _ member.Term) error {
				<-ctx.Done()
				time.Sleep(takes)
				return nil
			}})
			b := e.stand(member.ElectionConfig{Lead: waits})
			time.Sleep(timedSession + timedInterval/3)
			from := time.Now()
			b.SetPriority(1)
			time.Sleep(takes + timedSession)
			within(t, "the term ended", from, a.ended(), 0, timedInterval)
			within(t, "the successor began", a.ended(), b.began(), takes, takes+timedInterval)
			if returned := a.last(member.EventLeadReturned).Time; b.began().Before(returned) {
				t.Errorf("the successor began %s before Lead returned, want no overlap", returned.Sub(b.began()))
			}
			if !errors.Is(a.last(member.EventResigned).Err, member.ErrSucceeded) {
				t.Errorf("the leader resigned with %v, want ErrSucceeded", a.last(member.EventResigned).Err)
			}
		})
	}
}

// TakeoverDelay counts from the successor's election, and is skipped if the previous term is known to have
// ended.
func TestHowLongASuccessorWaits(t *testing.T) {
	const delay = 3 * timedSession / 2
	elected := func(c *timedCandidate) time.Time {
		for _, e := range slices.Backward(c.all(member.EventAssigned)) {
			if e.Leader && !e.Time.After(c.began()) {
				return e.Time
			}
		}
		return time.Time{}
	}
	cfg := member.ElectionConfig{Lead: waits, TakeoverDelay: delay}
	timed(t, func(t *testing.T, e *timedElection) {
		a := e.stand(cfg)
		time.Sleep(delay)
		within(t, "the first leader began", elected(a), a.began(), delay, delay)
		b := e.stand(cfg)
		c := e.stand(cfg)
		a.close(t)
		time.Sleep(timedSession)
		next, other := b, c
		if c.Leading() {
			next, other = c, b
		}
		within(t, "following a clean handover, the successor began", a.ended(), next.began(), 0, timedInterval)
		next.cut.Store(true)
		from := time.Now()
		time.Sleep(timedSession + timedInterval + time.Second)
		if other.Leading() || other.State() == member.StateLeading {
			t.Error("the successor leads already, want it to wait for TakeoverDelay")
		}
		time.Sleep(delay)
		within(t, "following a crash, the successor began", from, other.began(), timedSession-timedInterval+delay, timedSession+timedInterval+delay)
		within(t, "counted from its election, the successor began", elected(other), other.began(), delay, delay)
	})
}

// A closed candidate stays in the group for as long as Lead takes to return.
func TestAClosingCandidateStaysInTheGroupUntilLeadReturns(t *testing.T) {
	timed(t, func(t *testing.T, e *timedElection) {
		a := e.stand(member.ElectionConfig{Lead: func(ctx context.Context, _ member.Term) error {
			<-ctx.Done()
			time.Sleep(10 * timedRebalance)
			return nil
		}})
		b := e.stand(member.ElectionConfig{Lead: waits})
		from := time.Now()
		if err := a.Close(context.Background()); err != nil {
			t.Fatal(err)
		}
		within(t, "Close returned", from, time.Now(), 10*timedRebalance, 10*timedRebalance)
		time.Sleep(timedSession)
		within(t, "the successor began", from, b.began(), 10*timedRebalance, 10*timedRebalance+timedInterval)
	})
}

// The backoff after a failed rebalance doubles from 50 ms to 5 s, and jitter removes up to half of it.
func TestElectionRetriesBackOff(t *testing.T) {
	timed(t, func(t *testing.T, e *timedElection) {
		var attempts []time.Time
		refuse := atomic.Bool{}
		refuse.Store(true)
		e.cluster.ControlKey(int16(kmsg.JoinGroup), func(req kmsg.Request) (kmsg.Response, error, bool) {
			e.cluster.KeepControl()
			if !refuse.Load() {
				return nil, nil, false
			}
			attempts = append(attempts, time.Now())
			resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
			resp.ErrorCode = kerr.GroupAuthorizationFailed.Code
			return resp, nil, true
		})
		c := stand(t, e.cluster, member.ElectionConfig{
			Client: []kgo.Opt{kgo.Dialer(e.cluster.Dial)}, SessionTimeout: timedSession, HeartbeatInterval: timedInterval,
		})
		time.Sleep(time.Minute)
		synctest.Wait()
		refuse.Store(false)
		wait := 50 * time.Millisecond
		for i := 1; i < len(attempts); i++ {
			within(t, "the join was retried", attempts[i-1], attempts[i], wait/2, wait)
			wait = min(2*wait, 5*time.Second)
		}
		if len(attempts) < 15 || len(attempts) > 40 {
			t.Errorf("got %d attempts in a minute, want 15 to 40", len(attempts))
		}
		time.Sleep(6 * time.Second)
		if !c.Leading() {
			t.Errorf("the candidate is %s, want leading", c.State())
		}
	})
}
