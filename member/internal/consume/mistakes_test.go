package consume_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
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
	for _, text := range []string{"ErrInterrupted", "after it was canceled", "lease expired during"} {
		warnings = append(warnings, log.LinesWith(text)...)
	}
	return warnings
}

func TestMistakeIsReportedOnce(t *testing.T) {
	marksFailures := marking(func(ctx context.Context, r *kgo.Record) error {
		_ = saveInASecond(ctx, r)
		return nil
	})
	marksFailuresSlowly := marking(func(ctx context.Context, r *kgo.Record) error {
		if saveInASecond(ctx, r) != nil {
			time.Sleep(2 * time.Second)
		}
		return nil
	})
	for _, c := range []struct {
		name, event string
		handle      member.Handler
		want        string
	}{
		{"loop returns nil", "shutdown", loop(stoppingWith(nil)), "did not commit"},
		{"loop returns nil", "seek", loop(stoppingWith(nil)), "did not commit"},
		{"loop returns nil", "pause", loop(stoppingWith(nil)), "any that it skipped"},
		{"Each returns nil", "shutdown", member.Each(stoppingWith(nil)), "did not commit"},
		{"Each returns nil", "pause", member.Each(stoppingWith(nil)), "any that it skipped"},
		{"marks failures", "shutdown", marksFailures, "after it was canceled"},
		{"marks failures", "canceled Run", marksFailures, "after it was canceled"},
		{"marks failures", "lease", marksFailures, "after it was canceled"},
		{"is abandoned", "shutdown", marksFailuresSlowly, "after it was canceled"},
		{"loop ignores its context", "lease", loop(sleeping(time.Second)), "lease expired during"},
		{"Each ignores its context", "lease", member.Each(sleeping(2 * time.Second)), "lease expired during"},
	} {
		t.Run(c.name+","+c.event, func(t *testing.T) {
			inWorld(t, 0, func(t *testing.T, w *world) {
				if got := w.mistakesAfter(c.event, c.handle); len(got) != 1 || !strings.Contains(got[0], c.want) {
					t.Errorf("got the warnings %q, want one with %q", got, c.want)
				}
			})
		})
	}
}

func TestMistakeIsNotReportedForACorrectHandler(t *testing.T) {
	for name, handle := range map[string]member.Handler{
		"Each":           member.Each(saveInASecond),
		"wrapped Each":   wrap(member.Each(saveInASecond)),
		"loop":           marking(saveInASecond),
		"ErrInterrupted": marking(stoppingWith(member.ErrInterrupted)),
		"no context":     marking(sleeping(time.Second)),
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

func TestMistakeThatLosesRecordsIsReportedAfterAHarmlessOne(t *testing.T) {
	inWorld(t, 30, func(t *testing.T, w *world) {
		var log capture.Log
		cfg := configure(member.Config{BatchWait: time.Second})
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		m := w.Start(cfg, loop(stoppingWith(nil)))
		time.Sleep(8500 * time.Millisecond)
		if err := m.Seek("in", 0, 5); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		m.PauseAll()
		w.want(30)
		if got := log.LinesWith("did not commit"); len(got) != 1 {
			t.Errorf("got the warnings %q for the Seek, want one", got)
		}
		const offsets = "firstOffset=5 lastOffset=29"
		if got := log.LinesWith("any that it skipped"); len(got) != 1 || !strings.Contains(got[0], offsets) {
			t.Errorf("got the warnings %q for the pause, want one with %s", got, offsets)
		}
	})
}
