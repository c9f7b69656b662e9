package emulator

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ProduceOrders writes one record per second to [Topic], round-robin over its partitions, until
// ctx is canceled. It returns nil then. examples/broker and `make kafka` use it.
func ProduceOrders(ctx context.Context, seeds ...string) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.DefaultProduceTopic(Topic),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		return fmt.Errorf("start the producer: %w", err)
	}
	defer client.Close()
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for number := 1; ; number++ {
		if err := client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint("order ", number))).FirstErr(); err != nil && ctx.Err() == nil {
			return fmt.Errorf("produce to orders: %w", err)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}
