package simulate

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// Produce writes a record to each partition of a topic every interval, until stop is called or the scenario ends.
// With keys, it writes one record per key. Values are unique.
func (c *Cluster) Produce(topic string, interval time.Duration, keys ...string) (stop func()) {
	host, opts := c.Host("producer"), []kgo.Opt{
		kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.AlwaysRetryEOF(), // a broker may restart during the first handshake
	}
	client := host.Client(opts...)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		known := len(c.PartitionInfos(topic))
		for ctx.Err() == nil {
			partitions := c.PartitionInfos(topic)
			if len(partitions) > known { // kgo rejects a record for a partition that it does not know yet
				client.Close()
				client, known = host.Client(opts...), len(partitions)
			}
			var records []*kgo.Record
			for _, p := range partitions {
				if len(keys) == 0 {
					records = append(records, &kgo.Record{Partition: p.Partition})
				}
				for _, key := range keys {
					records = append(records, &kgo.Record{Partition: p.Partition, Key: []byte(key)})
				}
			}
			for _, r := range records {
				r.Value = strconv.AppendInt(nil, c.produced.Add(1), 10)
			}
			if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil && ctx.Err() == nil {
				c.t.T.Errorf("cannot produce to %s: %v", topic, err)
			}
			select {
			case <-time.After(interval):
			case <-ctx.Done():
			}
		}
	}()
	stop = sync.OnceFunc(func() {
		cancel()
		<-done
		client.Close()
	})
	c.t.Cleanup(stop)
	return stop
}

// Work returns a handler that takes the given time per batch, unless its context is canceled.
func Work(takes time.Duration) member.Handler {
	return func(ctx context.Context, _ []*kgo.Record) error {
		select {
		case <-time.After(takes):
		case <-ctx.Done():
		}
		return ctx.Err()
	}
}
