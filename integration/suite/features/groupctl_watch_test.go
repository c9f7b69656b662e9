package features

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// runningWatch is a running groupctl watch and its output so far.
type runningWatch struct {
	command *exec.Cmd
	stderr  bytes.Buffer

	mu     sync.Mutex
	stdout bytes.Buffer
}

func (w *runningWatch) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stdout.Write(p)
}

func (w *runningWatch) text() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stdout.String()
}

func startGroupctlWatch(t *testing.T, g harness.Groupctl, args ...string) *runningWatch {
	t.Helper()
	w := &runningWatch{}
	w.command = exec.CommandContext(t.Context(), g.Path, append([]string{"-b", strings.Join(g.Cluster.Seeds(), ",")}, args...)...)
	w.command.Stdout, w.command.Stderr = w, &w.stderr
	if err := w.command.Start(); err != nil {
		t.Fatal(err)
	}
	return w
}

// interrupt sends SIGINT, and checks that the watch exits cleanly after a complete line.
func (w *runningWatch) interrupt(t *testing.T) string {
	t.Helper()
	if err := w.command.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	err := w.command.Wait()
	out := w.text()
	// The watch prints this if its first poll is slow.
	output := strings.ReplaceAll(w.stderr.String(), "groupctl: connected; there is nothing to show yet\n", "")
	if err != nil || output != "" || !strings.HasSuffix(out, "\n") {
		t.Errorf("%q: want a clean exit after SIGINT, got error %v and stderr %s after\n%s", w.command.Args, err, output, out)
	}
	return out
}

// events parses the output, which must have one JSON event per line.
func events(t *testing.T, out string) []watch.Event {
	t.Helper()
	var all []watch.Event
	for line := range strings.Lines(out) {
		var object struct {
			Schema string `json:"schema"`
			watch.Event
		}
		if err := json.Unmarshal([]byte(line), &object); err != nil || object.Schema != "groupctl/v1/watch" || object.Kind == "" || object.At.IsZero() {
			t.Errorf("got error %v, want a watch event in %q", err, line)
		}
		all = append(all, object.Event)
	}
	return all
}

// The test watches a join as text and as JSON lines, and then explains the group.
func TestGroupctlWatchesAMemberJoin(t *testing.T) {
	t.Parallel()
	c := cluster.Shared(t)
	ctl := harness.BuildGroupctl(t, c)
	topic, group := harness.NewTopic(t, c, 4), harness.UniqueName(t, "group")
	eager := kgo.Balancers(kgo.RangeBalancer()) // so that a join causes one generation, not two
	first := harness.StartReader(t, c, group, topic, eager, kgo.ClientID("first"))
	harness.WaitStable(t, c, group, topic, 1, 4)
	lines := startGroupctlWatch(t, ctl, "watch", "groups", group)
	objects := startGroupctlWatch(t, ctl, "-o", "jsonl", "watch", "groups", group)
	seen := func(w *runningWatch, what string, text func() string) {
		t.Helper()
		harness.Eventually(t, what, func() (bool, string) { return strings.Contains(w.text(), text()), text() + " in " + w.text() })
	}
	seen(lines, "the snapshot has the group", func() string { return group + ": classic, Stable, 1 member, range" })
	seen(objects, "the snapshot has the group", func() string { return `"kind":"snapshot"` })

	second := harness.StartReader(t, c, group, topic, eager, kgo.ClientID("second"))
	harness.WaitStable(t, c, group, topic, 2, 4)
	leader, _ := first.AwaitMembership(t, second)
	joined, last := second.AwaitMembership(t)
	seen(lines, "the member joined", func() string { return ", +" + joined[:len("second-12345678")] + "@" })
	seen(lines, "the new generation is reported", func() string { return fmt.Sprintf("%d, not stable for ", last) })
	seen(objects, "the new generation is reported", func() string { return fmt.Sprintf(`"to":%d,`, last) })
	lines.interrupt(t)
	joins := 0
	for _, e := range events(t, objects.interrupt(t)) {
		g := e.Generation
		if g == nil {
			continue
		}
		for _, m := range g.Joined {
			joins++
			if g.Group != group || m.ID != joined || m.ClientID != "second" || g.To == nil || *g.To != last || g.Members != 2 || g.ToLeader == nil || *g.ToLeader != leader {
				t.Errorf("%+v joined in %+v, want %s in generation %d led by %s", m, g, joined, last, leader)
			}
		}
	}
	if joins != 1 {
		t.Errorf("got %d joins, want 1", joins)
	}

	var found explain.Diagnosis
	page := filepath.Join(t.TempDir(), "page.html")
	ctl.Run(t, 0, &found, "group", "explain", group, "--for", "1s", "--since", "1h", "--html", page)
	if len(found.Verdicts) == 0 || found.Verdicts[0].Cause != explain.Fine || found.Members == nil || *found.Members != 2 || len(found.Sources) != 2 {
		t.Errorf("got %+v, want a healthy group of 2 members from 2 sources", found)
	}
	if html, err := os.ReadFile(page); err != nil || !strings.Contains(string(html), "<bdi>second</bdi>") {
		t.Errorf("the page does not show the member that joined: %v\n%s", err, html)
	}
}

