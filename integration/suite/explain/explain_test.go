package explain

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/explain/webpage"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/simulate/explaintest"
)

// busyMachine are limits that healthy members stay within, even on an overloaded machine.
var busyMachine = explain.Limits{Slow: 8 * time.Second, SlowPlan: 5 * time.Second}

// TestExplainFindsTheCause runs the cases of the simulation on real brokers, which adds
// __consumer_offsets as a source. GROUPKIT_DOCS=1 writes groupctl's output into the manual.
// GROUPKIT_REPORTS names a directory for the HTML reports and the members' logs.
//
// It does not run alongside other tests, and only a few cases run at a time. On an overloaded machine,
// commits queue up and sessions expire, and the diagnosis then correctly reports slow or evicted members.
func TestExplainFindsTheCause(t *testing.T) {
	cluster.Full(t)
	c := cluster.Shared(t)
	running := make(chan struct{}, 6)
	for _, test := range explaintest.Cases() {
		t.Run(test.Name, func(t *testing.T) {
			t.Parallel()
			running <- struct{}{}
			t.Cleanup(func() { <-running }) // after the group's members have left
			g := newExplainGroup(t, c)
			opts := explaintest.Options{OffsetsLog: true, Limits: busyMachine}
			if os.Getenv("GROUPKIT_DOCS") == "1" {
				ctl := harness.BuildGroupctl(t, c)
				opts.During = func(d time.Duration) { documentExplain(t, ctl, g, test.Name, d) }
			}
			diagnoses := test.Run(g, opts)

			dir := os.Getenv("GROUPKIT_REPORTS")
			if dir == "" {
				return
			}
			prefix := filepath.Join(dir, strings.ReplaceAll(test.Name, " ", "-"))
			writeLogs(t, prefix+".jsonl", g.Logs()...)
			for source, d := range diagnoses {
				var html bytes.Buffer
				err := webpage.Write(&html, webpage.Content{Diagnosis: d})
				if err := errors.Join(err, os.WriteFile(prefix+"."+string(source)+".html", html.Bytes(), 0o644)); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

func newExplainGroup(t *testing.T, c *cluster.Cluster) *explaintest.Group {
	return explaintest.NewGroup(t, explainEnv{t, c}, harness.UniqueName(t, "group"), harness.NewTopic(t, c, explaintest.Partitions))
}

// writeLogs concatenates logs into a file.
func writeLogs(t *testing.T, path string, logs ...*explaintest.Log) {
	var lines bytes.Buffer
	for _, l := range logs {
		lines.WriteString(l.String())
	}
	if err := os.WriteFile(path, lines.Bytes(), 0o644); err != nil {
		t.Error(err)
	}
}

// explainEnv implements [explaintest.Env].
type explainEnv struct {
	t *testing.T
	c *cluster.Cluster
}

func (e explainEnv) Client(id string, opts ...kgo.Opt) (*kgo.Client, func(bool)) {
	var cut atomic.Bool
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(e.c.Seeds()...), kgo.ClientID(id), kgo.Dialer(harness.CutBy(&cut))}, opts...)...)
	if err != nil {
		e.t.Fatal(err)
	}
	return client, cut.Store
}

func (e explainEnv) NewTopic(partitions int32) string { return harness.NewTopic(e.t, e.c, partitions) }

func (e explainEnv) SetPartitions(topic string, partitions int32) {
	if _, err := kadm.NewClient(harness.NewClient(e.t, e.c)).UpdatePartitions(e.t.Context(), int(partitions), topic); err != nil {
		e.t.Error(err)
	}
}

func (e explainEnv) Await(what string, cond func() (bool, string)) {
	harness.Eventually(e.t, what, cond)
}
