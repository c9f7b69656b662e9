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
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/inspect/zk"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
)

// TestZooKeeper runs Kafka 3.9.2 with ZooKeeper, kills its controller, and holds elections.
func TestZooKeeper(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	secrets := newZooKeeperSecrets(t)
	c := cluster.Start(t, cluster.WithZooKeeper(), cluster.WithZooKeeperTLS(secrets.server),
		// Otherwise the controller moves leaders back every 5 minutes.
		cluster.WithProperty("auto.leader.rebalance.enable", "false"))
	client := harness.NewClient(t, c, kgo.DialTimeout(2*time.Second)) // outlives the subtests
	var predictions *zooKeeperPredictions
	var killed int32
	for _, view := range []struct {
		name string
		run  func(*testing.T, *cluster.Cluster)
	}{
		{"the brokers report everything except the controller and ELR", viewsWithZooKeeper},
		{"groups have a leader, lag and history", harness.GroupViewsAreComplete},
		{"a group is watched and explained", harness.GroupIsWatchedAndExplained},
		{"groupctl shows the controller", groupctlWithZooKeeper},
		{"the other commands report what is unsupported", commandsWithZooKeeper},
		{"the controller is read over TLS", secrets.readOverTLS},
		{"the controller is read as a user", secrets.readWithDigest},
		{"the state is recorded for predictions", func(t *testing.T, c *cluster.Cluster) { predictions = predictWithZooKeeper(t, c, client) }},
		{"the controller election is watched", func(t *testing.T, c *cluster.Cluster) {
			killed = zooKeeperControllerIsReplaced(t, c)
			predictions.awaitPredicted(t, predictions.state, predict.Crash(killed))
		}},
		{"elections match the predictions", func(t *testing.T, c *cluster.Cluster) { predictions.electionsWithZooKeeper(t, c, killed) }},
	} {
		if !t.Run(view.name, func(t *testing.T) { view.run(t, c) }) {
			return // the cluster may be in any state
		}
	}
}

func viewsWithZooKeeper(t *testing.T, c *cluster.Cluster) {
	topic := harness.NewPlacedTopic(t, c, [][]int32{{1, 2, 3}, {2, 3, 1}})
	in := inspect.New(harness.NewClient(t, c), inspect.ReadTopicConfigs())
	controller, err := in.Controller(t.Context())
	if err != nil || controller.Data.Node == nil || *controller.Data.Source != "Metadata" || controller.Err() != nil {
		t.Errorf("got %v, %+v; want a controller from Metadata", err, controller)
	}
	var partitions inspect.Answer[[]inspect.Partition]
	harness.Eventually(t, "the brokers know the topic", func() (bool, string) {
		partitions, err = in.Partitions(t.Context(), topic)
		return len(partitions.Data) == 2, fmt.Sprint(err, partitions.Errors)
	})
	if err != nil || partitions.Err() != nil || len(partitions.Warnings) != 1 || partitions.Warnings[0].Code != inspect.CodeUnsupported {
		t.Fatalf("got %v, %+v; want only the warning that ELR is unsupported", err, partitions)
	}
	for i, p := range partitions.Data {
		if p.ELR != nil || p.Leader == nil || *p.Leader != int32(i+1) || len(p.ISR) != 3 || *p.MinISR != 2 || *p.UnderMinISR || *p.Racks[0] != fmt.Sprintf("rack-%d", i+1) {
			t.Errorf("got %+v, want a healthy partition with racks and without ELR", p)
		}
	}
	harness.AwaitBrokersDown(t, in)
	coordinators, err := in.Coordinators(t.Context(), "orders", "日本")
	if err != nil || coordinators.Err() != nil || !*coordinators.Data[0].Agrees || !*coordinators.Data[1].Agrees {
		t.Errorf("got %v, %+v; want two confirmed coordinators", err, coordinators)
	}
}

var znode = regexp.MustCompile(`(?m)^\{.*"brokerid".*\}$`)

// sameAsShell compares the controller with the output of ZooKeeper's shell.
func sameAsShell(t *testing.T, c *cluster.Cluster, on int32, controller inspect.Controller) {
	t.Helper()
	out, err := c.Exec(t.Context(), on, "java", "-cp", "/opt/kafka/libs/*", "org.apache.zookeeper.ZooKeeperMain", "-server", "zookeeper:2181", "get", "/controller")
	if err != nil {
		t.Fatal(err, out)
	}
	var held struct{ BrokerID int32 }
	if err := json.Unmarshal([]byte(znode.FindString(out)), &held); err != nil || held.BrokerID != *controller.Node {
		t.Errorf("got controller %d, want that of ZooKeeper's shell: %q (%v)", *controller.Node, out, err)
	}
}

func groupctlWithZooKeeper(t *testing.T, c *cluster.Cluster) {
	g := harness.BuildGroupctl(t, c)
	out, err := exec.CommandContext(t.Context(), g.Path, "-o", "json", "cluster", "controller", "--zookeeper", c.ZooKeeper()).Output()
	var a struct {
		Schema    string
		ClusterID *string
		Data      inspect.Controller
	}
	if err == nil {
		err = json.Unmarshal(out, &a)
	}
	if err != nil || a.Schema != "groupctl/v1/cluster-controller" || a.ClusterID == nil || *a.Data.Mode != "zookeeper" || !slices.Equal(a.Data.ZooKeeper.Brokers, []int32{1, 2, 3}) || a.Data.Voters != nil {
		t.Fatalf("got %v, %s; want a ZooKeeper controller and the brokers 1 to 3", err, out)
	}
	sameAsShell(t, c, 1, a.Data)
	table, err := exec.CommandContext(t.Context(), g.Path, "cluster", "controller", "--zookeeper", c.ZooKeeper()).CombinedOutput()
	if err != nil || !strings.Contains(string(table), "zookeeper") {
		t.Errorf("got %v, %s; want a table with the mode zookeeper", err, table)
	}
	harness.CheckManual(t, "zookeeper", "cluster controller --zookeeper localhost:2181", string(table))
	out, err = exec.CommandContext(t.Context(), g.Path, "cluster", "controller", "--zookeeper", c.ZooKeeper()+"/elsewhere").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "check the chroot") {
		t.Errorf("got %v, %s; want the advice to check the chroot", err, out)
	}
}

