package consume_test

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

type recordFunc = func(context.Context, *kgo.Record) error

// loop returns a handler that continues after errors.
func loop(handle recordFunc) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		for _, r := range records {
			_ = handle(ctx, r)
		}
		return nil
	}
}

// sleeping returns a function that ignores its context.
func sleeping(d time.Duration) recordFunc {
	return func(context.Context, *kgo.Record) error {
		time.Sleep(d)
		return nil
	}
}

// withShortLease returns a configuration for expireLease.
func withShortLease() member.Config {
	return configure(member.Config{Client: []kgo.Opt{kgo.SessionTimeout(20 * time.Second), kgo.HeartbeatInterval(500 * time.Millisecond)}})
}

// expireLease lets the lease of 18 s expire, but not the session.
func (w *world) expireLease() {
	w.Hang()
	time.Sleep(18500 * time.Millisecond)
	w.Recover()
}

func TestCanceledCallLosesNoRecord(t *testing.T) {
	slowtest.SkipIfShort(t)
	const records = 30
	styles := map[string]func(*world, member.Config, recordFunc) *membertest.Member{
		"batch": func(w *world, cfg member.Config, f recordFunc) *membertest.Member { return w.Start(cfg, loop(f)) },
		"Each": func(w *world, cfg member.Config, f recordFunc) *membertest.Member {
			return w.run(cfg, func(*member.Member) member.Handler { return member.Each(f) })
		},
		"wrapped Each": func(w *world, cfg member.Config, f recordFunc) *membertest.Member {
			cfg.MaxBatch = 1 // so that Each has no later record to stop at
			return w.Start(cfg, wrap(member.Each(f)))
		},
		"ByKey": func(w *world, cfg member.Config, f recordFunc) *membertest.Member {
			cfg.Order = member.ByKey
			return w.Start(cfg, loop(f))
		},
		"Sink": func(w *world, cfg member.Config, f recordFunc) *membertest.Member {
			return w.Start(cfg, member.Sink(member.SinkConfig{}, loop(f)))
		},
		"RunPartitions": func(w *world, cfg member.Config, f recordFunc) *membertest.Member {
			return w.StartPartitions(cfg, stateless(loop(f)).open)
		},
	}
	for style, start := range styles {
		for _, cause := range []string{"shutdown", "revocation", "lease"} {
			t.Run(style+","+cause, func(t *testing.T) {
				inWorld(t, 0, func(t *testing.T, w *world) {
					cfg := withShortLease()
					if cause == "revocation" {
						cfg.Protocols = []member.Protocol{{Assignor: assign.Range()}} // eager, so it revokes the only partition
					}
					cfg.OnFailure = member.DeadLetterPermanent
					cfg.DeadLetterTopic = "dead"
					var stored capture.Records
					var hung atomic.Bool
					store := func(ctx context.Context, r *kgo.Record) error {
						if r.Offset == 10 && !hung.Swap(true) {
							<-ctx.Done()
						}
						if ctx.Err() == nil {
							stored.Add(r)
						}
						return nil
					}
					w.fill(records, 0)
					first := start(w, cfg, store)
					time.Sleep(5 * time.Second)
					switch cause {
					case "shutdown":
						if err := first.Stop(); err != nil && style != "RunPartitions" {
							t.Errorf("got %v from the run, want nil", err)
						}
						start(w, cfg, store)
					case "revocation":
						start(w, cfg, store)
					case "lease":
						w.expireLease()
					}
					time.Sleep(time.Minute)

					w.want(records)
					if got := stored.Distinct(); got != records {
						t.Errorf("got %d stored records, want %d", got, records)
					}
					if got := stored.Count(0, 9); style == "Each" && got != 1 {
						t.Errorf("the record before the cancellation was stored %d times, want once", got)
					}
					if failures := eventsOf(first, member.EventHandlerFailed); len(failures) > 0 {
						t.Errorf("got the failures %v, want none", failures)
					}
				})
			})
		}
	}
}

