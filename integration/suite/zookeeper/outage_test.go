package zookeeper

import (
	"bufio"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moby/moby/api/types/container"
	docker "github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/internal/subprocess"
	"github.com/groupkit/groupkit/internal/testutil/capture"
	"github.com/groupkit/groupkit/member"
)

// TestZooKeeperOutage counts the brokers' request threads that wait for a stopped ZooKeeper.
func TestZooKeeperOutage(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	// The processes pick their brokers at random, so each broker has enough threads for all of them.
	c := cluster.Start(t, cluster.WithZooKeeper(), cluster.WithProperty("num.io.threads", "12"))
	g := harness.BuildGroupctl(t, c)
	groupctl := func(command string) *exec.Cmd {
		return exec.CommandContext(t.Context(), g.Path, strings.Fields(command+" -b "+strings.Join(c.Seeds(), ","))...)
	}
	topic := harness.NewTopic(t, c, 3)
	client := harness.NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.RecordDeliveryTimeout(harness.Patience))
	handled := harness.NewRecordLog()
	harness.StartRunner(t, c, "live", topic, handled, func(*member.Config) {})
	produced := 0
	wantTraffic := func() {
		for range 6 {
			produced++
			if err := client.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprint(produced))).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		handled.AwaitDistinct(t, produced)
	}
	wantTraffic()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, 0, -1)
	if err := harness.CommitOffsets(t.Context(), kadm.NewClient(client), "stuck", offsets); err != nil {
		t.Fatal(err)
	}
	harness.StartReader(t, c, "stuck", topic, kgo.DisableAutoCommit()).AwaitMembership(t)
	controller := follow(t, exec.CommandContext(t.Context(), g.Path, "cluster", "controller", "--watch", "--zookeeper", c.ZooKeeper()))
	awaitLine(t, &controller.stdout, "controller")

	blocked := 0
	wantBlocked := func(by string, more int) {
		t.Helper()
		blocked += more
		harness.Eventually(t, fmt.Sprintf("%d threads are blocked after %s", blocked, by), func() (bool, string) {
			got := blockedThreads(t, c)
			return got == blocked, fmt.Sprint(got)
		})
		t.Logf("%d threads are blocked after %s", blocked, by)
		wantTraffic()
	}
	restart := stopZooKeeper(t, c)
	awaitLine(t, &controller.stderr, "disconnected")

	const exporter, watch = "exporter --listen 127.0.0.1:0 --every 2s --rate 20", "watch groups --stall-after 2s"
	const skip, read = " --skip-topic-configs", " --skip-topic-configs=false"
	withConfigs := []string{"group list --lag", "group explain stuck", "group coordinator stuck", "topic leaders " + topic, "group describe stuck --partitions"}
	others := []string{
		"cluster brokers", "cluster controller", "group list --topic " + topic, "offsets dump live", "plan live --add-members 2",
		"group reset stuck --by 0", "group delete stuck", "group delete-offsets stuck --topic " + topic,
		"impact --brokers-down 1", "elect preferred " + topic + ":0", "dead-letters list " + topic,
	}
	follow(t, groupctl(exporter+skip))
	awaitLine(t, &follow(t, groupctl(watch)).stdout, "stalled")
	for _, command := range slices.Concat(withConfigs, others) {
		if out, err := groupctl(command).Output(); len(out) == 0 {
			t.Errorf("%s: got no output and %v, want a result", command, err)
		}
	}
	wantBlocked("all commands, and the exporter with"+skip, 0)

	awaitLine(t, &follow(t, groupctl(exporter)).stderr, "ZooKeeper may be down")
	awaitLine(t, &follow(t, groupctl(watch+read)).stdout, "stalled")
	retrying := harness.NewRecordLog()
	harness.StartRunner(t, c, "retrying", topic, retrying, func(cfg *member.Config) { cfg.RetryDelays = []time.Duration{time.Second} })
	wantBlocked("the exporter, watch and a member without its retry topic", 3)
	for _, command := range withConfigs {
		out, err := groupctl(command + read).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "ZooKeeper may be down") {
			t.Errorf("%s: got %v, want success with a warning about ZooKeeper", command, err)
		}
		t.Logf("%s", out)
		wantBlocked(command, 1)
	}
	retrying.AwaitDistinct(t, produced)

	restart()
	awaitLine(t, &controller.stderr, "reconnected")
	wantBlocked("ZooKeeper's return", -blocked)
}

