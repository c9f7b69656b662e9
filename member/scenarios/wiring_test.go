package scenarios

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// These tests cover the wiring around behavior that the components test in detail.

var balancedProtocols = []member.Protocol{{Assignor: assign.Balanced{}}}

func TestHooksRejectInvalidPoliciesAndTraits(t *testing.T) {
	for _, cfg := range []member.HooksConfig{
		{Hold: member.Hold{For: -1}},
		{Hold: member.Hold{Label: "pod"}},
		{ReplanOnLoad: member.LoadPolicy{Every: -1}},
		{ReplanOnLoad: member.LoadPolicy{Every: time.Second, Looks: -1}},
		{ReplanOnLoad: member.LoadPolicy{Every: time.Second, Imbalance: 0.5}},
	} {
		cfg.Protocols = balancedProtocols
		if _, err := member.NewHooks(cfg); err == nil {
			t.Errorf("got no error for %+v and %+v, want one", cfg.Hold, cfg.ReplanOnLoad)
		}
	}
	hooks, err := member.NewHooks(member.HooksConfig{Protocols: balancedProtocols})
	if err != nil {
		t.Fatal(err)
	}
	defer hooks.Close()
	if err := hooks.SetTraits(member.Traits{Capacity: -1}); err == nil {
		t.Error("got no error for a negative capacity, want one")
	}
}

func TestAPanicInAHookIsReportedAsAPanicError(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.AllowFallback()
		cfg := member.Config{Group: "g", Topics: []string{"t"}}
		cfg.OnPlan = func(context.Context, member.Rebalance) (assign.Plan, error) { panic("boom") }
		m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil })
		time.Sleep(10 * time.Second)
		for _, e := range m.Events() {
			if p, ok := errors.AsType[*member.PanicError](e.Err); ok {
				if p.In != "OnPlan" || p.Value != "boom" || len(p.Stack) == 0 || p.Error() != "OnPlan panicked: boom" {
					t.Errorf("got %q with a stack of %d bytes, want \"OnPlan panicked: boom\" with a stack", p, len(p.Stack))
				}
				return
			}
		}
		t.Errorf("got events %v, want one with a PanicError", m.Events())
	})
}

func TestAnExpiredLeaseFencesHandlersUntilTheNextAcknowledgement(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.Produce("t", "a")
		var redelivered atomic.Bool
		calls := make(chan context.Context, 10)
		cfg := member.Config{Group: "g", Topics: []string{"t"}, Client: []kgo.Opt{kgo.SessionTimeout(30 * time.Second), kgo.HeartbeatInterval(time.Second)}}
		m := kafka.Start(cfg, func(ctx context.Context, _ []*kgo.Record) error {
			calls <- ctx
			if !redelivered.Swap(true) {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		ctx := <-calls

		// Responses are delayed until just after the lease, which expires 3 s before the session.
		recovered := time.Now().Add(27*time.Second + time.Millisecond)
		kafka.Fake().ControlKey(int16(kmsg.Heartbeat), func(kmsg.Request) (kmsg.Response, error, bool) {
			kafka.Fake().KeepControl()
			if wait := time.Until(recovered); wait > 0 {
				kafka.Fake().SleepControl(func() { time.Sleep(wait) })
			}
			return nil, nil, false
		})
		began := time.Now()
		<-ctx.Done()
		if took, cause := time.Since(began), context.Cause(ctx); took < 26*time.Second || took > 27*time.Second || !errors.Is(cause, member.ErrLeaseExpired) {
			t.Errorf("got %v after %s, want ErrLeaseExpired 27 s after the last heartbeat", cause, took)
		}
		if h := m.Health(); h.State != member.HealthFenced || !errors.Is(h.Err, member.ErrLeaseExpired) || h.Lease != 0 {
			t.Errorf("got health %+v, want fenced by ErrLeaseExpired, without a lease", h)
		}

		time.Sleep(10 * time.Second)
		var got []member.EventKind
		for _, e := range m.Events() {
			if e.Kind == member.EventFenced || e.Kind == member.EventAcknowledged || e.Kind == member.EventLost {
				got = append(got, e.Kind)
			}
		}
		if want := []member.EventKind{member.EventFenced, member.EventAcknowledged}; !slices.Equal(got, want) || len(calls) != 1 {
			t.Errorf("got events %v and %d further calls, want %v and 1", got, len(calls), want)
		}
	})
}
