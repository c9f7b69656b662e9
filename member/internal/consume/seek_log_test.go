package consume_test

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

func TestSeekLogsSkippedRecordsWithARateLimit(t *testing.T) {
	inWorld(t, 1000, func(t *testing.T, w *world) {
		var log capture.Log
		cfg := member.Config{HooksConfig: member.HooksConfig{Logger: slog.New(slog.NewTextHandler(&log, nil))}}
		m := w.run(cfg, func(m *member.Member) member.Handler {
			return member.Each(func(_ context.Context, r *kgo.Record) error {
				if r.Offset == 9 {
					m.PauseAll()
				}
				return nil
			})
		})
		time.Sleep(10 * time.Second)

		const prefix = "group=g topic=in partition=0 "
		var want []string
		for _, step := range []struct {
			after  time.Duration
			offset int64
			logs   string
		}{
			{0, 10, ""}, // the position
			{0, 5, ""},
			{0, 6, "fromOffset=5 toOffset=6 unloggedSeeks=0"},
			{0, 7, ""},
			{0, 507, "fromOffset=7 toOffset=507 unloggedSeeks=1"}, // a small skip must not hide a large one
			{0, 0, ""},
			{0, 900, ""},
			{59 * time.Second, 901, ""},
			{time.Second, 902, "fromOffset=901 toOffset=902 unloggedSeeks=2"},
		} {
			time.Sleep(step.after)
			if err := m.Seek("in", 0, step.offset); err != nil {
				t.Fatal(err)
			}
			if step.logs != "" {
				want = append(want, prefix+step.logs+"\n")
			}
			var got []string
			for _, line := range log.Lines() {
				if _, attrs, found := strings.Cut(line, `level=INFO msg="Seek skipped unhandled records" `); found {
					got = append(got, attrs)
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("after the Seek to %d, got the log %q, want %q", step.offset, got, want)
			}
		}
	})
}
