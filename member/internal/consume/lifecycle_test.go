package consume

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/commit"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

const startTimeout = 8 * time.Second

var (
	errBroken   = errors.New("broken")
	owned, warm = kgox.TP("t", 0), kgox.TP("t", 1)
)

// A script is a partition handler. Its nil functions succeed.
type script struct{ open, start, close step }

type step func(context.Context) error

func (s step) run(ctx context.Context) error {
	if s == nil {
		return nil
	}
	return s(ctx)
}

func (s script) Start(ctx context.Context, _ string, _ int64) (int64, error) {
	return -1, s.start.run(ctx)
}
func (s script) Handle(context.Context, []*kgo.Record) error { return nil }
func (s script) Close(ctx context.Context, _ error) error    { return s.close.run(ctx) }

func fail(context.Context) error { return errBroken }

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// A group accepts every claim, and has no coordinator.
type group struct {
	Committer
	Session
}

func (group) Claim(context.Context, commit.Partition) (int64, error) { return 1, nil }
func (group) Notify()                                                {}
func (group) Abort()                                                 {}
func (group) Idle()                                                  {}

// withScripts runs the handlers of t[0], which the consumer owns, and of other partitions, with a backoff of 1 s.
func withScripts(t *testing.T, onStall StallAction, first, others script, test func(*testing.T, *fixture, *Run)) {
	o := Options{StartTimeout: startTimeout, OnStall: onStall, Backoff: func(int) time.Duration { return time.Second }}
	withConsumer(t, o, func(t *testing.T, f *fixture) {
		f.cfg.Commits, f.Session, f.lease = group{}, group{}, lease.New(kgox.Settings{Session: time.Hour, Rebalance: time.Hour}, time.Now())
		f.cfg.RefusedChanged = func(bool) {}
		f.cfg.Leave = func(err error) { f.Consumer.Stop(err) }
		f.p.setStage(blocked.Started)
		if _, err := kadm.NewClient(f.client).CreateTopic(t.Context(), 2, 1, nil, "t"); err != nil { // for its ID
			t.Fatal(err)
		}
		r, err := f.Start(t.Context(), Work{Open: func(ctx context.Context, tp topicPartition) (PartitionHandler, error) {
			s := others
			if tp == owned {
				s = first
			}
			return s, s.open.run(ctx)
		}})
		if err != nil {
			t.Fatal(err)
		}
		r.helpers.Go(r.watchStarts)
		synctest.Wait()
		test(t, f, r)
		r.Stop(nil)
		r.cancel(nil)
		r.helpers.Wait()
		<-r.handlers.Stop()
		<-f.p.worker().done
	})
}

func (f *fixture) lose() {
	f.Lose(map[string][]int32{"t": {0}})
	synctest.Wait()
}

func (f *fixture) wantStarting(t *testing.T, when string, want bool, wantErr error) {
	t.Helper()
	synctest.Wait()
	if got, err := f.Starting(); got != want || !errors.Is(err, wantErr) {
		t.Errorf("%s: got unready %t with error %v, want %t with %v", when, got, err, want, wantErr)
	}
}

func TestAMemberIsUnreadyUntilItsFirstStartAndRemembersAFailure(t *testing.T) {
	for name, c := range map[string]struct {
		script
		after     time.Duration
		unstarted bool
		err       error
	}{
		"starts":        {},
		"open is slow":  {script{open: hang}, time.Second, true, nil},
		"Start is slow": {script{start: hang}, time.Second, true, nil},
		"open fails":    {script{open: fail}, 0, true, errBroken},
		"Start fails":   {script{start: fail}, 0, true, errBroken},
		"open stalls":   {script{open: hang}, startTimeout, true, lifecycle.ErrStalled},
		"Start stalls":  {script{start: hang}, startTimeout, true, lifecycle.ErrStalled},
	} {
		t.Run(name, func(t *testing.T) {
			withScripts(t, StallReport, c.script, script{}, func(t *testing.T, f *fixture, _ *Run) {
				time.Sleep(c.after)
				f.wantStarting(t, "as the owner", c.unstarted, c.err)
				if got := f.Unstarted(); len(got) > 0 != c.unstarted {
					t.Errorf("got the unstarted partitions %v, want t[0]: %t", got, c.unstarted)
				}
				f.lose()
				f.wantStarting(t, "without partitions", c.err != nil, c.err)
				f.assign(1, 1).setStage(blocked.Started)
				f.wantStarting(t, "after another partition has started", false, nil)
			})
		})
	}
}

