package zookeeper

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
)

// migrating observes a migrating cluster through ZooKeeper and through its brokers.
type migrating struct {
	harness.Groupctl
	kraft int32 // the KRaft controller
}

// zooKeeper waits until the controller that groupctl reads from ZooKeeper satisfies wanted.
func (m migrating) zooKeeper(t *testing.T, stage string, wanted func(inspect.Controller) bool) inspect.Controller {
	t.Helper()
	var seen inspect.Controller
	harness.Eventually(t, stage, func() (bool, string) {
		// During an election there is no controller, and the exit code is not 0.
		out, _ := exec.CommandContext(t.Context(), m.Path, "-o", "json", "cluster", "controller", "--zookeeper", m.Cluster.ZooKeeper()).Output()
		seen = inspect.Controller{}
		a := harness.Envelope{}
		err := json.Unmarshal(out, &a)
		if err == nil {
			err = json.Unmarshal(a.Data, &seen)
		}
		if err != nil || seen.ZooKeeper == nil {
			return false, fmt.Sprintf("%v in %s", err, out)
		}
		migrates := seen.ZooKeeper.Migration != nil
		if warned := len(a.Warnings) == 1 && a.Warnings[0].Code == inspect.CodeMigrating; warned != migrates {
			return false, fmt.Sprintf("warnings %v", a.Warnings)
		}
		return seen.Node != nil && wanted(seen), string(a.Data)
	})
	harness.Eventually(t, stage+", as a table", func() (bool, string) {
		table, err := exec.CommandContext(t.Context(), m.Path, "cluster", "controller", "--zookeeper", m.Cluster.ZooKeeper()).CombinedOutput()
		if err == nil {
			t.Logf("%s:\n%s", stage, table)
		}
		return err == nil, fmt.Sprintf("%v: %s", err, table)
	})
	return seen
}

// checkBrokers checks what the brokers report about the controller, and that the other views work.
// source is the expected source of the controller, or empty if it cannot be known.
func (m migrating) checkBrokers(t *testing.T, stage, source string) {
	t.Helper()
	switch source {
	case "":
		if a := m.Run(t, 1, nil, "cluster", "controller"); a.Errors[0].Code != inspect.CodeUnsupported {
			t.Errorf("%s: got %v, want the error unsupported", stage, a.Errors)
		}
	case "Metadata":
		var c inspect.Controller
		m.Run(t, 0, &c, "cluster", "controller")
		if c.Node == nil || *c.Source != source {
			t.Errorf("%s: got %+v, want a controller from Metadata", stage, c)
		}
	default:
		harness.Eventually(t, stage+", the brokers report the controller", func() (bool, string) {
			var c inspect.Controller
			_, err := m.TryJSON(t, 0, &c, "cluster", "controller")
			return err == nil && *c.Mode == inspect.ModeKRaft && c.Node != nil && *c.Node == m.kraft && len(c.Voters) == 1 && c.ZooKeeper == nil, fmt.Sprintf("%v: %+v", err, c)
		})
	}
	harness.Eventually(t, stage+", groups have coordinators", func() (bool, string) {
		var coordinators []inspect.Coordinator
		_, err := m.TryJSON(t, 0, &coordinators, "group", "coordinator", "no such group", "日本")
		disagrees := func(row inspect.Coordinator) bool { return row.Agrees == nil || !*row.Agrees }
		return err == nil && !slices.ContainsFunc(coordinators, disagrees), fmt.Sprintf("%v: %+v", err, coordinators)
	})
	// The client may pick a broker in either mode.
	harness.Eventually(t, stage+", the broker list is complete", func() (bool, string) {
		for range 8 {
			client, err := kgo.NewClient(kgo.SeedBrokers(m.Cluster.Seeds()...))
			if err != nil {
				t.Fatal(err)
			}
			brokers, err := inspect.New(client).Brokers(t.Context())
			client.Close()
			if err != nil || brokers.Err() != nil || len(brokers.Data) != 2 || *brokers.Data[0].Replicas != 50 || *brokers.Data[0].Leads+*brokers.Data[1].Leads != 50 {
				return false, fmt.Sprintf("%v, %+v", err, brokers)
			}
		}
		return true, ""
	})
}

