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
		fail  bool
		want  string
	}{
		"by default":     {broken, false, "^log: .*no ring"},
		"FailOnFallback": {broken, true, "^error: .*no ring"},
		"veto":           {veto, true, "^$"},
	} {
		t.Run(name, func(t *testing.T) {
			var got reports
			Test(t, func(t *testing.T, kafka *Kafka) {
				got.TB = t
				kafka.t = &got
				if c.fail {
					kafka.FailOnFallback()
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