func TestCanceledCallKeepsOnlyItsEarlierProgress(t *testing.T) {
	for _, marked := range []int{0, 4, 10} {
		inWorld(t, 10, func(t *testing.T, w *world) {
			var log capture.Log
			cfg := configure(member.Config{BatchWait: time.Second})
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			m := w.Start(cfg, func(ctx context.Context, _ []*kgo.Record) error {
				member.Progress(ctx, marked)
				<-ctx.Done()
				member.Progress(ctx, 10)
				return nil
			})
			w.want(int64(marked))
			if err := m.Stop(); err != nil {
				t.Errorf("got %v from the run, want nil", err)
			}
			w.want(int64(marked))
			if got := len(m.Handled()); got != marked {
				t.Errorf("membertest reports %d handled records, want %d", got, marked)
			}
			if got := log.LinesWith("Each or MaxBatch"); len(got) != 1 || !strings.Contains(got[0], "records=10") {
				t.Errorf("got the warnings %q, want one with the size of the call", got)
			}
		})
	}
}

func TestCanceledCallIsInterruptedForMonitors(t *testing.T) {
	hang := func(ctx context.Context, _ *kgo.Record) error {
		<-ctx.Done()
		return nil
	}
	for _, handle := range []member.Handler{loop(hang), member.Each(hang)} {
		inWorld(t, 1, func(t *testing.T, w *world) {
			var calls capture.Events[member.HandlerCall]
			monitor := func(ctx context.Context, _ []*kgo.Record) (context.Context, func(member.HandlerCall)) {
				return ctx, calls.Add
			}
			m := w.Start(configure(member.Config{Monitors: []member.Monitor{monitor}}), handle)
			w.want(0)
			_ = m.Stop()
			if got := calls.All(); len(got) != 1 || got[0].Outcome != member.OutcomeInterrupted || got[0].Handled != 0 {
				t.Errorf("got the calls %+v, want one that is interrupted and has handled nothing", got)
			}
		})
	}
}

// The lease expires about every 25 s, for 8 minutes.
func TestCanceledCallsMakeProgressWhileTheLeaseKeepsExpiring(t *testing.T) {
	slowtest.SkipIfShort(t)
	eager, keyed := withShortLease(), withShortLease()
	eager.Protocols = []member.Protocol{{Assignor: assign.Range()}}
	eager.Lead = func(context.Context, member.Term) error { return member.ErrTermDone }
	eager.MaxBatch = 30
	eager.BatchWait = time.Second
	keyed.Order = member.ByKey
	noticing := func(notice func(context.Context)) member.Handler {
		return member.Each(func(ctx context.Context, _ *kgo.Record) error {
			time.Sleep(30 * time.Second)
			notice(ctx)
			return nil
		})
	}
	checking := func(ctx context.Context, records []*kgo.Record) error {
		xtime.Sleep(ctx, time.Duration(len(records))*time.Second)
		return ctx.Err()
	}
	for name, c := range map[string]struct {
		cfg     member.Config
		records int
		handle  member.Handler
		want    int64
	}{
		"batch":                   {withShortLease(), 100, loop(sleeping(time.Second)), 100},
		"with rebalances":         {eager, 100, loop(sleeping(time.Second)), 100},
		"halved":                  {withShortLease(), 100, checking, 100},
		"halved, with rebalances": {eager, 100, checking, 100},
		"slow records":            {withShortLease(), 10, member.Each(sleeping(30 * time.Second)), 10},
		"slow records, ByKey":     {keyed, 10, member.Each(sleeping(30 * time.Second)), 10},
		"not after Done":          {withShortLease(), 1, noticing(func(ctx context.Context) { ctx.Done() }), 0},
		"not after Err":           {withShortLease(), 1, noticing(func(ctx context.Context) { _ = ctx.Err() }), 0},
		"not after Cause":         {withShortLease(), 1, noticing(func(ctx context.Context) { _ = context.Cause(ctx) }), 0},
		"not after Interrupted":   {withShortLease(), 1, noticing(func(ctx context.Context) { member.Interrupted(ctx) }), 0},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, c.records, func(t *testing.T, w *world) {
				m := w.Start(c.cfg, c.handle)
				for range 20 {
					time.Sleep(6 * time.Second)
					w.expireLease()
				}
				if got := len(eventsOf(m, member.EventFenced)); got < 15 {
					t.Errorf("the lease expired %d times, want about 20", got)
				}
				if got := w.Committed("g", "in")[0]; got != c.want {
					t.Errorf("got the commit %d, want %d", got, c.want)
				}
				m.WaitCommitted()
			})
		})
	}
}

