package election

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/ballot"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/leadership"
)

// The timeouts of all candidates.
const (
	session   = 10 * time.Second
	rebalance = 3 * session
	heartbeat = time.Second
	takeover  = heartbeat + takeoverGrace // the wait after a term whose end was not reported
	margin    = session / 10              // by which a lease is shorter than a timeout
)

// A group is the election "e". It fails the test if two Lead calls overlap, or a token does not increase.
type group struct {
	*kafkatest.Cluster
	t       *testing.T
	running atomic.Int32
	token   atomic.Int64

	mayOverlap bool // a Lead outlasts its eviction
}

// inGroup runs test in virtual time, in which only waiting takes time.
func inGroup(t *testing.T, test func(*testing.T, *group)) {
	t.Helper()
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		test(t, &group{Cluster: kafkatest.NewCluster(t, kfake.NumBrokers(1)), t: t})
	})
}

// runInGroup is inGroup in a subtest.
func runInGroup(t *testing.T, name string, test func(*testing.T, *group)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { inGroup(t, test) })
}

// pass lets time pass, and waits until everything that is due has happened.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

type candidate struct {
	*Election
	link   *greynet.Link
	events capture.Events[events.Event]
}

// stand starts a candidate with its name as the payload, and gives it time to join.
func (g *group) stand(name string, options ...func(*Config)) *candidate {
	g.t.Helper()
	c := g.start(name, options...)
	pass(2 * heartbeat)
	return c
}

func (g *group) start(name string, options ...func(*Config)) *candidate {
	g.t.Helper()
	c := &candidate{link: g.NewLink(g.t)}
	cfg := Config{
		Client:    g.Client(kgo.ClientID(name), kgo.Dialer(c.link.Dial)),
		Settings:  kgox.Settings{Group: "e", Session: session, Rebalance: rebalance, Heartbeat: heartbeat},
		Candidate: ballot.Candidate{Standing: true, TakesOver: true, Payload: []byte(name)},
		Panicked:  func(in string, value any) error { panic(fmt.Sprint(in, ": ", value)) },
		Events:    events.New(events.Config{Logger: slog.New(slog.DiscardHandler), OnEvent: c.events.Add}),
	}
	slowLead(0)(&cfg)
	for _, option := range options {
		option(&cfg)
	}
	lead := cfg.Lead
	var previous *leadership.Term // of this candidate's last call
	cfg.Lead = func(ctx context.Context, term *leadership.Term) error {
		defer g.running.Add(-1)
		running := g.running.Add(1)
		before := g.token.Swap(term.Token())
		overlaps := running > 1 && !g.mayOverlap
		restarted := term == previous && term.Token() == before
		previous = term
		staleToken := term.Token() <= before && !restarted
		if overlaps || staleToken {
			g.t.Errorf("%s leads with token %d after %d, and %d Lead calls run; want a higher token and one call", name, term.Token(), before, running)
		}
		return lead(ctx, term)
	}
	var err error
	if c.Election, err = Start(cfg); err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*rebalance)
		defer cancel()
		if err, state := c.Close(ctx), cfg.Events.State(); err != nil || state != events.StateClosed {
			g.t.Errorf("Close of %s returned %v in state %s, want nil and closed", name, err, state)
		}
		if g.t.Failed() {
			for _, e := range c.events.All() {
				g.t.Log(name, e.Time.Format("04:05.000"), e.Generation, e.Kind, e.LeaderID, e.Err)
			}
		}
	})
	return c
}

// slowLead makes Lead return some time after its context is canceled.
func slowLead(takes time.Duration) func(*Config) {
	return func(cfg *Config) {
		cfg.Lead = func(ctx context.Context, _ *leadership.Term) error {
			<-ctx.Done()
			time.Sleep(takes)
			return nil
		}
	}
}

func observer(cfg *Config) { cfg.Candidate.Standing = false }

func (c *candidate) all(kind events.Kind) []events.Event {
	return c.events.Where(func(e events.Event) bool { return e.Kind == kind })
}

// last returns the latest event of a kind, or the zero value.
func (c *candidate) last(kind events.Kind) events.Event { return capture.Last(c.all(kind)) }

func (c *candidate) id() string       { return c.last(events.Assigned).Member }
func (c *candidate) began() time.Time { return c.last(events.Leading).Time }
func (c *candidate) ended() time.Time { return c.last(events.Resigned).Time }

