package classic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/leadership"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/planner"
	"github.com/groupkit/groupkit/member/internal/replan"
)

// The next rebalance would otherwise only complete the plan.
func TestAReplanDuringARebalanceStaysPendingUntilAPlanIsAdopted(t *testing.T) {
	var l *leader
	calls := 0
	l = newLeader(t, Config{Planner: planner.Config{OnPlan: func(_ context.Context, p planner.Proposal) (assign.Plan, error) {
		if calls++; calls == 2 {
			l.Replan("the load changed")
			l.Replan("a pin changed")
		}
		return p.Proposed, nil
	}}})
	l.rebalance(4, l.member("me"))
	got := l.plan(4, l.member("me", 0, 1, 2, 3), l.member("new"))
	if calls != 2 || !l.trigger.atAttach {
		t.Fatalf("got %d calls of OnPlan and a rebalance pending until Attach: %t, want 2 and true", calls, l.trigger.atAttach)
	}
	l.sync(encodeAssignment(got["me"]...))

	const forced = "forced: the load changed; forced: a pin changed"
	for i, step := range []struct {
		run  func(int32, ...joinedMember) owners
		want string
	}{{l.plan, forced}, {l.rebalance, forced}, {l.rebalance, "unknown"}} { // the first SyncGroup fails
		step.run(4, l.member("me", got["me"]...), l.member("new"))
		if reason := l.planned().Reason; reason != step.want || calls != 3+i {
			t.Errorf("step %d: got reason %q after %d calls of OnPlan, want %q after %d", i, reason, calls, step.want, 3+i)
		}
	}
}

func TestReasonsStayBoundedWhileRebalancesFail(t *testing.T) {
	l := newLeader(t, Config{})
	for i := range 20 {
		l.Replan(fmt.Sprint("load ", i))
		l.plan(1, l.member("me")) // SyncGroup fails
	}
	if e := l.planned(); len(e.Causes) > maxReasons+1 || !strings.Contains(e.Reason, "load 0") {
		t.Errorf("got %d causes and reason %q, want at most %d, including the oldest", len(e.Causes), e.Reason, maxReasons+1)
	}
}

// watch runs watchLoad for a new term. end cancels the term, and waits for watchLoad to return.
func (l *leader) watch() (end func()) {
	current := &term{Term: leadership.New(l.t.Context(), leadership.Info{}, l.events.Emit)}
	l.terms.current = current
	var running sync.WaitGroup
	running.Go(func() { l.watchLoad(current, l.settings) })
	return func() {
		current.Cancel(lease.ErrLost)
		running.Wait()
		l.terms.current = nil
	}
}

func TestALeaderReplansWhenTheLoadStaysUneven(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var weights atomic.Pointer[[]float64] // nil makes Weights fail
		var calls atomic.Int32
		weights.Store(&[]float64{1, 1, 1, 1})
		l := newLeader(t, Config{
			ReplanOnLoad: replan.Policy{Every: time.Minute, Looks: 2},
			Planner: planner.Config{Weights: func(context.Context, []assign.Topic) (map[string][]float64, error) {
				calls.Add(1)
				if w := weights.Load(); w != nil {
					return map[string][]float64{"t": *w}, nil
				}
				return nil, errors.New("no")
			}},
		})
		first := l.rebalance(4, l.member("me"), l.member("you"))
		end := l.watch()
		wantReplanAfter := func(d time.Duration, want bool) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			l.mu.Lock()
			defer l.mu.Unlock()
			if l.trigger.recompute != want {
				t.Errorf("got a replan after %d calls of Weights: %t, want %t", calls.Load(), l.trigger.recompute, want)
			}
		}
		if wantReplanAfter(10*time.Minute+time.Second, false); calls.Load() != 11 {
			t.Errorf("got %d calls of Weights, want 10 checks and one for the rebalance", calls.Load())
		}
		weights.Store(nil)
		wantReplanAfter(2*time.Minute, false)
		if l.PlanFailure() == nil {
			t.Error("got no failure while Weights fails, want its error")
		}
		uneven := make([]float64, 4)
		for _, n := range first["me"] {
			uneven[n] = 1
		}
		weights.Store(&uneven)
		wantReplanAfter(time.Minute, false)
		wantReplanAfter(time.Minute, true)
		if err := l.PlanFailure(); err != nil {
			t.Errorf("got %v after Weights has recovered, want no failure", err)
		}
		end()
		if unknown, fallbacks := len(l.eventsOf(events.LoadUnknown)), len(l.eventsOf(events.Fallback)); unknown != 2 || fallbacks > 0 {
			t.Errorf("got %d LoadUnknown and %d Fallback events, want 2 and 0", unknown, fallbacks)
		}

		got := l.rebalance(4, l.member("me", first["me"]...), l.member("you", first["you"]...))
		want := []events.Cause{{Kind: events.CauseForced, Detail: "the highest member load is 2.00 times the lower bound"}}
		if causes := l.planned().Causes; !slices.Equal(causes, want) || len(got["me"]) != 1 {
			t.Errorf("got %v because of %v, want one partition for me because of %v", got, causes, want)
		}
	})
}

func TestALoadCheckThatIgnoresItsContextDoesNotDelayTheEndOfATerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs, called := false, make(chan context.Context)
		l := newLeader(t, Config{
			ReplanOnLoad: replan.Policy{Every: time.Minute},
			Planner: planner.Config{Weights: func(ctx context.Context, _ []assign.Topic) (map[string][]float64, error) {
				if hangs {
					called <- ctx
					<-t.Context().Done()
				}
				return nil, nil
			}},
		})
		l.rebalance(4, l.member("me"))
		hangs = true
		end := l.watch()
		ctx := <-called
		began := time.Now()
		end()
		if took, cause, failures := time.Since(began), context.Cause(ctx), l.eventsOf(events.LoadUnknown); took != 0 || !errors.Is(cause, lease.ErrLost) || len(failures) > 0 {
			t.Errorf("got a delay of %s, cause %v and events %v; want no delay, ErrLost and no events", took, cause, failures)
		}
	})
}
