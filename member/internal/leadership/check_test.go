package leadership

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/scripted"
	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
)

var settings = kgox.Settings{Group: "g", Session: 10 * time.Second, Rebalance: 12 * time.Second, Heartbeat: time.Second}

// The two bounds of a lease with these settings.
const (
	sessionLease   = 9 * time.Second
	rebalanceLease = 11 * time.Second
)

// checkedTerm returns a term that only Check renews.
func checkedTerm(t *testing.T, coordinator *scripted.Coordinator) *Term {
	client := scripted.NewClient(t, coordinator.Options()...)
	term := New(t.Context(), info, func(events.Event) {})
	term.Bind(Binding{Lease: lease.New(settings, time.Now()), Lost: term.Cancel, Source: lease.Classic{
		Route:     channel.For(client, settings).Coordinator(channel.Urgent),
		Settings:  settings,
		Identity:  func() (string, int32) { return info.Member, 0 },
		Interpret: func(_ int32, result error) error { return result },
	}})
	return term
}

func TestCheckRenewsOrEndsTheTerm(t *testing.T) {
	const (
		called = 3 * time.Second
		slow   = 2 * time.Second
		retry  = 100 * time.Millisecond
	)
	type replies = []scripted.Reply
	for name, c := range map[string]struct {
		heartbeats    replies
		want          error
		returns, ends time.Duration // from the start of the term
	}{
		"accepted":                          {nil, nil, called, called + sessionLease},
		"slow":                              {replies{{Delay: slow}}, nil, called + 2*slow, called + sessionLease},
		"rebalancing":                       {replies{{Err: kerr.RebalanceInProgress}}, nil, called, rebalanceLease},
		"generation in flight":              {replies{{Err: kerr.IllegalGeneration}, {}}, nil, called + retry, called + retry + sessionLease},
		"generation missed":                 {replies{{Err: kerr.IllegalGeneration}}, lease.ErrExpired, sessionLease, sessionLease},
		"lost":                              {replies{{Delay: scripted.Lost}}, lease.ErrExpired, sessionLease, sessionLease},
		"evicted":                           {replies{{Err: kerr.UnknownMemberID}}, lease.ErrLost, called, called},
		"fenced":                            {replies{{Err: kerr.FencedInstanceID, Delay: slow}}, lease.ErrLost, called + slow, called + slow},
		"accepted by a loading coordinator": {replies{{}, {Err: kerr.UnknownMemberID}}, lease.ErrLost, called, called},
		"not the coordinator":               {replies{{Err: kerr.NotCoordinator}}, kerr.NotCoordinator, called, sessionLease},
		"denied":                            {replies{{Err: kerr.GroupAuthorizationFailed}}, kerr.GroupAuthorizationFailed, called, sessionLease},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				coordinator := scripted.NewCoordinator(t)
				coordinator.Reply(kmsg.Heartbeat, c.heartbeats...)
				began := time.Now()
				term := checkedTerm(t, coordinator)
				time.Sleep(called)
				if err := term.Check(t.Context()); !errors.Is(err, c.want) || time.Since(began) != c.returns {
					t.Errorf("got %v after %s, want %v after %s", err, time.Since(began), c.want, c.returns)
				}
				for term.Err() == nil {
					time.Sleep(retry)
				}
				if got := time.Since(began); got != c.ends {
					t.Errorf("the term ended after %s, want %s", got, c.ends)
				}
			})
		})
	}
}

func TestCheckReturnsWithItsContextOrTerm(t *testing.T) {
	const after = 1050 * time.Millisecond // between two retries
	for name, reply := range map[string]scripted.Reply{"waiting": {Delay: scripted.Lost}, "retrying": {Err: kerr.IllegalGeneration}} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				coordinator := scripted.NewCoordinator(t)
				coordinator.Reply(kmsg.Heartbeat, reply)
				term := checkedTerm(t, coordinator)
				check := func(ctx context.Context, want error) {
					began := time.Now()
					if err := term.Check(ctx); !errors.Is(err, want) || time.Since(began) != after {
						t.Errorf("got %v after %s, want %v after %s", err, time.Since(began), want, after)
					}
				}
				ctx, cancel := context.WithTimeout(t.Context(), after)
				defer cancel()
				check(ctx, context.DeadlineExceeded)
				time.AfterFunc(after, func() { term.Cancel(ErrSuperseded) })
				check(t.Context(), ErrSuperseded)
			})
		})
	}
}

func TestCheckFailsIfTheTermEndsAsTheResponseArrives(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		term := checkedTerm(t, scripted.NewCoordinator(t))
		term.binding.Source.Interpret = func(_ int32, result error) error {
			term.Cancel(ErrSuperseded)
			return result
		}
		if err := term.Check(t.Context()); !errors.Is(err, ErrSuperseded) {
			t.Errorf("got %v, want ErrSuperseded", err)
		}
	})
}