// preferredElectionIsWatched watches a preferred election as text and as JSON lines.
func preferredElectionIsWatched(t *testing.T, c *cluster.Cluster) {
	cluster.Full(t)
	ctl := harness.BuildGroupctl(t, c)
	topic := harness.NewPlacedTopic(t, c, [][]int32{{1, 2, 3}})
	client := harness.NewClient(t, c)
	in := inspect.New(client)
	t.Cleanup(func() { _, _ = kadm.NewClient(client).DeleteTopics(context.Background(), topic) })
	harness.LeadersOf(t, in, topic, func(rows []inspect.Partition) bool { return len(rows) == 1 && len(rows[0].ISR) == 3 })
	var moves kadm.AlterPartitionAssignmentsReq
	moves.Assign(topic, 0, []int32{2, 1, 3})
	if _, err := kadm.NewClient(client).AlterPartitionAssignments(t.Context(), moves); err != nil {
		t.Fatal(err)
	}
	before := leadersOfAll(t, c, topic, func(rows []inspect.Partition) bool {
		return len(rows) == 1 && rows[0].NotPreferred() && *rows[0].Leader == 1 && len(rows[0].ISR) == 3
	})[0]
	var notPreferred []inspect.Partition
	harness.Eventually(t, "groupctl lists the partition as not preferred", func() (bool, string) {
		_, err := ctl.TryJSON(t, 0, &notPreferred, "topic", "leaders", "--not-preferred", topic)
		return err == nil && len(notPreferred) == 1, fmt.Sprintf("%v, %+v", err, notPreferred)
	})

	lines := startGroupctlWatch(t, ctl, "watch", "elections", topic)
	objects := startGroupctlWatch(t, ctl, "-o", "jsonl", "watch", "elections", topic)
	for _, w := range []*runningWatch{lines, objects} {
		harness.Eventually(t, "the snapshot has the partition and the controller", func() (bool, string) {
			out := w.text()
			return strings.Contains(out, "partition") && strings.Contains(out, "controller"), out
		})
	}
	ctl.Run(t, 0, nil, "elect", "preferred", topic, "--execute")
	harness.Eventually(t, "the election is reported as text", func() (bool, string) {
		return strings.Contains(lines.text(), topic+"-0: 1 → 2, epoch "), lines.text()
	})
	harness.Eventually(t, "the election is reported as JSON", func() (bool, string) { return strings.Contains(objects.text(), `"kind":"leader"`), objects.text() })
	if out := lines.interrupt(t); !strings.Contains(out, "preferred election") {
		t.Errorf("want the cause \"preferred election\", got:\n%s", out)
	}
	elections := 0
	for _, e := range events(t, objects.interrupt(t)) {
		if l := e.Leader; l != nil {
			elections++
			if l.Topic != topic || *l.From != 1 || *l.To != 2 || l.Cause != watch.CausePreferred || l.FromEpoch == nil || *l.FromEpoch != *before.LeaderEpoch {
				t.Errorf("got %+v, want a preferred election from broker 1 to 2 of %+v", l, before)
			}
		}
	}
	if elections != 1 {
		t.Errorf("got %d elections, want 1", elections)
	}
}
