package features

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// startWriter writes the values 0, 1, 2 and so on until stop is called, which returns their number.
func startWriter(t *testing.T, c *cluster.Cluster, topic string) (stop func() int) {
	t.Helper()
	return startPacedWriter(t, c, topic, 0)
}

// startPacedWriter is startWriter with a pause after each record.
func startPacedWriter(t *testing.T, c *cluster.Cluster, topic string, pause time.Duration) (stop func() int) {
	t.Helper()
	client := harness.NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	written := make(chan int, 1)
	go func() {
		n := 0
		defer func() { written <- n }()
		for ; ctx.Err() == nil; n++ {
			writing, written := context.WithTimeout(context.Background(), harness.Patience)
			err := client.ProduceSync(writing, kgo.StringRecord(fmt.Sprint(n))).FirstErr()
			written()
			if err != nil {
				t.Errorf("producing record %d: %v", n, err)
				return
			}
			time.Sleep(pause)
		}
	}()
	return sync.OnceValue(func() int {
		cancel()
		return <-written
	})
}

// awaitOwned waits until each runner owns the given number of partitions.
func awaitOwned(t *testing.T, want []int, runners ...*harness.Runner) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("the members own %v partitions", want), func() (bool, string) {
		var have []int
		for _, r := range runners {
			have = append(have, r.Health().Owned)
		}
		return slices.Equal(have, want), fmt.Sprint(have)
	})
}
