package bench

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

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

func costTopic(b *testing.B, c *cluster.Cluster, partitions int32) (topic string, client *kgo.Client) {
	b.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(client.Close)
	topic = fmt.Sprintf("cost-%d", time.Now().UnixNano())
	if _, err := kadm.NewClient(client).CreateTopic(b.Context(), partitions, 1, nil, topic); err != nil {
		b.Fatal(err)
	}
	harness.WaitForTopic(b, c, topic)
	return topic, client
}

// costOptions returns the client options that both sides share.
func costOptions(c *cluster.Cluster) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(c.Seeds()...), kgo.HeartbeatInterval(100 * time.Millisecond), kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.DisableClientMetrics(),
	}
}

// BenchmarkRebalance compares a Member with a bare kgo client: the time until a second member owns
// half of the partitions, plus the time until the first owns all of them again after the second
// closes. The sides alternate; see costSides.
func BenchmarkRebalance(b *testing.B) {
	c := cluster.Start(b, cluster.WithNodes(1))
	const partitions, blocks = 8, 40
	topic, _ := costTopic(b, c, partitions)
	type side struct {
		start func(group string, has *atomic.Int32) (stop func())
	}
	bare := side{func(group string, has *atomic.Int32) func() {
		count := func(sign int32) func(context.Context, *kgo.Client, map[string][]int32) {
			return func(_ context.Context, _ *kgo.Client, parts map[string][]int32) {
				for _, numbers := range parts {
					has.Add(sign * int32(len(numbers)))
				}
			}
		}
		client, err := kgo.NewClient(append(costOptions(c), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
			kgo.Balancers(kgo.CooperativeStickyBalancer()), kgo.OnPartitionsAssigned(count(1)), kgo.OnPartitionsRevoked(count(-1)))...)
		if err != nil {
			b.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		var polling sync.WaitGroup
		polling.Go(func() {
			for ctx.Err() == nil {
				client.PollFetches(ctx)
			}
		})
		return func() { cancel(); polling.Wait(); client.Close() }
	}}
	run := side{func(group string, has *atomic.Int32) func() {
		cfg := member.Config{Group: group, Topics: []string{topic}, Client: costOptions(c)}
		cfg.OnEvent = func(e member.Event) {
			if e.Kind == member.EventAssigned {
				n := 0
				for _, tp := range e.Assigned {
					n += len(tp.Partitions)
				}
				has.Store(int32(n))
			}
		}
		m, err := member.New(cfg)
		if err != nil {
			b.Fatal(err)
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			_ = m.Run(context.Background(), func(context.Context, []*kgo.Record) error { return nil })
		}()
		return func() { _ = m.Close(context.Background()); <-done }
	}}
	until := func(has *atomic.Int32, want int32) {
		for began := time.Now(); has.Load() != want; time.Sleep(200 * time.Microsecond) {
			if time.Since(began) > harness.Patience {
				b.Fatalf("got %d partitions, want %d", has.Load(), want)
			}
		}
	}
	measure := func(s side) costSample {
		group := fmt.Sprintf("rebalance-%d", time.Now().UnixNano())
		var first, second atomic.Int32
		stop := s.start(group, &first)
		defer stop()
		until(&first, partitions)
		began := time.Now()
		stopSecond := s.start(group, &second)
		until(&second, partitions/2)
		until(&first, partitions/2)
		stopSecond()
		until(&first, partitions)
		return costSample{seconds: time.Since(began).Seconds()}
	}
	sides := costSides{
		{name: "bare", measure: func() costSample { return measure(bare) }},
		{name: "run", measure: func() costSample { return measure(run) }},
	}
	measure(bare)
	measure(run)
	for range blocks {
		sides.block(func() {})
	}
	result := sides[0].compare(sides[1], func(s costSample) float64 { return s.seconds })
	b.ReportMetric(result.ratio, "run/bare")
	var table strings.Builder
	table.WriteString("\n| | kgo | `Run` | Ratio | 95% interval | Blocks |\n|---|---|---|---|---|---|\n")
	result.row(&table, "Rebalance time", func(seconds float64) string { return fmt.Sprintf("%.0f ms", seconds*1000) })
	fmt.Fprintln(os.Stderr, table.String())
}
