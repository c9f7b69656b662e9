package zookeeper

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// TestZooKeeperOutageWithCancelingCallers inspects through a member's client, like an HTTP handler whose own
// clients disconnect.
func TestZooKeeperOutageWithCancelingCallers(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const group, partitions = "embedding", 6
	c := cluster.Start(t, cluster.WithZooKeeper())
	topic := harness.NewTopic(t, c, partitions)
	other := harness.StartReader(t, c, group, topic, kgo.DisableAutoCommit(), harness.LongSession)
	other.AwaitMembership(t)
	handled := harness.NewRecordLog()
	m := harness.StartRunner(t, c, group, topic, handled, func(cfg *member.Config) {
		cfg.Client = append(cfg.Client, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	})

	produced := 0
	wantTraffic := func() {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
		defer cancel()
		before := harness.CommittedSum(t, c, group)
		harness.Eventually(t, "the member produces, consumes and commits", func() (bool, string) {
			for partition := range int32(partitions) {
				produced++
				record := &kgo.Record{Topic: topic, Partition: partition, Value: fmt.Append(nil, produced)}
				if err := m.Client().ProduceSync(ctx, record).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
			got := harness.CommittedSum(t, c, group)
			return got > before, fmt.Sprint(got)
		})
	}
	callAndCancel := func(in *inspect.Inspector) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		time.AfterFunc(500*time.Millisecond, cancel)
		_, _ = in.Partitions(ctx, topic)
	}
	// wantBlocked makes calls until that many threads are blocked, and then enough to exhaust an unguarded broker.
	wantBlocked := func(want int, inspector func() *inspect.Inspector) {
		t.Helper()
		harness.Eventually(t, fmt.Sprintf("%d threads are blocked", want), func() (bool, string) {
			callAndCancel(inspector())
			got := blockedThreads(t, c)
			return got >= want, fmt.Sprint(got)
		})
		for range 30 {
			callAndCancel(inspector())
		}
		if got := blockedThreads(t, c); got != want {
			t.Fatalf("got %d blocked threads, want %d", got, want)
		}
		wantTraffic()
	}
	wantTraffic()

	restart := stopZooKeeper(t, c)
	shared := inspect.New(m.Client(), inspect.ReadTopicConfigs())
	wantBlocked(1, func() *inspect.Inspector { return shared })
	wantBlocked(len(c.NodeIDs()), func() *inspect.Inspector { return inspect.New(m.Client(), inspect.ReadTopicConfigs()) })

	// The other consumer has committed nothing, so the member must list the offsets of its new partitions.
	if got := handled.Distinct(); got == produced {
		t.Fatalf("the member has handled all %d records, want some left in the other consumer's partitions", got)
	}
	other.Leave()
	handled.AwaitDistinct(t, produced)
	wantTraffic()

	restart()
	harness.Eventually(t, "the Inspector reads configs again, long before its timer", func() (bool, string) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		answer, err := shared.Partitions(ctx, topic)
		seen := fmt.Sprint(err, answer.Warnings)
		isKnown := len(answer.Data) > 0 && answer.Data[0].MinISR != nil
		return isKnown && !strings.Contains(seen, "ZooKeeper may be down"), seen
	})
}