func TestAWarmUpIsNotAFirstStart(t *testing.T) {
	withScripts(t, StallReport, script{open: hang}, script{start: hang}, func(t *testing.T, f *fixture, _ *Run) {
		f.lose()
		f.Prepare(warm, func() {})
		f.wantStarting(t, "warmed up", true, nil)
		f.assign(1, 1).setStage(blocked.Started)
		f.wantStarting(t, "in Start", true, nil)
		if got := f.Unstarted(); len(got) > 0 {
			t.Errorf("got the unstarted partitions %v, want none: the state is loaded", got)
		}
	})
}

func TestProgressRestartsTheStartTimeout(t *testing.T) {
	load := func(ctx context.Context) error {
		for _, silence := range []time.Duration{7, 7, 7, 10, 2} {
			xtime.Sleep(ctx, silence*time.Second)
			callstate.Of(ctx).Progress(1)
		}
		return ctx.Err()
	}
	withScripts(t, StallReport, script{open: load, start: load}, script{}, func(t *testing.T, f *fixture, _ *Run) {
		time.Sleep(28 * time.Second)
		f.wantStarting(t, "while it reports progress", true, nil)
		time.Sleep(2500 * time.Millisecond)
		if s := f.Status()[0]; !s.Stalled || s.Blocked != blocked.ByStart || !errors.Is(s.Err, lifecycle.ErrStalled) {
			t.Errorf("got the status %+v, want a stalled start", s)
		}
		time.Sleep(time.Minute)
		f.wantStarting(t, "after loading", false, nil)
		if stalled, recovered := f.eventsOf(events.Stalled), f.eventsOf(events.Recovered); len(stalled) != 2 || len(recovered) != 2 {
			t.Errorf("got %v and %v, want one stall and one recovery each for open and Start", stalled, recovered)
		}
	})
}

func TestOnStallAppliesToOpenAndStart(t *testing.T) {
	for name, s := range map[string]script{"open": {open: hang}, "Start": {start: hang}} {
		t.Run(name+" leaves", func(t *testing.T) {
			withScripts(t, StallLeave, s, s, func(t *testing.T, _ *fixture, r *Run) {
				began := time.Now()
				if <-r.halted; !errors.Is(r.err, lifecycle.ErrStalled) || time.Since(began) != startTimeout {
					t.Errorf("got %v after %s, want ErrStalled after %s", r.err, time.Since(began), startTimeout)
				}
			})
		})
		t.Run(name+" is released", func(t *testing.T) {
			withScripts(t, StallRelease, s, s, func(t *testing.T, f *fixture, _ *Run) {
				wantRefused := func(after time.Duration, want ...int32) {
					t.Helper()
					if time.Sleep(after); !slices.Equal(f.Refused()["t"], want) {
						t.Errorf("after another %s: got the refused partitions %v, want %v", after, f.Refused(), want)
					}
				}
				wantRefused(startTimeout - time.Second)
				wantRefused(2*refusalTime, 0)
				f.lose()
				wantRefused(refusalTime-2*time.Second, 0)
				wantRefused(4 * time.Second)
			})
		})
	}
}

// The first call succeeds, but only after the watchdog has canceled the context that its handler may depend on.
func TestAHandlerWithACanceledStartupIsReplaced(t *testing.T) {
	for _, name := range []string{"open", "Start"} {
		t.Run(name, func(t *testing.T) {
			var calls, closes atomic.Int32
			late := func(ctx context.Context) error {
				if calls.Add(1) == 1 {
					<-ctx.Done()
				}
				return nil
			}
			s := map[string]script{"open": {open: late}, "Start": {start: late}}[name]
			s.close = func(context.Context) error { closes.Add(1); return nil }
			withScripts(t, StallRelease, s, s, func(t *testing.T, f *fixture, _ *Run) {
				time.Sleep(2 * startTimeout)
				f.wantStarting(t, "after the retry", false, nil)
				if calls.Load() != 2 || closes.Load() != 1 || len(f.Refused()) > 0 {
					t.Errorf("got %d calls, %d closes and the refused partitions %v, want 2, 1 and none", calls.Load(), closes.Load(), f.Refused())
				}
			})
		})
	}
}

// The run abandons handlers 6 s after it stops. The open function takes half of that to return.
func TestALateCloseIsCanceledBeforeTheRunAbandonsIt(t *testing.T) {
	late := script{close: hang, open: func(ctx context.Context) error {
		<-ctx.Done()
		time.Sleep(3 * time.Second)
		return nil
	}}
	withScripts(t, StallReport, script{}, late, func(t *testing.T, f *fixture, r *Run) {
		f.Prepare(warm, func() {})
		synctest.Wait()
		r.Stop(nil)
		if err := r.stopHandlers()(); err != nil {
			t.Errorf("got %v, want Close to be canceled in time", err)
		}
	})
}
