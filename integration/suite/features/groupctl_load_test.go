package features

import (
	"context"
	"fmt"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// Three members handle one record at a time, in 50 ms. Traffic then overloads one of them.
// GROUPKIT_DOCS=1 writes groupctl's output into the manual.
func TestGroupctlShowsMeasuredLoad(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const group, topic, partitions = "billing", "orders", 6
	c := cluster.Start(t, cluster.WithNodes(1), cluster.WithPatience())
	ctl, producer := harness.BuildGroupctl(t, c), harness.NewClient(t, c, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if _, err := kadm.NewClient(producer).CreateTopic(t.Context(), partitions, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
	harness.WaitForTopic(t, c, topic)

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	var triggered atomic.Int64
	for _, name := range []string{"a", "b", "c"} {
		cfg := member.Config{Group: group, Topics: []string{topic}, AutoBalance: true, Concurrency: 1,
			Client: []kgo.Opt{kgo.SeedBrokers(c.Seeds()...), kgo.ClientID(name), harness.LongSession}}
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventLoadRebalance {
				t.Log(e.Reason)
				triggered.Add(1)
			}
		}
		m, err := member.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			if err := m.RunUntil(t.Context(), member.Each(func(context.Context, *kgo.Record) error { time.Sleep(50 * time.Millisecond); return nil })); err != nil {
				t.Errorf("RunUntil returned %v, want nil", err)
			}
		})
	}
	assignment := harness.WaitStable(t, c, group, topic, 3, partitions)
	perSecond := []time.Duration{14, 12, 4, 2, 3, 1}
	for _, id := range assignment.Members() {
		for _, p := range assignment[id][0].Partitions {
			ticker := time.NewTicker(time.Second / perSecond[0])
			perSecond = perSecond[1:]
			running.Go(func() {
				for ; t.Context().Err() == nil; <-ticker.C {
					producer.Produce(t.Context(), &kgo.Record{Topic: topic, Partition: p}, nil)
				}
			})
		}
	}

	harness.Eventually(t, "AutoBalance triggers a rebalance", func() (bool, string) { return triggered.Load() > 0, "no event" })
	harness.Eventually(t, "the group has caught up, and describe shows its load", func() (bool, string) {
		time.Sleep(2 * time.Second)
		g, a := ctl.Describe(t, group)
		rate, utilization := 0.0, 0.0
		for _, p := range g.Lag.Partitions {
			if p.Load != nil && p.Load.Cost > 0.049 && p.Member != nil {
				rate += p.Load.Rate
			}
		}
		for _, m := range g.Members {
			if m.Load != nil && m.Load.Utilization != nil {
				utilization = max(utilization, *m.Load.Utilization)
			}
		}
		return rate > 33 && rate < 39 && utilization > 0.6 && utilization < 1 && g.Lag.Records < 150, string(a.Data)
	})
	documentOutput(t, ctl, "lag.md", "measured load", "DEMAND  CAPACITY", "group", "describe", group, "--partitions")
	documentOutput(t, ctl, "plan.md", "a plan by load", "% of a member's capacity", "plan", group, "--add-members", "1")

	harness.Eventually(t, "explain counts the load rebalances, and finds no fault", func() (bool, string) {
		var d explain.Diagnosis
		ctl.Run(t, 0, &d, "group", "explain", group, "--for", "1s")
		fine := len(d.Verdicts) == 1 && d.Verdicts[0].Cause == explain.Fine && len(d.Accounts) == 1
		t.Log(d.Verdicts[0].Says, d.Verdicts[0].Evidence)
		return fine && int64(d.Accounts[0].AutoBalance) == triggered.Load(), fmt.Sprintf("%+v after %d events", d, triggered.Load())
	})
}

// documentOutput runs a command whose output must contain want. With GROUPKIT_DOCS=1, it writes the output into a
// block of a page in docs/groupctl.
func documentOutput(t *testing.T, g harness.Groupctl, page, block, want string, args ...string) {
	t.Helper()
	out, err := g.Try(t, args...)
	if t.Log("\n" + out); err != nil || !strings.Contains(out, want) {
		t.Errorf("%q: got error %v and the output above, want %q in it", args, err, want)
	}
	if os.Getenv("GROUPKIT_DOCS") != "1" {
		return
	}
	path, begin := "../../../docs/groupctl/"+page, "<!-- seen: "+block+" -->\n```console\n"
	text, err := os.ReadFile(path)
	before, rest, _ := strings.Cut(string(text), begin)
	_, after, found := strings.Cut(rest, "```\n")
	if !found {
		t.Fatalf("%s has no block %q (read error: %v)", path, block, err)
	}
	command := "$ groupctl -b localhost:9092 " + strings.Join(args, " ") + "\n"
	if err := os.WriteFile(path, []byte(before+begin+command+out+"```\n"+after), 0o644); err != nil {
		t.Error(err)
	}
}
