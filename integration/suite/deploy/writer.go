package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/suite/internal/ledger"
)

// tick is the time between two records of a partition.
const tick = 200 * time.Millisecond

// write writes a record to each partition every tick until ctx is canceled, and then flushes.
func write(ctx context.Context, seeds []string, topic string, w *ledger.Writes) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	if err != nil {
		return err
	}
	defer client.Close()
	failed := make(chan error, 1)
	ticks := time.NewTicker(tick)
	defer ticks.Stop()
	for {
		select {
		case err := <-failed:
			return fmt.Errorf("produce: %w", err)
		case <-ctx.Done():
			return client.Flush(context.WithoutCancel(ctx))
		case <-ticks.C:
		}
		for partition := range int32(partitions) {
			client.Produce(context.WithoutCancel(ctx), &kgo.Record{Topic: topic, Partition: partition}, func(r *kgo.Record, err error) {
				if err == nil {
					w.Note(r.Partition, r.Offset, time.Now())
					return
				}
				select {
				case failed <- err:
				default:
				}
			})
		}
	}
}
