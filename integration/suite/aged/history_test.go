package aged

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/assign/offline"
	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

func (a *aged) dump(t *testing.T, group string, flags ...string) []inspect.LogEntry {
	t.Helper()
	var history inspect.OffsetsHistory
	a.ctl.Run(t, 0, &history, append([]string{"offsets", "dump", group, "--limit", "0", "--records", "2000000"}, flags...)...)
	if !history.Complete {
		t.Errorf("%s %v: got a history from offset %d, want a complete one", group, flags, history.From)
	}
	return history.Entries
}

func (a *aged) checkDumps(t *testing.T) {
	all := a.dump(t, churning)
	if len(all) < widePartitions || strings.TrimSpace(all[len(all)-1].Commit.Metadata) != fmt.Sprint(2*churnRounds-1) {
		t.Fatalf("got %d entries, want them to end with the last round of commits", len(all))
	}
	for _, since := range append(a.times, all[len(all)/2].Timestamp) {
		want := slices.DeleteFunc(slices.Clone(all), func(e inspect.LogEntry) bool { return e.Timestamp.Before(since) })
		if got := a.dump(t, churning, "--since", since.Format(time.RFC3339Nano)); len(got) != len(want) {
			t.Errorf("since %v: got %d entries, want %d", since, len(got), len(want))
		}
	}

	var outcomes []string
	for _, e := range a.dump(t, a.groups["transactional"].name, "--kind", "commit") {
		outcomes = append(outcomes, fmt.Sprint(value(e.Commit.Offset), " ", e.Transaction.Outcome))
	}
	if got, want := strings.Join(outcomes, ", "), "5 committed, 7 aborted, 9 open"; got != want {
		t.Errorf("got the transactional commits %q, want %q", got, want)
	}

	tombstones := a.dump(t, deleted)
	if len(tombstones) == 0 || !tombstones[len(tombstones)-1].Deleted {
		t.Errorf("got %+v, want the history to end with a tombstone", tombstones)
	}

	for _, role := range []string{"ancient", "calm"} {
		g := a.groups[role]
		generations := a.dump(t, g.name, "--kind", "generation")
		if len(generations) == 0 || *generations[len(generations)-1].Generation.Leader != g.leader {
			t.Errorf("got %+v, want the last generation to have the leader %s", generations, g.leader)
		}
	}
}

// explain diagnoses the period since the flood began, which must be fully known.
func (a *aged) explain(t *testing.T, role string, flags ...string) explain.Diagnosis {
	t.Helper()
	var d explain.Diagnosis
	since := a.times[len(a.times)-1].Format(time.RFC3339Nano)
	args := append([]string{"group", "explain", a.groups[role].name, "--since", since}, flags...)
	answer := a.ctl.Run(t, 0, &d, args...)
	if text := fmt.Sprint(answer.Warnings); strings.Contains(text, "missing") || !slices.Contains(d.Sources, explain.SourceLog) {
		t.Errorf("%s: got the sources %v and the warnings %s, want the whole history", role, d.Sources, text)
	}
	return d
}

func (a *aged) checkExplanations(t *testing.T) {
	until := time.Now().Format(time.RFC3339Nano)
	for _, d := range []explain.Diagnosis{a.explain(t, "modern", "--for", "1s"), a.explain(t, "calm", "--until", until)} {
		if d.Rebalances != 0 || d.Verdicts[0].Cause != explain.Fine {
			t.Errorf("got %+v, want a fine group that did not rebalance", d)
		}
	}
}

// checkFirstCrash also follows the log, while its neighbor writes more than a fetch.
func (a *aged) checkFirstCrash(t *testing.T) {
	g := a.groups["crashing"]
	watched := harness.StartWatch(t, a.cluster, inspect.Watched{Groups: true, GroupNames: []string{g.name}})
	watched.Await(t, "the first snapshot", func(e watch.Event) bool { return e.Snapshot != nil })
	a.crash()
	harness.Flood(t, a.cluster, groupIn(floodedLog, "busy"), wide, 30_000)
	e := watched.Await(t, "the rebalance", func(e watch.Event) bool { return e.Generation != nil && len(e.Generation.Left) > 0 })
	if got := e.Generation; value(got.To) != g.generation+1 || got.ToLeader == nil || *got.ToLeader != g.leader {
		t.Errorf("got %+v, want generation %d with the leader %s", got, g.generation+1, g.leader)
	}
	if d := a.explain(t, "crashing", "--for", "1s"); d.Rebalances != 1 || d.Verdicts[0].Cause != explain.SessionExpired {
		t.Errorf("got %+v, want one rebalance for an expired session", d)
	}
}

func (a *aged) checkPlans(t *testing.T) {
	for _, role := range []string{"ancient", "calm", "crashing"} {
		g := a.groups[role]
		var plan struct{ Problem offline.Problem }
		a.ctl.Run(t, 0, &plan, "plan", g.name)
		members := plan.Problem.Group.Members
		if i := slices.IndexFunc(members, func(m assign.Member) bool { return m.Leader }); i < 0 || members[i].ID != g.leader {
			t.Errorf("got the members %+v, want the leader %s", members, g.leader)
		}
	}
}

// checkLoad samples a group that has its partition to itself, and fills a segment every second or two.
func (a *aged) checkLoad(t *testing.T) {
	a.setSegments(t, smallSegment, offsetsTopic)
	group := groupIn(sampledLog, "sampled")
	repeat(t, 100*time.Millisecond, func(ctx context.Context) {
		_ = a.admin.CommitAllOffsets(ctx, group, wideOffsets(0)) // a failure only lowers both rates
	})
	// Compaction may remove all of a sample, or none of it.
	var got, want float64
	harness.Eventually(t, "compaction removes a part of a sample", func() (bool, string) {
		var load inspect.OffsetsLoad
		_, err := a.ctl.TryJSON(t, 0, &load, "offsets", "load", "--for", "5s")
		i := slices.IndexFunc(load.Groups, func(g inspect.GroupWrites) bool { return g.Group == group })
		j := slices.IndexFunc(load.Partitions, func(p inspect.OffsetsPartitionLoad) bool { return p.Partition == sampledLog })
		if i < 0 || j < 0 {
			return false, fmt.Sprint(load, err)
		}
		got, want = load.Groups[i].RecordsPerSecond, *load.Partitions[j].RecordsPerSecond
		return load.Groups[i].Estimated || got < want, fmt.Sprint(load.Groups[i])
	})
	if got < 0.99*want || got > 1.01*want {
		t.Errorf("got %.1f records per second, want all %.1f of its partition", got, want)
	}
}
