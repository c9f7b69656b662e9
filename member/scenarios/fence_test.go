package scenarios

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/member"
)

// terms adds a Lead to cfg that sends its term on the channel and waits for the term to end.
func terms(cfg member.HooksConfig) (member.HooksConfig, <-chan member.Term) {
	ch := make(chan member.Term, 10)
	cfg.Lead = func(ctx context.Context, term member.Term) error {
		ch <- term
		<-ctx.Done()
		return nil
	}
	return cfg, ch
}

func TestCheckQueriesTheCoordinatorAndEndsALostTerm(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		cfg, ch := terms(member.HooksConfig{})
		// Heartbeats are so rare that only Check can detect the eviction.
		m := startMember(t, cluster, cfg, kgo.HeartbeatInterval(4*time.Second))
		term := <-ch
		for range 3 {
			if err := term.Check(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.RebalanceInProgress})
		if err := term.Check(t.Context()); err != nil {
			t.Errorf("Check during a rebalance returned %v, want nil", err)
		}
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.IllegalGeneration, Count: 1})
		if err := term.Check(t.Context()); err != nil {
			t.Errorf("Check after ILLEGAL_GENERATION returned %v, want nil", err)
		}
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.UnknownMemberID, Count: 1})
		if err := term.Check(t.Context()); !errors.Is(err, member.ErrLost) || !errors.Is(err, kerr.UnknownMemberID) {
			t.Errorf("Check returned %v, want ErrLost with UNKNOWN_MEMBER_ID", err)
		}
		if why := m.resigned(); len(why) != 1 || !errors.Is(why[0], member.ErrLost) {
			t.Errorf("resigned with %v, want Check to end the term with ErrLost", why)
		}
		if err := term.Check(t.Context()); !errors.Is(err, member.ErrLost) {
			t.Errorf("Check of an ended term returned %v, want ErrLost", err)
		}
		next := <-ch
		if next.FencingToken().Compare(term.FencingToken()) != 1 || term.FencingToken().Compare(next.FencingToken()) != -1 || term.FencingToken().Compare(term.FencingToken()) != 0 {
			t.Errorf("got the fence %s, want it to compare after %s", next.FencingToken(), term.FencingToken())
		}
		m.close()
		if err := next.Check(t.Context()); !errors.Is(err, member.ErrClosed) {
			t.Errorf("Check after Close returned %v, want ErrClosed", err)
		}
	})
}

func TestCheckFailsIfTheCoordinatorDoesNotRespond(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		if err := (member.Term{}).Check(t.Context()); err == nil {
			t.Error("Check of a zero Term returned nil, want an error")
		}
		cluster := fakeCluster(t, 4)
		cfg, ch := terms(member.HooksConfig{})
		m := startMember(t, cluster, cfg, short(6*time.Second)...)
		term := <-ch
		cluster.ControlKey(int16(kmsg.Heartbeat), func(kmsg.Request) (kmsg.Response, error, bool) {
			cluster.KeepControl()
			return nil, nil, true
		})
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		err := term.Check(ctx)
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, member.ErrLost) || !m.hooks.Leading() {
			t.Errorf("Check returned %v and Leading() = %v, want DeadlineExceeded and true", err, m.hooks.Leading())
		}
		if err := term.Check(t.Context()); !errors.Is(err, member.ErrLeaseExpired) {
			t.Errorf("Check without a deadline returned %v, want ErrLeaseExpired", err)
		}
	})
}

func TestFencesOfLaterTermsAreHigher(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := fakeCluster(t, 4)
		cfg, ch := terms(member.HooksConfig{})
		current := startMember(t, cluster, cfg)
		before := (<-ch).FencingToken()
		for range 4 {
			next := startMember(t, cluster, cfg)
			settledOwners(t, 4, current, next)
			current.close()
			fence := (<-ch).FencingToken()
			if fence.Compare(before) <= 0 {
				t.Errorf("got the fence %s, want one higher than %s", fence, before)
			}
			current, before = next, fence
		}
	})
}
