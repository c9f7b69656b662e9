package released

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func oneByOne(write member.Handler) member.Handler {
	return member.Each(func(ctx context.Context, r *kgo.Record) error { return write(ctx, []*kgo.Record{r}) })
}

// writeStyles turn a write into each style of handler.
var writeStyles = map[string]func(write member.Handler) member.Handler{
	"batch":        func(write member.Handler) member.Handler { return write },
	"Each":         oneByOne,
	"wrapped Each": func(write member.Handler) member.Handler { return withTimeout(time.Minute, oneByOne(write)) },
	"Sink":         func(write member.Handler) member.Handler { return member.Sink(member.SinkConfig{}, write) },
	"Defer": func(write member.Handler) member.Handler {
		return func(ctx context.Context, records []*kgo.Record) error {
			member.Defer(ctx).Done(write(ctx, records))
			return nil
		}
	},
}

func TestUnavailableIsWaitedOutVisibly(t *testing.T) {
	slowtest.SkipIfShort(t)
	marked := []error{member.Unavailable(errDown), member.Permanent(member.Unavailable(errDown)), member.Unavailable(member.Permanent(errDown))}
	for name, style := range writeStyles {
		t.Run(name, func(t *testing.T) {
			run(t, 1, func(w *world) {
				w.produce(100)
				var failed, monitored counter
				monitor := func(ctx context.Context, _ []*kgo.Record) (context.Context, func(member.HandlerCall)) {
					return ctx, func(call member.HandlerCall) {
						if call.Outcome == member.OutcomeRetried && errors.Is(call.Err, errDown) {
							monitored.add()
						}
					}
				}
				cfg := member.Config{RetryDelays: []time.Duration{time.Hour}, StallTimeout: time.Minute, OnStall: member.StallLeave, Monitors: []member.Monitor{monitor}}
				down := outage(3 * time.Minute)
				m := w.start(cfg, style(func(ctx context.Context, records []*kgo.Record) error {
					if down() {
						return marked[failed.add()%len(marked)]
					}
					return w.save(ctx, 0, records...)
				}))
				time.Sleep(10 * time.Second)
				w.wantUnready(m, member.HealthStarting)
				time.Sleep(time.Minute)
				w.wantUnready(m, member.HealthStalled)
				w.wantError(m.Health().Err, errDown)

				w.wantAllSavedAfter(130 * time.Second)
				w.wantInOrder(1)
				w.wantReady(m)
				uncounted := slices.DeleteFunc(m.Events(), func(e member.Event) bool { return e.Kind != member.EventHandlerFailed || e.Attempt > 0 })
				w.wantEqual("events", len(uncounted), failed.get())
				w.wantEqual("monitored failures", monitored.get(), failed.get())
				w.wantAtMost("failed writes", failed.get(), 30)
			})
		})
	}
}

func TestUnavailableDelaysNoRevocationOrShutdown(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, style := range writeStyles {
		t.Run(name, func(t *testing.T) {
			run(t, 2, func(w *world) {
				w.produce(100)
				cfg := member.Config{Backoff: func(int) time.Duration { return time.Hour }}
				waiting := w.start(cfg, style(func(context.Context, []*kgo.Record) error { return member.Unavailable(errDown) }))
				time.Sleep(10 * time.Second)
				w.start(cfg, w.saveEach(0))
				time.Sleep(10 * time.Second)
				w.want(outcome{committed: 50, saved: 50})
				w.stopWithin(time.Second, waiting, nil)
				w.wantAllSavedAfter(10 * time.Second)
			})
		})
	}
}

func TestUnavailableIsReturnedByHandleAtOnce(t *testing.T) {
	for name, style := range writeStyles {
		for _, want := range []error{errDown, nil} {
			var writes counter
			handler := style(func(context.Context, []*kgo.Record) error {
				writes.add()
				return member.Unavailable(want)
			})
			got := membertest.Handle(t.Context(), handler, kgo.StringRecord("0"))
			if !errors.Is(got.Err, want) || writes.get() != 1 {
				t.Errorf("%s: got %v after %d writes, want %v after 1", name, got.Err, writes.get(), want)
			}
		}
	}
}
