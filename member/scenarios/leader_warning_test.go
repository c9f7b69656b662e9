package scenarios

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/member/membertest"
)

func TestAFollowerWarnsThatLeadMayRunNowhere(t *testing.T) {
	slowtest.SkipIfShort(t)
	lead := func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil }
	for name, c := range map[string]struct {
		before   []string // the members that join before the follower; the first leads
		follower string
		cfg      member.HooksConfig
		warnings int
	}{
		"kgo leads":                    {[]string{"kgo"}, "Member", member.HooksConfig{Lead: lead}, 1},
		"kgo leads Hooks":              {[]string{"kgo"}, "Hooks", member.HooksConfig{Lead: lead, Announce: true}, 1},
		"there is no Lead":             {[]string{"kgo"}, "Member", member.HooksConfig{}, 0},
		"a Member leads":               {[]string{"Member"}, "Member", member.HooksConfig{Lead: lead}, 0},
		"a Member leads and says so":   {[]string{"Member", "kgo"}, "Member", member.HooksConfig{Lead: lead, Announce: true}, 0},
		"Hooks lead, without any mark": {[]string{"Hooks"}, "Hooks", member.HooksConfig{Lead: lead}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 4)
				c.cfg.Protocols = []member.Protocol{{Assignor: assign.CooperativeSticky()}}
				for _, kind := range c.before {
					defer joinAs(t, kafka, kind, c.cfg)()
				}
				var log capture.Log
				c.cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
				stop := joinAs(t, kafka, c.follower, c.cfg)
				defer joinAs(t, kafka, "Member", member.HooksConfig{})() // further rebalances do not repeat the warning
				stop()
				if got := strings.Count(log.String(), "Lead may be running nowhere"); got != c.warnings {
					t.Errorf("got %d warnings, want %d; the log is %q", got, c.warnings, &log)
				}
			})
		})
	}
}

func TestALeaderWithoutLeadIsReportedWithAnyAssignor(t *testing.T) {
	slowtest.SkipIfShort(t)
	const report = "Lead may be running nowhere"
	lead := func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil }
	canary := assign.Prefer("canary", func(assign.Candidate) bool { return true })
	for _, assignor := range []assign.Assignor{canary, assign.CooperativeSticky(), assign.Sticky()} {
		t.Run(assignor.Name(), func(t *testing.T) {
			membertest.Test(t, func(t *testing.T, kafka *membertest.Kafka) {
				kafka.CreateTopic("t", 4)
				cfg := member.HooksConfig{Protocols: []member.Protocol{{Assignor: assignor}}}
				old := startAssigning(kafka, cfg)
				var log capture.Log
				cfg.Lead = lead
				cfg.Logger = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
				followers := []*membertest.Member{startAssigning(kafka, cfg), startAssigning(kafka, cfg)}
				for _, m := range followers {
					if h := m.Health(); !h.Ready() || !strings.Contains(h.String(), report) {
						t.Errorf("got the health %v, want a ready member that reports the leader", h)
					}
				}

				if err := old.Stop(); err != nil {
					t.Fatal(err)
				}
				time.Sleep(6 * time.Minute) // under "sticky", only the next check shows a follower who leads
				for _, m := range followers {
					if h := m.Health(); h.Err != nil {
						t.Errorf("got the health %v under a leader with Lead, want no error", h)
					}
				}
				if got := log.LinesWith(report); len(got) != len(followers) {
					t.Errorf("got the warnings %q, want one for each follower", got)
				}
			})
		})
	}
}

// joinAs adds a "Member", a client with "Hooks" or a plain "kgo" client to group "g", and lets the group settle.
func joinAs(t *testing.T, kafka *membertest.Kafka, kind string, cfg member.HooksConfig) (stop func()) {
	t.Helper()
	defer time.Sleep(15 * time.Second)
	if kind == "Member" {
		m := kafka.Start(member.Config{Group: "g", Topics: []string{"t"}, HooksConfig: cfg}, func(context.Context, []*kgo.Record) error { return nil })
		return func() { _ = m.Stop() }
	}
	hooks, err := member.NewHooks(cfg)
	if err != nil {
		t.Fatal(err)
	}
	opts := append(kafka.Client(), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
	if kind == "Hooks" {
		opts = append(opts, hooks.Opts()...)
	}
	client, err := kgo.NewClient(opts...)
	if err == nil && kind == "Hooks" {
		err = hooks.Attach(client)
	}
	if err != nil {
		t.Fatal(err)
	}
	return func() { hooks.Close(); client.Close() }
}