// stopZooKeeper kills the container that publishes the cluster's ZooKeeper port.
func stopZooKeeper(t *testing.T, c *cluster.Cluster) (restart func()) {
	engine, err := testcontainers.NewDockerClientWithOpts(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = engine.Close() })
	running, err := engine.ContainerList(t.Context(), docker.ContainerListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(running.Items, func(s container.Summary) bool {
		isPublished := slices.ContainsFunc(s.Ports, func(p container.PortSummary) bool {
			return strings.HasSuffix(c.ZooKeeper(), fmt.Sprintf(":%d", p.PublicPort))
		})
		return isPublished && strings.HasSuffix(s.Names[0], "-zookeeper")
	})
	if i < 0 {
		t.Fatalf("got no container at %s, want ZooKeeper's", c.ZooKeeper())
	}
	id := running.Items[i].ID
	if _, err := engine.ContainerStop(t.Context(), id, docker.ContainerStopOptions{Timeout: new(0)}); err != nil {
		t.Fatal(err)
	}
	return func() {
		if _, err := engine.ContainerStart(t.Context(), id, docker.ContainerStartOptions{}); err != nil {
			t.Fatal(err)
		}
	}
}

// blockedThreads counts the request threads of all brokers that are in the ZooKeeper client.
func blockedThreads(t *testing.T, c *cluster.Cluster) (blocked int) {
	for _, node := range c.NodeIDs() {
		for thread := range strings.SplitSeq(threadDump(t, c, node), "\n\"") {
			if strings.Contains(thread, "KafkaRequestHandler.run") && strings.Contains(thread, "kafka.zookeeper.ZooKeeperClient") {
				blocked++
			}
		}
	}
	return blocked
}

// threadDump makes a broker's JVM log its threads, and returns them.
func threadDump(t *testing.T, c *cluster.Cluster, node int32) (dump string) {
	dumps := func() []string {
		log, err := c.Logs(t.Context(), node, 1_000_000)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Split(log, "Full thread dump")
	}
	before := len(dumps())
	if out, err := c.Exec(t.Context(), node, "sh", "-c", "kill -QUIT 1"); err != nil {
		t.Fatal(err, out)
	}
	harness.Eventually(t, "the broker logs its threads", func() (bool, string) {
		all := dumps()
		var isComplete bool
		dump, _, isComplete = strings.Cut(all[len(all)-1], "JNI global refs")
		return len(all) > before && isComplete, harness.LastLines(dump, 5)
	})
	return dump
}

// printed has the lines of a running command.
type printed struct{ stdout, stderr capture.Events[string] }

// follow runs a command until the test ends.
func follow(t *testing.T, command *exec.Cmd) *printed {
	stderr, err := command.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	var reading sync.WaitGroup
	t.Cleanup(func() {
		reading.Wait()
		_ = command.Wait() // the end of the test has killed it
	})
	read := func(lines *bufio.Scanner, into *capture.Events[string]) {
		for lines.Scan() {
			into.Add(lines.Text())
		}
	}
	p := &printed{}
	stdout := subprocess.Output(t, command)
	reading.Go(func() { read(bufio.NewScanner(stdout), &p.stdout) })
	reading.Go(func() { read(bufio.NewScanner(stderr), &p.stderr) })
	return p
}

func awaitLine(t *testing.T, lines *capture.Events[string], want string) {
	t.Helper()
	harness.Eventually(t, "groupctl prints "+want, func() (bool, string) {
		got := strings.Join(lines.All(), "\n")
		return strings.Contains(got, want), got
	})
}
