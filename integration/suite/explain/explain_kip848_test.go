package explain

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
	"github.com/groupkit/groupkit/simulate/explaintest"
)

// A loggingMember is a KIP-848 member that uses Run and logs its events.
type loggingMember struct {
	stop func() // graceful, unless the member is cut off
	cut  atomic.Bool
	log  *explaintest.Log
}

// joinLogging starts a member and waits for its first assignment.
func joinLogging(t *testing.T, c *cluster.Cluster, g *explaintest.Group, name string) *loggingMember {
	t.Helper()
	w := startLogging(t, c, g, name)
	awaitLine(t, w.log, "group member assigned")
	return w
}

func startLogging(t *testing.T, c *cluster.Cluster, g *explaintest.Group, name string) *loggingMember {
	t.Helper()
	w := &loggingMember{log: g.NewLog()}
	cfg := member.Config{Group: g.Name, Topics: []string{g.Topic}, GroupProtocol: member.ConsumerProtocol}
	cfg.Logger = w.log.Logger()
	cfg.Client = []kgo.Opt{
		kgo.SeedBrokers(c.Seeds()...), kgo.ClientID(name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.Dialer(harness.CutBy(&w.cut)),
	}
	m, err := member.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := m.Run(ctx, func(context.Context, []*kgo.Record) error { return nil }); err != nil && !errors.Is(err, context.Canceled) && !errors.Is(err, member.ErrClosed) {
			t.Errorf("%s: Run: %v", name, err)
		}
	}()
	w.stop = sync.OnceFunc(func() {
		if !w.cut.Load() {
			closing, stop := context.WithTimeout(context.Background(), harness.Patience)
			defer stop()
			_ = m.Close(closing)
		}
		cancel()
		<-done
	})
	t.Cleanup(w.stop)
	return w
}

// awaitLine waits until a log contains text.
func awaitLine(t *testing.T, log *explaintest.Log, text string) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("the log contains %q", text), func() (bool, string) {
		lines := log.String()
		return strings.Contains(lines, text), lines
	})
}

// The logs of KIP-848 members explain their group, both alone and with __consumer_offsets.
func TestExplainFromTheLogsOfKIP848Members(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	for _, test := range []struct {
		name    string
		provoke func(t *testing.T, g *explaintest.Group, b *loggingMember)
		cause   explain.Cause
		says    string
	}{
		{"a member leaves repeatedly", func(t *testing.T, g *explaintest.Group, _ *loggingMember) {
			for range 3 {
				joinLogging(t, c, g, "flapper").stop()
			}
		}, explain.LeavesRepeatedly, `The client "flapper"`},
		{"a member is cut off", func(t *testing.T, g *explaintest.Group, b *loggingMember) {
			b.cut.Store(true)
			awaitLine(t, b.log, "group member lost")
			g.AwaitMembers(1)
		}, explain.SessionExpired, `the client "b"`},
		{"the group is scaled", func(t *testing.T, g *explaintest.Group, b *loggingMember) {
			joinLogging(t, c, g, "c")
			b.stop()
		}, explain.Fine, "joined"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			g := newExplainGroup(t, c)
			harness.SetGroupConfig(t, c, g.Name, "consumer.heartbeat.interval.ms", "500")
			if test.cause == explain.SessionExpired {
				harness.SetGroupConfig(t, c, g.Name, "consumer.session.timeout.ms", "10000")
			}
			joinLogging(t, c, g, "a")
			b := joinLogging(t, c, g, "b")
			g.AwaitMembers(2)
			test.provoke(t, g, b)
			in := inspect.New(harness.NewClient(t, c))
			for _, noLog := range []bool{true, false} {
				answer, err := in.Explain(t.Context(), g.Name, inspect.Explaining{For: time.Millisecond, NoLog: noLog, Said: g.ReadLogs, Limits: busyMachine})
				got, _ := json.MarshalIndent(answer.Data, "", " ")
				if err != nil || len(answer.Errors) > 0 || len(answer.Data.Verdicts) == 0 {
					t.Fatalf("NoLog=%t: want a verdict and no errors, got %v, %v: %s", noLog, err, answer.Errors, got)
				}
				if v := answer.Data.Verdicts[0]; v.Cause != test.cause || !strings.Contains(v.Says, test.says) || len(v.Evidence) == 0 {
					t.Errorf("NoLog=%t: want %s with %q and evidence, got %s", noLog, test.cause, test.says, got)
				}
				for _, v := range answer.Data.Verdicts[1:] {
					if v.Sure != explain.Possible {
						t.Errorf("NoLog=%t: got the extra verdict %s, want only %s: %s", noLog, v.Cause, test.cause, got)
					}
				}
			}
		})
	}
}

// An election rejects a KIP-848 consumer, and a consumer group rejects a candidate.
func TestExplainARejectionByAGroupOfAnotherType(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Shared(t)
	elect := func(g *explaintest.Group) *explaintest.Log {
		log := g.NewLog()
		election, err := member.Elect(g.Name, member.ElectionConfig{
			Client: []kgo.Opt{kgo.SeedBrokers(c.Seeds()...), kgo.ClientID("candidate")}, Logger: log.Logger(),
			Lead: func(ctx context.Context, _ member.Term) error { <-ctx.Done(); return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = election.Close(context.Background()) })
		return log
	}
	for _, test := range []struct {
		name    string
		provoke func(*explaintest.Group)
		cause   explain.Cause
		advice  string
	}{
		{"a KIP-848 member joins an election", func(g *explaintest.Group) {
			awaitLine(t, elect(g), "election leading")
			awaitLine(t, startLogging(t, c, g, "consumer").log, "GROUP_ID_NOT_FOUND")
		}, explain.BetweenTypes, "such as elections"},
		{"a candidate joins a consumer group", func(g *explaintest.Group) {
			joinLogging(t, c, g, "consumer")
			awaitLine(t, elect(g), "election lost")
		}, explain.ProtocolMismatch, "member.Elect"},
	} {
		g := newExplainGroup(t, c)
		test.provoke(g)
		answer, err := inspect.New(harness.NewClient(t, c)).Explain(t.Context(), g.Name, inspect.Explaining{For: time.Millisecond, Said: g.ReadLogs, Limits: busyMachine})
		got, _ := json.MarshalIndent(answer.Data, "", " ")
		if err != nil || len(answer.Data.Verdicts) == 0 {
			t.Fatalf("%s: want a verdict, got %v, %v: %s", test.name, err, answer.Errors, got)
		}
		if v := answer.Data.Verdicts[0]; v.Cause != test.cause || !strings.Contains(v.Do, test.advice) {
			t.Errorf("%s: want %s with the advice %q, got %s", test.name, test.cause, test.advice, got)
		}
	}
}
