package session

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/membership"
)

func TestContactWithoutALeaseEndsALeaseAfterTheLastHeartbeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(Config{Membership: new(membership.Tracker), Events: events.New(events.Config{})})
		s.settings = kgox.Settings{Session: timeout, Rebalance: rebalance, Heartbeat: interval}
		heard := time.Now()
		s.heard.Store(&heard)
		bounded, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ctx, stop := s.WhileInContact(bounded)
		defer stop()
		<-ctx.Done()
		if got, want := time.Since(heard), timeout-margin; got != want {
			t.Errorf("contact ended after %s, want %s", got, want)
		}
	})
}

// A member that has just synced cannot have missed a rebalance, so it needs no probe for a loading coordinator.
func TestTheFirstLeaseIsConfirmedWithoutAProbe(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join()
		probes := g.fail(kerr.CoordinatorLoadInProgress, -1, kmsg.OffsetFetch)
		ctx, cancel := context.WithTimeout(t.Context(), interval)
		defer cancel()
		if _, err := m.heartbeat(ctx, lease.ErrUnconfirmed); err != nil || probes.Hits() > 0 {
			t.Errorf("got %v after %d probes, want nil after none", err, probes.Hits())
		}
	})
}

func TestSuspendStopsHandlersUntilAHeartbeat(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join()
		fault := g.fail(kerr.CoordinatorLoadInProgress, -1, kmsg.OffsetFetch)
		cause := errors.New("a commit was rejected")
		m.Suspend(cause)
		pass(interval)
		if got := m.observed().stopped; !errors.Is(got, cause) {
			t.Errorf("handlers were stopped by %v, want %v", got, cause)
		}
		fault.Remove()
		pass(timeout / 2)
		m.wantWorking(t, 2)
	})
}

func TestStatusExplainsASuspensionWhileTheHeartbeatRetries(t *testing.T) {
	inGroup(t, "", classic, func(t *testing.T, g *group) {
		m := g.join(kgo.RetryTimeout(time.Hour)) // so that kgo keeps its membership
		g.Refuse()
		defer g.Recover()
		pass(timeout - margin)
		if s := m.Status(); s.Suspended == nil || s.Unconfirmed == nil {
			t.Errorf("got %+v, want a suspension and the coordinator's error", s)
		}
	})
}
