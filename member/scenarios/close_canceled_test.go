package scenarios

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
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

func TestCloseWaitsForAHungLeadOnlyForAWhile(t *testing.T) {
	slowtest.SkipIfShort(t)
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
			timeout     time.Duration
			isClosed    bool
			want        error
			least, most time.Duration
		}{
			"canceled before the call": {want: context.DeadlineExceeded, least: 10 * time.Second, most: 25 * time.Second},
			"canceled during the call": {timeout: time.Millisecond, want: context.DeadlineExceeded, least: time.Millisecond, most: time.Millisecond},
			"closed already":           {isClosed: true},
		} {
			t.Run(name+"/"+state, func(t *testing.T) {
				membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
					closeIt := start(t, kafka, slog.New(slog.DiscardHandler))
					defer func() { _ = closeIt(context.Background()) }()
					time.Sleep(10 * time.Second) // Lead has begun
					if c.isClosed {
						_ = closeIt(context.Background())
					}
					began := time.Now()
					ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
					defer cancel()
					err := closeIt(ctx)
					if took := time.Since(began); !errors.Is(err, c.want) || took < c.least || took > c.most {
						t.Errorf("got %v after %s, want %v after %s to %s", err, took, c.want, c.least, c.most)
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
		"no Lead":                 {nil, []time.Duration{time.Millisecond}, false},
		"no Lead, a slow leave":   {nil, []time.Duration{2 * time.Second}, false},
		"a canceled context":      {lingering(time.Minute), []time.Duration{0}, true},
		"too little time":         {lingering(time.Minute), []time.Duration{time.Millisecond}, false},
		"Lead has returned":       {lingering(0), []time.Duration{2 * time.Second}, false},
		"Lead hangs":              {lingering(time.Minute), []time.Duration{2 * time.Second}, true},
		"time in an earlier call": {lingering(time.Minute), []time.Duration{2 * time.Second, time.Millisecond}, true},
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