// zooKeeperControllerIsReplaced kills the controller during a watch, and returns its ID.
func zooKeeperControllerIsReplaced(t *testing.T, c *cluster.Cluster) int32 {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	answer, err := zk.Controller(ctx, c.ZooKeeper())
	if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 {
		t.Fatal(err, answer.Errors, answer.Warnings)
	}
	before := answer.Data
	killed := *before.Node
	survivors := slices.DeleteFunc(slices.Clone(before.ZooKeeper.Brokers), func(id int32) bool { return id == killed })
	in := inspect.New(harness.NewClient(t, c))
	topic, group := harness.NewPlacedTopic(t, c, [][]int32{append([]int32{killed}, survivors...)}), harness.GroupAt(t, c, killed)
	watched := harness.StartWatch(t, c, inspect.Watched{Elections: true, Topics: []string{topic}})
	// If the broker does not know the topic yet, it is reported after the snapshot.
	watched.Await(t, "the partition is reported", func(e watch.Event) bool {
		return e.Snapshot != nil && len(e.Snapshot.Partitions) > 0 || e.Topic != nil && len(e.Topic.Partitions) > 0
	})

	following := exec.CommandContext(ctx, harness.BuildGroupctl(t, c).Path, "cluster", "controller", "--zookeeper", c.ZooKeeper(), "--watch")
	followed := subprocess.Output(t, following)
	lines := bufio.NewScanner(followed)
	if !lines.Scan() {
		t.Fatalf("groupctl printed nothing: %v", lines.Err())
	}
	printed := lines.Text() + "\n"

	var killing time.Time
	var gone, replaced bool
	downSeen := false
	for event, err := range zk.Watch(ctx, c.ZooKeeper()) {
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s: %s -> %s, epoch %s, up %v, down %v", event.Kind, harness.Show(event.From), harness.Show(event.To), harness.Show(event.Controller.Epoch), event.Up, event.Down)
		switch event.Kind {
		case zk.Snapshot:
			if *event.To != killed {
				t.Fatalf("got controller %d, want %d", *event.To, killed)
			}
			killing = time.Now()
			harness.Kill(t, c, killed)
		case zk.BrokersChanged:
			downSeen = downSeen || slices.Equal(event.Down, []int32{killed})
		case zk.ControllerChanged:
			if event.To == nil {
				gone = true
				if *event.From != killed || event.Missed != 0 {
					t.Errorf("got %+v, want the loss of the killed controller", event)
				}
				break
			}
			replaced = true
			if !slices.Contains(survivors, *event.To) || *event.Controller.Epoch <= *before.Epoch || !gone && *event.From != killed {
				t.Errorf("got %+v, want a surviving controller with a higher epoch", event)
			}
			if event.Missed != int(*event.Controller.Epoch-*before.Epoch)-1 {
				t.Errorf("got %d missed elections, want those between the epochs %d and %d", event.Missed, *before.Epoch, *event.Controller.Epoch)
			}
			t.Logf("controller %d was replaced by %d; seen after %v", killed, *event.To, time.Since(killing).Round(time.Millisecond))
		}
		if replaced && downSeen {
			break
		}
	}
	if !replaced || !downSeen {
		t.Fatalf("got controller replaced=%v and broker down=%v, want both", replaced, downSeen)
	}
	elected := regexp.MustCompile(`controller \S+ → [0-9]`)
	for !elected.MatchString(printed) && lines.Scan() {
		printed += lines.Text() + "\n"
	}
	if err := following.Process.Signal(os.Interrupt); err != nil {
		t.Error(err)
	}
	for lines.Scan() {
		printed += lines.Text() + "\n"
	}
	if err := following.Wait(); err != nil {
		t.Errorf("groupctl exited with %v after SIGINT, want success", err)
	}
	if !elected.MatchString(printed) {
		t.Errorf("groupctl printed\n%s\nwant a line for the new controller", printed)
	}

	// The killed broker also led a partition and coordinated a group.
	e := watched.Await(t, "the next in-sync replica leads", harness.LeaderChangeOf(topic, 0, &survivors[0]))
	// A poll may fall between the broker's death and the election.
	if e.Leader.Cause != watch.CauseBrokerGone || e.Leader.From != nil && *e.Leader.From != killed {
		t.Errorf("got %+v, want the cause broker gone", e.Leader)
	}
	harness.Eventually(t, "another broker coordinates the group", func() (bool, string) {
		found, err := in.Coordinators(ctx, group)
		ok := err == nil && len(found.Data) == 1 && found.Data[0].Agrees != nil && *found.Data[0].Agrees && *found.Data[0].Coordinator != killed
		return ok, fmt.Sprintf("%v: %+v", err, found)
	})

	after, err := zk.Controller(ctx, c.ZooKeeper())
	if err != nil || after.Err() != nil || *after.Data.Node == killed || !slices.Equal(after.Data.ZooKeeper.Brokers, survivors) || !after.Data.ZooKeeper.Since.After(*before.ZooKeeper.Since) {
		t.Fatal(err, after)
	}
	sameAsShell(t, c, survivors[0], after.Data)
	return killed
}