func TestCanceledCallThatHungLimitsOnlyAFewCalls(t *testing.T) {
	inWorld(t, 1000, func(t *testing.T, w *world) {
		var hung atomic.Bool
		m := w.Start(withShortLease(), func(ctx context.Context, _ []*kgo.Record) error {
			if !hung.Swap(true) {
				<-ctx.Done()
			}
			return nil
		})
		w.want(0)
		w.expireLease()
		m.WaitCommitted()
		if got := len(m.Calls()); got > 12 {
			t.Errorf("got %d calls, want at most 12", got)
		}
	})
}

func TestCanceledRunCommitsNilOfAHandlerThatNeverLooks(t *testing.T) {
	inWorld(t, 0, func(t *testing.T, w *world) {
		var log capture.Log
		cfg := configure(member.Config{BatchWait: time.Second, DrainTimeout: 4 * time.Second})
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		job := w.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
			for range 2 {
				w.fill(10, 0)
				ctx, cancel := context.WithCancel(ctx)
				err := m.Run(ctx, func(context.Context, []*kgo.Record) error {
					cancel()
					time.Sleep(5 * time.Second) // outlasts the drain
					return nil
				})
				if err != nil {
					t.Errorf("got %v from the run, want nil", err)
				}
			}
			return m.Close(ctx)
		})
		_ = job.Wait()
		w.want(20)
		if got := log.LinesWith("returned nil"); len(got) > 0 {
			t.Errorf("got the warnings %q, want none", got)
		}
	})
}

func TestCanceledStallCommitsNilOfAHandlerThatNeverLooks(t *testing.T) {
	for name, c := range map[string]struct {
		cfg   member.Config
		takes time.Duration
	}{
		"StallLeave":        {member.Config{OnStall: member.StallLeave, BatchWait: time.Second}, 2 * time.Second},
		"StallRelease":      {member.Config{OnStall: member.StallRelease, BatchWait: time.Second}, 2 * time.Second},
		"StallLeave, ByKey": {member.Config{OnStall: member.StallLeave, Order: member.ByKey}, 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 2, func(t *testing.T, w *world) {
				var log capture.Log
				cfg := configure(c.cfg)
				cfg.StallTimeout = 2 * time.Second
				cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
				cfg.OnEvent = func(e member.Event) {
					if e.Kind == member.EventStalled {
						time.Sleep(10 * time.Millisecond) // so that the drain overtakes the watchdog
					}
				}
				m := w.Start(cfg, loop(sleeping(c.takes)))
				time.Sleep(10 * time.Second)
				w.want(2)
				_ = m.Stop()
				if got := log.LinesWith("returned nil"); len(got) > 0 {
					t.Errorf("got the warnings %q, want none", got)
				}
			})
		})
	}
}

func TestCanceledOnFailureMakesProgressWhileTheLeaseKeepsExpiring(t *testing.T) {
	inWorld(t, 3, func(t *testing.T, w *world) {
		cfg := withShortLease()
		cfg.OnFailure = func(context.Context, member.Failure) member.Decision {
			time.Sleep(30 * time.Second)
			return member.Skip
		}
		w.Start(cfg, member.Each(func(context.Context, *kgo.Record) error { return member.Permanent(errDown) }))
		for range 12 {
			time.Sleep(6 * time.Second)
			w.expireLease()
		}
		w.want(3)
	})
}
