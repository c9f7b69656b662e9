package membertest

import (
	"context"
	"fmt"
	"log/slog"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member"
)

type reports struct {
	testing.TB
	text string
}

func (r *reports) Logf(format string, args ...any) { r.text += "log: " + fmt.Sprintf(format, args...) }
func (r *reports) Errorf(format string, args ...any) {
	r.text += "error: " + fmt.Sprintf(format, args...)
}

func TestFallbackIsReported(t *testing.T) {
	panics := assign.New("ring", func(assign.Group) (assign.Plan, error) { panic("no ring") })
	broken := member.HooksConfig{Protocols: []member.Protocol{{Assignor: panics}}}
	veto := member.HooksConfig{OnPlan: func(context.Context, member.Rebalance) (assign.Plan, error) { return assign.Plan{}, member.ErrVeto }}
	for name, c := range map[string]struct {
		hooks member.HooksConfig
		allow bool
		want  string
	}{
		"by default":    {broken, false, "^error: .*no ring"},
		"AllowFallback": {broken, true, "^log: .*no ring"},
		"veto":          {veto, false, "^$"},
	} {
		t.Run(name, func(t *testing.T) {
			var got reports
			Test(t, func(t *testing.T, kafka *Kafka) {
				got.TB = t
				kafka.t = &got
				if c.allow {
					kafka.AllowFallback()
				}
				kafka.CreateTopic("t", 1)
				kafka.Produce("t", "1")
				cfg := member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: c.hooks}
				cfg.Logger = slog.New(slog.DiscardHandler)
				kafka.Start(cfg, func(context.Context, []*kgo.Record) error { return nil }).WaitCommitted()
			})
			if !regexp.MustCompile(c.want).MatchString(got.text) {
				t.Errorf("got %q, want a match for %q", got.text, c.want)
			}
		})
	}
}

func TestBrokenHandlerFailsTheTestUnlessItReadsTheError(t *testing.T) {
	for reads, want := range map[bool]string{false: "^error: .*nil map", true: "^$"} {
		var got reports
		Test(t, func(t *testing.T, kafka *Kafka) {
			got.TB = t
			kafka.t = &got
			kafka.CreateTopic("t", 1)
			kafka.Produce("t", "1")
			cfg := member.Config{Group: "g", Topics: []string{"t"}}
			cfg.Logger = slog.New(slog.DiscardHandler)
			m := kafka.Start(cfg, func(context.Context, []*kgo.Record) error { panic("nil map") })
			m.WaitCommitted()
			if reads && m.Wait() == nil {
				t.Error("got nil from Wait, want the failure")
			}
		})
		if !regexp.MustCompile(want).MatchString(got.text) {
			t.Errorf("got %q, want a match for %q", got.text, want)
		}
	}
}

func TestMissingTopicIsNotCommittedUnlessAllowed(t *testing.T) {
	for want, options := range map[string][]kgo.Opt{`topic "typo" does not exist`: nil, `no topic matches ["typo"]`: {kgo.ConsumeRegex()}} {
		Test(t, func(t *testing.T, kafka *Kafka) {
			kafka.CreateTopic("t", 1)
			m := kafka.Start(member.Config{Group: "g", Topics: []string{"typo"}, Client: options}, member.Each(nil))
			if got := m.uncommitted(); len(got) != 1 || got[0] != want {
				t.Errorf("WaitCommitted would wait because of %q, want %q", got, want)
			}
			kafka.AllowMissingTopics()
			m.WaitCommitted()
		})
	}
}

func TestHandleIgnoresNilOnlyIfTheHandlerSawTheCancellation(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	for want, look := range map[int]func(context.Context){0: func(ctx context.Context) { <-ctx.Done() }, 2: func(context.Context) {}} {
		call := Handle(canceled, func(ctx context.Context, _ []*kgo.Record) error {
			look(ctx)
			return nil
		}, &kgo.Record{}, &kgo.Record{Offset: 1})
		if call.Handled != want {
			t.Errorf("got %d handled records, want %d", call.Handled, want)
		}
	}
}
