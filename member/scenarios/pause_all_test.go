package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

// A pause keeps ByKey from closing its gaps at shutdown.
func TestAPauseAndTheRedeliveryThatItCausesAreLogged(t *testing.T) {
	membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
		kafka.CreateTopic("t", 1)
		kafka.ProduceRecords(&kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"})
		var log capture.Log
		cfg := byKey(member.Config{Attempts: 1000})
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		m := kafka.Start(cfg, member.Each(func(_ context.Context, r *kgo.Record) error {
			if r.Offset == 0 {
				return errors.New("the database is down")
			}
			return nil
		}))
		eventually(t, "the later records are handled", func() bool { return len(m.Handled()) == 2 })
		m.PauseAll()
		m.ResumeAll()
		m.PauseAll()
		m.PauseAll()
		if err := m.Stop(); err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]int{"paused all": 2, "resumed all": 1, `will be redelivered" group=g records=2`: 1} {
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("got %q %d times, want %d, in the log:\n%s", text, got, want, &log)
			}
		}
	})
}
