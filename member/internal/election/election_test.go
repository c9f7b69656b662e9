package election

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member/internal/ballot"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/shutdown"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// handOvers are the calls that end a term voluntarily.
var handOvers = map[string]struct {
	call  func(*candidate, context.Context) error
	cause error
	wait  time.Duration // of the successor
}{
	"Resign": {(*candidate).Resign, ErrResigned, 0},
	"Close":  {(*candidate).Close, shutdown.ErrClosed, takeover},
}

func TestOnlyTheLeadersPayloadIsAnnounced(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		a, b := g.stand("a"), g.stand("b")
		before, changed := b.Leader()
		before.Payload[0] = 'x'
		b.Update(func(me *ballot.Candidate) { me.Payload = []byte("moved b") })
		pass(session)
		if l, _ := b.Leader(); string(l.Payload) != "a" || xsync.Closed(changed) {
			t.Errorf("got payload %q and a change %t, want a and no rebalance", l.Payload, xsync.Closed(changed))
		}
		a.Update(func(me *ballot.Candidate) { me.Payload = []byte("moved a") })
		pass(heartbeat)
		if l, _ := b.Leader(); string(l.Payload) != "moved a" || l.Token != before.Token || !xsync.Closed(changed) {
			t.Errorf("got %+v and a change %t, want a change to the new payload in term %d", l, xsync.Closed(changed), before.Token)
		}
		wantLeader(t, a, b)
		for c, want := range map[*candidate]bool{a: true, b: false} {
			if e := c.last(events.Assigned); e.Leader != want || e.LeaderID != a.id() {
				t.Errorf("got %+v, want Leader %t and LeaderID %s", e, want, a.id())
			}
		}
	})
}

// The term ends at once. The successor is elected within a heartbeat interval after Lead has returned, and never
// earlier, even if Lead outlasts all timeouts.
func TestAHandOverWaitsForLead(t *testing.T) {
	for name, handOver := range handOvers {
		for _, c := range []struct{ into, takes time.Duration }{{0, 0}, {heartbeat / 3, 0}, {heartbeat - time.Millisecond, 0}, {0, 3 * rebalance}} {
			runInGroup(t, fmt.Sprint(name, c), func(t *testing.T, g *group) {
				a, b := g.stand("a", slowLead(c.takes)), g.stand("b")
				pass(c.into)
				from := time.Now()
				if err := handOver.call(a, t.Context()); err != nil {
					t.Fatal(err)
				}
				within(t, "the call returned", from, time.Now(), c.takes, c.takes)
				pass(2*heartbeat + handOver.wait)
				within(t, "the term ended", from, a.ended(), 0, 0)
				within(t, "the successor began", from.Add(handOver.wait), b.began(), c.takes, c.takes+heartbeat)
				a.wantResigned(t, handOver.cause)
				wantLeader(t, b)
			})
		}
	}
}

func TestAHandOverContinuesAfterItsCallTimesOut(t *testing.T) {
	for name, handOver := range handOvers {
		runInGroup(t, name, func(t *testing.T, g *group) {
			a, b := g.stand("a", slowLead(3*session)), g.stand("b")
			ctx, cancel := context.WithTimeout(t.Context(), 2*session)
			defer cancel()
			if err := handOver.call(a, ctx); !errors.Is(err, context.DeadlineExceeded) || a.Leading() || b.Leading() {
				t.Errorf("got %v with a leading %t and b leading %t, want DeadlineExceeded and no leader", err, a.Leading(), b.Leading())
			}
			pass(session + heartbeat + handOver.wait)
			wantLeader(t, b)
			if err := handOver.call(a, t.Context()); err != nil {
				t.Errorf("the second call returned %v, want nil", err)
			}
		})
	}
}

func TestAFollowerThatResignedIsNotElected(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		a, b := g.stand("a"), g.stand("b")
		if err := errors.Join(b.Resign(t.Context()), a.Close(t.Context())); err != nil {
			t.Fatal(err)
		}
		pass(session)
		if l, _ := b.Leader(); l.Member != "" || b.Leading() {
			t.Errorf("got the leader %+v and Leading() = %t, want no leader", l, b.Leading())
		}
		b.Update(func(me *ballot.Candidate) { me.Standing = true })
		pass(heartbeat + takeover)
		wantLeader(t, b)
	})
}

// The group checks the tokens. The last candidate starts in an empty group, which has no ballot.
func TestTokensIncreaseFromLeaderToLeader(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		check := func(cfg *Config) {
			cfg.Lead = func(ctx context.Context, term *leadership.Term) error {
				if err := term.Check(ctx); err != nil {
					t.Errorf("Check returned %v in a new term, want nil", err)
				}
				<-ctx.Done()
				return nil
			}
		}
		candidates := []*candidate{g.stand("a", check), g.stand("b", check), g.stand("c", check)}
		for i, c := range candidates {
			wantLeader(t, c, candidates[i+1:]...)
			if err := c.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			pass(2*heartbeat + takeover)
		}
		wantLeader(t, g.stand("d", check))
	})
}