// setPriority also triggers a rebalance.
func (c *candidate) setPriority(priority int32) {
	c.Update(func(me *ballot.Candidate) { me.Priority = priority })
}

// wantResigned checks that the candidate's terms have ended with these causes.
func (c *candidate) wantResigned(t *testing.T, want ...error) {
	t.Helper()
	var got []error
	for _, e := range c.all(events.Resigned) {
		got = append(got, e.Err)
	}
	if !slices.EqualFunc(got, want, errors.Is) {
		t.Errorf("terms ended with %v, want %v", got, want)
	}
}

// wantLeader checks that only leader leads, and that all candidates report its term.
func wantLeader(t *testing.T, leader *candidate, others ...*candidate) {
	t.Helper()
	want, _ := leader.Leader()
	for i, c := range append([]*candidate{leader}, others...) {
		if got, _ := c.Leader(); c.Leading() != (i == 0) || got.Member != leader.id() || got.Token != want.Token {
			t.Errorf("candidate %d reports %+v and Leading() = %t, want term %d of %s and %t", i, got, c.Leading(), want.Token, leader.id(), i == 0)
		}
	}
}

// within checks that at is between least and most after from.
func within(t *testing.T, what string, from, at time.Time, least, most time.Duration) {
	t.Helper()
	if after := at.Sub(from); at.IsZero() || after < least || after > most {
		t.Errorf("%s after %s, want %s to %s", what, after, least, most)
	}
}

// intercept shows each request of a type to control, which returns a response or nil to let it through.
func intercept[R kmsg.Request](g *group, control func(R) kmsg.Response) {
	var zero R
	g.ControlKey(zero.Key(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		g.KeepControl()
		resp := control(req.(R))
		if resp != nil {
			resp.SetVersion(req.GetVersion())
		}
		return resp, nil, resp != nil
	})
}

// lastHeartbeat returns a function that reports when the latest heartbeat of c arrived.
func (g *group) lastHeartbeat(c *candidate) func() time.Time {
	var at atomic.Value
	id := c.id()
	intercept(g, func(req *kmsg.HeartbeatRequest) kmsg.Response {
		if req.MemberID == id {
			at.Store(time.Now())
		}
		return nil
	})
	return func() time.Time { return at.Load().(time.Time) }
}

// remove removes a member, as an administrator can.
func (g *group) remove(c *candidate) {
	g.t.Helper()
	req := &kmsg.LeaveGroupRequest{Group: "e", Members: []kmsg.LeaveGroupRequestMember{{MemberID: c.id()}}}
	if resp, err := req.RequestWith(g.t.Context(), g.NewClient(g.t)); err != nil || resp.Members[0].ErrorCode != 0 {
		g.t.Fatalf("LeaveGroup returned %+v, %v; want the member removed", resp, err)
	}
}

// joinStranger adds a member with unreadable metadata and five-minute timeouts. It never rejoins, so the next
// rebalance waits for it.
func (g *group) joinStranger() (id string, assignment []byte) {
	g.t.Helper()
	client := g.NewClient(g.t)
	join := &kmsg.JoinGroupRequest{
		Group: "e", ProtocolType: memberbytes.ElectionProtocolType, SessionTimeoutMillis: 300_000, RebalanceTimeoutMillis: 300_000,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: memberbytes.ElectionProtocol, Metadata: []byte{1, 2, 3}}},
	}
	for range 2 { // the first response has only the member ID
		joined, err := join.RequestWith(g.t.Context(), client)
		if err != nil {
			g.t.Fatal(err)
		}
		if join.MemberID = joined.MemberID; joined.ErrorCode == 0 {
			synced, err := (&kmsg.SyncGroupRequest{Group: "e", MemberID: joined.MemberID, Generation: joined.Generation}).RequestWith(g.t.Context(), client)
			if err != nil || synced.ErrorCode != 0 {
				g.t.Fatalf("SyncGroup returned %+v, %v; want success", synced, err)
			}
			return joined.MemberID, synced.MemberAssignment
		}
	}
	g.t.Fatal("JoinGroup failed twice, want the stranger admitted")
	return "", nil
}

func (g *group) fail(key kmsg.Key, err *kerr.Error, count int) *kfake.FaultHandle {
	return g.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: count})
}
