package consume_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/internal/xtime"
	"github.com/groupkit/groupkit/member"
)

// marking returns a loop that marks each record for which handle returns nil.
func marking(handle recordFunc) member.Handler {
	return func(ctx context.Context, records []*kgo.Record) error {
		for i, r := range records {
			if err := handle(ctx, r); err != nil {
				return err
			}
			member.Progress(ctx, i+1)
		}
		return nil
	}
}

func saveInASecond(ctx context.Context, _ *kgo.Record) error {
	xtime.Sleep(ctx, time.Second)
	return ctx.Err()
}

// stoppingWith returns a function that returns err if it is interrupted.
func stoppingWith(err error) recordFunc {
	return func(ctx context.Context, _ *kgo.Record) error {
		if !member.Interrupted(ctx) {
			time.Sleep(time.Second)
		}
		if member.Interrupted(ctx) {
			return err
		}
		return nil
	}
}

// mistakesAfter lets an event happen during two calls of 30 records, and returns the warnings about mistakes.
func (w *world) mistakesAfter(event string, handle member.Handler) (warnings []string) {
	w.CreateTopic("more", 1)
	w.Produce("more", make([]string, 30)...)
	w.fill(30, 0)
	var log capture.Log
	cfg := withShortLease()
	cfg.Topics = append(cfg.Topics, "more")
	cfg.BatchWait = time.Second
	cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	m := w.StartFunc(cfg, func(ctx context.Context, m *member.Member) error {
		if event == "canceled Run" {
			defer m.Close(context.Background())
			return m.Run(ctx, handle)
		}
		return m.RunUntil(ctx, handle)
	})
	time.Sleep(8500 * time.Millisecond)
	switch event {
	case "pause":
		m.PauseAll()
	case "seek":
		_ = m.Seek("in", 0, 30)
	case "lease":
		w.expireLease()
	default:
		_ = m.Stop()
	}
	time.Sleep(time.Minute)
	return log.LinesWith("returned nil")
}

func TestMistakeIsReportedOnce(t *testing.T) {
	marksFailures := marking(func(ctx context.Context, r *kgo.Record) error {
		_ = saveInASecond(ctx, r)
		return nil
	})
	for _, c := range []struct {
		name, event string
		handle      member.Handler
	}{
		{"loop returns nil", "shutdown", loop(stoppingWith(nil))},
		{"loop returns nil", "seek", loop(stoppingWith(nil))},
		{"loop returns nil", "pause", loop(stoppingWith(nil))},
		{"Each returns nil", "shutdown", member.Each(stoppingWith(nil))},
		{"Each returns nil", "pause", member.Each(stoppingWith(nil))},
		{"marks failures", "shutdown", marksFailures},
		{"marks failures", "canceled Run", marksFailures},
		{"marks failures", "lease", marksFailures},
	} {
		t.Run(c.name+","+c.event, func(t *testing.T) {
			inWorld(t, 0, func(t *testing.T, w *world) {
				if got := w.mistakesAfter(c.event, c.handle); len(got) != 1 {
					t.Errorf("got the warnings %q, want one", got)
				}
			})
		})
	}
}

func TestMistakeIsNotReportedForACorrectHandler(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, handle := range map[string]member.Handler{
		"Each":             member.Each(saveInASecond),
		"wrapped Each":     wrap(member.Each(saveInASecond)),
		"loop":             marking(saveInASecond),
		"ErrInterrupted":   marking(stoppingWith(member.ErrInterrupted)),
		"no context":       marking(sleeping(time.Second)),
		"no context, Each": member.Each(sleeping(2 * time.Second)),
		"partial bulk write": func(ctx context.Context, records []*kgo.Record) error {
			n := 0
			for n < len(records) && saveInASecond(ctx, records[n]) == nil {
				n++
			}
			member.Progress(ctx, n)
			return ctx.Err()
		},
	} {
		for _, event := range []string{"shutdown", "canceled Run", "pause", "lease"} {
			t.Run(name+","+event, func(t *testing.T) {
				inWorld(t, 0, func(t *testing.T, w *world) {
					if got := w.mistakesAfter(event, handle); len(got) > 0 {
						t.Errorf("got the warnings %q, want none", got)
					}
				})
			})
		}
	}
}