// A takeover takes two rebalances. The first ends the leader's term; the second, after its Lead has returned,
// elects the successor. Other rebalances in between elect nobody.
func TestATakeoverWaitsForLead(t *testing.T) {
	for _, takes := range []time.Duration{0, heartbeat, 3 * rebalance} {
		runInGroup(t, takes.String(), func(t *testing.T, g *group) {
			a, b := g.stand("a", slowLead(takes)), g.stand("b")
			pass(heartbeat / 3)
			from := time.Now()
			for priority := int32(1); time.Since(from) <= takes; priority++ {
				b.setPriority(priority)
				pass(session)
			}
			within(t, "the term ended", from, a.ended(), 0, heartbeat)
			within(t, "the successor began", a.ended(), b.began(), takes, takes+heartbeat)
			a.wantResigned(t, leadership.ErrSuperseded)
			wantLeader(t, b, a)
		})
	}
}

func TestTakeoverDelayIsSkippedOnlyAfterAnAnnouncedEnd(t *testing.T) {
	const delay = 3 * session / 2
	delayed := func(cfg *Config) { cfg.TakeoverDelay = delay }
	resign := func(g *group, c *candidate) { _ = c.Resign(g.t.Context()) }
	leave := func(g *group, c *candidate) { _ = c.Close(g.t.Context()) }
	for name, c := range map[string]struct {
		end     func(*group, *candidate)
		early   bool          // the first winner is still waiting itself, for a leader that it never saw
		noticed time.Duration // how long the coordinator takes
		want    time.Duration
	}{
		"Resign":                  {end: resign},
		"Close":                   {end: leave},
		"Resign during the delay": {end: resign, early: true, want: delay},
		"Close during the delay":  {end: leave, early: true, want: delay},
		"a crash":                 {end: func(_ *group, c *candidate) { c.link.LoseRequests(true) }, noticed: session, want: delay},
		// The leader does not learn of its removal, and runs until its lease expires.
		"a removal": {end: func(g *group, c *candidate) { c.link.LoseRequests(true); g.remove(c) }, want: delay},
	} {
		runInGroup(t, name, func(t *testing.T, g *group) {
			a, b := g.stand("a", delayed), g.stand("b", delayed)
			if !c.early {
				pass(delay)
				within(t, "the first leader began", a.all(events.Assigned)[0].Time, a.began(), delay, delay)
			}
			from := time.Now()
			c.end(g, a)
			pass(c.noticed + c.want + 2*heartbeat)
			var elected time.Time
			for _, e := range b.all(events.Assigned) {
				if e.Leader && elected.IsZero() {
					elected = e.Time
				}
			}
			within(t, "the successor was elected", from, elected, c.noticed-heartbeat, c.noticed+heartbeat)
			within(t, "counted from its election, the successor began", elected, b.began(), c.want, c.want)
			if c.early && !a.began().IsZero() {
				t.Errorf("the first winner began at %s, want no term", a.began())
			}
		})
	}
}

// Otherwise the next rebalance would wait a session for the member ID that the coordinator has issued.
func TestClosingDuringTheFirstJoinDelaysNobody(t *testing.T) {
	inGroup(t, func(t *testing.T, g *group) {
		a := g.stand("a")
		slow := &kafkatest.Misbehaving{Key: kmsg.JoinGroup, Fault: kafkatest.AnswersLate, Network: g.Dial}
		slow.Begin()
		b := g.start("b", func(cfg *Config) { cfg.Client = g.Client(kgo.Dialer(slow.Dial)) })
		pass(time.Millisecond)
		if err := b.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		a.setPriority(7)
		pass(2 * heartbeat)
		if l, _ := a.Leader(); l.Priority != 7 {
			t.Errorf("the leader is %+v, want the priority 7 from a completed rebalance", l)
		}
	})
}

func TestStartRejectsAClientThatConsumesOrIsStatic(t *testing.T) {
	for want, options := range map[string][]kgo.Opt{
		"kgo.ConsumerGroup is not allowed": {kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t")},
		"kgo.ShareGroup is not allowed":    {kgo.ShareGroup("g"), kgo.ConsumeTopics("t")},
		"kgo.ConsumeTopics is not allowed": {kgo.ConsumeTopics("t")},
		"kgo.InstanceID is not allowed":    {kgo.InstanceID("i")},
		"cannot create the client":         {kgo.SeedBrokers()},
	} {
		inGroup(t, func(t *testing.T, g *group) {
			if _, err := Start(Config{Client: g.Client(options...)}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Start returned %v, want an error containing %q", err, want)
			}
		})
	}
}
