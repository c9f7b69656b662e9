package features

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// demoPrefix is the prefix of the demo's topics and groups.
const demoPrefix = "groupctl-demo-"

func TestDemoOnRealBrokers(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	g := harness.BuildGroupctl(t, cluster.Shared(t))
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	command := exec.CommandContext(ctx, g.Path, "demo", "--brokers", strings.Join(g.Cluster.Seeds(), ","))
	var stdout, stderr bytes.Buffer
	command.Stdout, command.Stderr = &stdout, &stderr
	began := time.Now()
	if err := command.Run(); err != nil {
		t.Errorf("groupctl demo: %v: %s", err, &stderr)
	}
	t.Logf("it took %s", time.Since(began).Round(time.Millisecond))
	for _, want := range []string{
		"Lead starts on ann", "DescribeQuorum", "by-number", "[0,3]", "+ eve-", "+ fay-", "Completed all 3 steps",
	} {
		if !strings.Contains(stdout.String(), want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	nothingLeft(t, g.Cluster)
	if t.Failed() {
		t.Log(stdout.String())
	}
}

// An interrupted demo also deletes its topics and groups, even though the killed leader never left
// its group.
func TestDemoInterrupted(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	g := harness.BuildGroupctl(t, cluster.Shared(t))
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	command := exec.CommandContext(ctx, g.Path, "demo", "--brokers", strings.Join(g.Cluster.Seeds(), ","))
	reported := &wordWatcher{word: "Kill ann", seen: make(chan struct{})}
	command.Stdout, command.Stderr = reported, reported
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-reported.seen:
	case <-ctx.Done():
		t.Error("the demo never reached the step that kills the leader")
	}
	interrupted := time.Now()
	if err := command.Process.Signal(os.Interrupt); err != nil {
		t.Error(err)
	}
	_ = command.Wait()
	if code := command.ProcessState.ExitCode(); code != 1 {
		t.Errorf("got exit code %d, want 1", code)
	}
	// Members and the cluster get 30 seconds to clean up.
	if took := time.Since(interrupted); took > time.Minute {
		t.Errorf("the demo exited after %s, want at most a minute", took)
	}
	nothingLeft(t, g.Cluster)
	if t.Failed() {
		t.Log(reported.all.String())
	}
}

func nothingLeft(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	admin := kadm.NewClient(harness.NewClient(t, c))
	// The responding broker may not have seen the deletion yet.
	harness.Eventually(t, "the demo's topics and groups are deleted", func() (ok bool, seen string) {
		topics, err := admin.ListTopics(t.Context())
		if err != nil {
			return false, err.Error()
		}
		groups, err := admin.ListGroups(t.Context())
		if err != nil {
			return false, err.Error()
		}
		left := slices.DeleteFunc(append(topics.Names(), groups.Groups()...), func(name string) bool {
			return !strings.HasPrefix(name, demoPrefix)
		})
		return len(left) == 0, strings.Join(left, ", ")
	})
}

// wordWatcher is a writer that signals when it has received a word.
type wordWatcher struct {
	word string
	seen chan struct{}
	all  bytes.Buffer
}

func (w *wordWatcher) Write(p []byte) (int, error) {
	before := bytes.Contains(w.all.Bytes(), []byte(w.word))
	w.all.Write(p)
	if !before && bytes.Contains(w.all.Bytes(), []byte(w.word)) {
		close(w.seen)
	}
	return len(p), nil
}
