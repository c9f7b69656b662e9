package features

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// TestRestartLoopKeepsTwoReplicasInSync follows the loop in docs/groupctl/impact.md, with Kafka's default
// min.insync.replicas. With dedicated controllers, the quorum does not make it wait.
func TestRestartLoopKeepsTwoReplicasInSync(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	c := cluster.Start(t, cluster.WithDedicatedControllers(3),
		cluster.WithProperty("min.insync.replicas", "1"),
		cluster.WithProperty("offsets.topic.num.partitions", "3"),
		// A removed container does not refuse connections.
		cluster.WithProperty("socket.connection.setup.timeout.ms", "2000"),
		cluster.WithProperty("socket.connection.setup.timeout.max.ms", "2000"))
	ctl := harness.BuildGroupctl(t, c)
	var topics []string
	for _, replicas := range [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}} {
		topics = append(topics, harness.NewPlacedTopic(t, c, [][]int32{replicas}))
	}
	traffic := startPlanTraffic(t, c, topics...)
	stopWatching := watchISRs(t, c, append(topics, predict.OffsetsTopic))

	// gate returns groupctl's output once it exits with 0, or once it begins with the given text.
	gate := func(node int32, refusal string) (out string) {
		t.Helper()
		harness.Eventually(t, fmt.Sprint("the gate decides on node ", node), func() (bool, string) {
			var err error
			out, err = ctl.Try(t, "--timeout", "10s", "impact", "--brokers-down", fmt.Sprint(node), "--clean")
			if err == nil {
				return true, out
			}
			t.Logf("node %d:\n%s", node, out)
			if lines := strings.Count(out, "\n"); lines > 25 {
				t.Errorf("got a refusal of %d lines, want at most 25", lines)
			}
			return refusal != "" && strings.Contains(out, refusal), out
		})
		return out
	}
	var starting sync.WaitGroup
	defer starting.Wait()
	starts, cancel := context.WithCancel(t.Context())
	defer cancel()
	for _, node := range c.NodeIDs() {
		gate(node, "")
		onNodes(t, c.Stop, node)
		// However fast a broker starts, the gate is asked while it is down.
		want := fmt.Sprintf("UNKNOWN: wait until node %d is up and in sync", node)
		if out := gate(node%3+1, want); !strings.HasPrefix(out, want) {
			t.Fatalf("while node %d is down: want %q, got:\n%s", node, want, out)
		}
		// Like systemctl, the loop does not wait for the broker to catch up.
		starting.Go(func() {
			// Its wait for the cluster fails once the next node stops. If the node does not start, the gate never opens.
			_ = c.Restart(starts, node)
		})
	}
	gate(1, "")
	if fewest := stopWatching(); fewest != 2 {
		t.Errorf("got at least %d in-sync replicas throughout, want 2", fewest)
	}
	for _, topic := range topics {
		if len(traffic.acknowledgedIn(topic)) == 0 {
			t.Errorf("got no acknowledged record in %s, want traffic", topic)
		}
	}
	traffic.checkNothingIsLost(t, c)
}

// watchISRs polls the topics until stop is called, which returns the size of the smallest ISR that it saw.
func watchISRs(t *testing.T, c *cluster.Cluster, topics []string) (stop func() int) {
	admin := kadm.NewClient(harness.NewClient(t, c, kgo.DialTimeout(time.Second), kgo.MetadataMinAge(50*time.Millisecond)))
	ctx, cancel := context.WithCancel(t.Context())
	fewest := len(c.NodeIDs())
	var polling sync.WaitGroup
	t.Cleanup(polling.Wait)
	polling.Go(func() {
		for ctx.Err() == nil {
			metadata, _ := admin.Metadata(ctx, topics...) // a broker may be stopping
			metadata.Topics.EachPartition(func(p kadm.PartitionDetail) { fewest = min(fewest, len(p.ISR)) })
			time.Sleep(100 * time.Millisecond)
		}
	})
	return func() int {
		cancel()
		polling.Wait()
		return fewest
	}
}
