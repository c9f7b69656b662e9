package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

type (
	closeFunc = func(context.Context) error
	leadFunc  = func(context.Context, member.Term) error
)

// lingering returns a Lead that takes the given time to return after its term.
func lingering(d time.Duration) leadFunc {
	return func(ctx context.Context, _ member.Term) error {
		<-ctx.Done()
		time.Sleep(d)
		return nil
	}
}

func startLeader(t *testing.T, kafka *membertest.Kafka, lead leadFunc, logger *slog.Logger) *member.Member {
	t.Helper()
	kafka.CreateTopic("t", 1)
	m, err := member.New(member.Config{Group: "g", Topics: []string{"t"}, Client: kafka.Client(), HooksConfig: member.HooksConfig{Lead: lead, Logger: logger}})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the member leads", m.Leading)
	return m
}

func TestCloseWarnsOfACanceledContext(t *testing.T) {
	for name, start := range map[string]func(*testing.T, *membertest.Kafka, *slog.Logger) closeFunc{
		"Close": func(t *testing.T, kafka *membertest.Kafka, logger *slog.Logger) closeFunc {
			return startLeader(t, kafka, lingering(time.Minute), logger).Close
		},
		"Leave": func(t *testing.T, kafka *membertest.Kafka, logger *slog.Logger) closeFunc {
			return startLeader(t, kafka, lingering(time.Minute), logger).Leave
		},
		"Election.Close": func(t *testing.T, kafka *membertest.Kafka, logger *slog.Logger) closeFunc {
			e, err := member.Elect("e", member.ElectionConfig{Client: kafka.Client(), Lead: lingering(time.Minute), Logger: logger})
			if err != nil {
				t.Fatal(err)
			}
			eventually(t, "the candidate leads", e.Leading)
			return e.Close
		},
	} {
		for state, c := range map[string]struct {
			timeout  time.Duration
			isClosed bool
			want     error
			warnings int
		}{
			"canceled before the call": {want: context.DeadlineExceeded, warnings: 1},
			"canceled during the call": {timeout: time.Millisecond, want: context.DeadlineExceeded},
			"closed already":           {isClosed: true},
		} {
			t.Run(name+"/"+state, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					var log capture.Log
					closeIt := start(t, kafka, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn})))
					defer func() { _ = closeIt(context.Background()) }()
					if c.isClosed {
						_ = closeIt(context.Background())
					}
					for range 20 { // a select would choose at random
						began := time.Now()
						ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
						err := closeIt(ctx)
						cancel()
						if took := time.Since(began); !errors.Is(err, c.want) || took != c.timeout {
							t.Fatalf("got %v after %s, want %v after %s", err, took, c.want, c.timeout)
						}
					}
					if got := strings.Count(log.String(), "pass context.Background()"); got != c.warnings {
						t.Errorf("got %d warnings, want %d; the log is %q", got, c.warnings, log.String())
					}
				})
			})
		}
	}
}

func TestCloseBlamesOnlyALeadThatHadTimeToReturn(t *testing.T) {
	for name, c := range map[string]struct {
		lead     leadFunc
		timeouts []time.Duration // of consecutive calls
		blames   bool            // the last call
	}{
		"no Lead":                 {nil, []time.Duration{0}, false},
		"no Lead, a slow leave":   {nil, []time.Duration{2 * time.Second}, false},
		"no time":                 {lingering(time.Minute), []time.Duration{0}, false},
		"too little time":         {lingering(time.Minute), []time.Duration{time.Millisecond}, false},
		"Lead has returned":       {lingering(0), []time.Duration{2 * time.Second}, false},
		"Lead hangs":              {lingering(time.Minute), []time.Duration{2 * time.Second}, true},
		"time in an earlier call": {lingering(time.Minute), []time.Duration{2 * time.Second, 0}, true},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				m := startLeader(t, kafka, c.lead, slog.New(slog.DiscardHandler))
				defer func() { _ = m.Close(context.Background()) }()
				kafka.Hang()
				var err error
				for _, timeout := range c.timeouts {
					ctx, cancel := context.WithTimeout(t.Context(), timeout)
					err = m.Close(ctx)
					cancel()
				}
				if err == nil || strings.Contains(err.Error(), "Lead") != c.blames {
					t.Errorf("got %v, want an error that blames Lead: %t", err, c.blames)
				}
			})
		})
	}
}