func TestAClusterMigratesFromZooKeeperToKRaft(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.WithZooKeeper(), cluster.WithNodes(2))
	m := migrating{Groupctl: harness.BuildGroupctl(t, c)}
	stage := func(s string) func(inspect.Controller) bool {
		return func(c inspect.Controller) bool {
			return c.ZooKeeper.Migration != nil && c.ZooKeeper.Migration.Stage == s
		}
	}
	printed := followZooKeeper(t, m.Groupctl)

	before := m.zooKeeper(t, "before", func(inspect.Controller) bool { return true })
	if *before.Mode != inspect.ModeZooKeeper || before.ZooKeeper.Migration != nil {
		t.Fatalf("got %+v, want ZooKeeper mode without a migration", before)
	}
	m.checkBrokers(t, "before", "Metadata")

	answer, err := inspect.New(harness.NewClient(t, c)).Brokers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if m.kraft, err = c.StartKRaftController(t.Context(), *answer.ClusterID); err != nil {
		t.Fatal(err)
	}
	begun := m.zooKeeper(t, "a KRaft controller waits", stage(inspect.MigrationBegun))
	if *begun.Mode != inspect.ModeZooKeeper || *begun.Node != *before.Node || begun.ZooKeeper.KRaftEpoch != nil {
		t.Errorf("got %+v, want the unchanged ZooKeeper controller", begun)
	}

	restart := func(id int32, kraft bool) {
		if err := c.MigrateBroker(t.Context(), id, m.kraft, kraft); err != nil {
			t.Fatal(err)
		}
	}
	restart(1, false)
	waits := m.zooKeeper(t, "one of two brokers is ready", stage(inspect.MigrationBegun))
	if *waits.Mode != inspect.ModeZooKeeper || *waits.Node == m.kraft {
		t.Errorf("got %+v, want a ZooKeeper controller", waits)
	}
	m.checkBrokers(t, "one of two brokers is ready", "")

	restart(2, false)
	held := m.zooKeeper(t, "the KRaft controller is active, and both brokers use ZooKeeper", stage(inspect.MigrationWritesBoth))
	if *held.Mode != inspect.ModeKRaft || *held.Node != m.kraft || held.ZooKeeper.KRaftEpoch == nil || *held.ZooKeeper.Migration.Controller != m.kraft || !slices.Equal(held.ZooKeeper.Brokers, []int32{1, 2}) || *held.Epoch <= *waits.Epoch {
		t.Errorf("got %+v, want the KRaft controller with a higher epoch, and brokers 1 and 2 in ZooKeeper", held)
	}
	m.checkBrokers(t, "both brokers run with ZooKeeper", "")

	restart(1, true)
	hybrid := m.zooKeeper(t, "hybrid: one broker in each mode", func(c inspect.Controller) bool {
		return slices.Equal(c.ZooKeeper.Brokers, []int32{2}) && stage(inspect.MigrationWritesBoth)(c)
	})
	m.checkBrokers(t, "hybrid", "DescribeQuorum")
	restart(2, true)
	dual := m.zooKeeper(t, "no broker uses ZooKeeper, which still gets writes", func(c inspect.Controller) bool {
		return len(c.ZooKeeper.Brokers) == 0 && stage(inspect.MigrationWritesBoth)(c) && *c.ZooKeeper.Migration.MetadataOffset > *hybrid.ZooKeeper.Migration.MetadataOffset
	})
	m.checkBrokers(t, "no broker uses ZooKeeper", "DescribeQuorum")
	// Brokers that are not controllers are observers.
	harness.Eventually(t, "both brokers keep up with the controller", func() (bool, string) {
		var q inspect.Controller
		a, err := m.TryJSON(t, 0, &q, "cluster", "controller")
		if err != nil {
			return false, err.Error()
		}
		keepsUp := func(o inspect.QuorumNode) bool {
			return o.Lag != nil && *o.Lag < 100 && o.LastCaughtUp != nil && o.LastFetch != nil
		}
		return len(q.Observers) == 2 && q.Observers[0].Node == 1 && keepsUp(q.Observers[0]) && q.Observers[1].Node == 2 && keepsUp(q.Observers[1]), string(a.Data)
	})

	if err := c.FinalizeMigration(t.Context(), m.kraft); err != nil {
		t.Fatal(err)
	}
	// The metadata log grows by a record every half second, which is no longer written to
	// ZooKeeper.
	over := m.zooKeeper(t, "finalized", func(inspect.Controller) bool { return true })
	harness.Eventually(t, "the quorum has advanced without ZooKeeper", func() (bool, string) {
		var q inspect.Controller
		a, err := m.TryJSON(t, 0, &q, "cluster", "controller")
		if err != nil {
			return false, err.Error() // the controller may still be restarting
		}
		return q.HighWatermark != nil && *q.HighWatermark > *over.ZooKeeper.Migration.MetadataOffset+10, string(a.Data)
	})
	m.checkBrokers(t, "finalized", "DescribeQuorum")
	silent := m.zooKeeper(t, "finalized for a while", func(inspect.Controller) bool { return true })
	if *silent.ZooKeeper.Migration.MetadataOffset != *over.ZooKeeper.Migration.MetadataOffset || !silent.ZooKeeper.Migration.Written.Equal(*over.ZooKeeper.Migration.Written) || silent.ZooKeeper.Migration.Written.Before(*dual.ZooKeeper.Migration.Written) {
		t.Errorf("got %+v and then %+v, want no write after finalization", *over.ZooKeeper.Migration, *silent.ZooKeeper.Migration)
	}

	lines := printed()
	t.Logf("output of the watch:\n%s", lines)
	want := fmt.Sprintf(`(?s)controller %d, epoch \d+, held by zookeeper; brokers 1,2\n.*migration: begun\n.*→ %[2]d, epoch \d+, held by kraft[^\n]*\n.*migration: writes-both, by KRaft controller %[2]d, epoch \d+\n.*brokers down 1; now 2\n.*brokers down 2; now none`, *before.Node, m.kraft)
	if !regexp.MustCompile(want).MatchString(lines) {
		t.Errorf("the output of the watch does not match\n%s", want)
	}

	// Without a controller the brokers keep running but report none, and ZooKeeper has only old
	// state.
	if err := c.Kill(t.Context(), m.kraft); err != nil {
		t.Fatal(err)
	}
	if a := m.Run(t, 1, nil, "--timeout", "8s", "cluster", "controller"); a.Errors[0].Code != inspect.CodeTimeout || !strings.Contains(a.Errors[0].Message, "a majority of the voters is not up") {
		t.Errorf("without a controller: got %v, want a timeout that mentions the missing majority", a.Errors)
	}
	if c := m.zooKeeper(t, "silent", stage(inspect.MigrationSilent)); *c.Node != m.kraft || *c.Mode != inspect.ModeKRaft {
		t.Errorf("got %+v, want the last KRaft controller", c)
	}
}

// followZooKeeper starts a watch, and returns a function that stops it and returns its output.
func followZooKeeper(t *testing.T, g harness.Groupctl) func() string {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	following := exec.CommandContext(ctx, g.Path, "cluster", "controller", "--zookeeper", g.Cluster.ZooKeeper(), "--watch")
	following.Cancel = func() error { return following.Process.Signal(os.Interrupt) }
	following.WaitDelay = 10 * time.Second
	var printed strings.Builder
	out := subprocess.Output(t, following)
	lines := bufio.NewScanner(out)
	if !lines.Scan() {
		t.Fatalf("groupctl printed nothing: %v", lines.Err())
	}
	fmt.Fprintln(&printed, lines.Text())
	read := make(chan struct{})
	go func() {
		defer close(read)
		for lines.Scan() {
			fmt.Fprintln(&printed, lines.Text())
		}
	}()
	t.Cleanup(cancel)
	return func() string {
		cancel()
		<-read
		_ = following.Wait()
		return printed.String()
	}
}
