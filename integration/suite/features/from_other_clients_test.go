package features

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/integration/suite/internal/peers"
	"github.com/groupkit/groupkit/member"
)

// An oldConsumer consumes with another client's defaults until ctx is canceled.
type oldConsumer func(ctx context.Context, seeds []string, group, topic string, handle func(*kgo.Record)) error

// TestMigrationFromOtherClients follows docs/start/migrating.md under live traffic.
func TestMigrationFromOtherClients(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const size, partitions = 3, 6
	withRange := []member.Protocol{{Assignor: assign.CooperativeSticky()}, {Assignor: assign.Range()}}
	for _, from := range []struct {
		name      string
		consume   oldConsumer
		protocols []member.Protocol
		options   []kgo.Opt
		stopFirst bool
		fromEnd   bool // the old client starts at the end, so it may skip the first records
	}{
		{name: "kgo", consume: consumeWithKgo},
		{name: "sarama", consume: consumeWithSarama, protocols: withRange, options: []kgo.Opt{kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())}, fromEnd: true},
		{name: "kafka-go", consume: consumeWithKafkaGo, stopFirst: true},
	} {
		t.Run(from.name, func(t *testing.T) {
			t.Parallel()
			c := cluster.Shared(t)
			topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
			admin := kadm.NewClient(harness.NewClient(t, c))
			b := harness.NewRecordLog()
			var stops []func()
			for range size {
				stops = append(stops, startOldConsumer(t, c, group, topic, b, from.consume))
			}
			harness.WaitStable(t, c, group, topic, size, partitions)
			written := startPacedWriter(t, c, topic, 10*time.Millisecond)
			committed := awaitCommits(t, admin, group, topic, partitions)
			alreadyHandled := b.Counts()

			if from.stopFirst {
				for _, stop := range stops {
					stop()
				}
			}
			for _, stop := range stops {
				stop()
				r := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) {
					cfg.Protocols = from.protocols
					cfg.Client = append([]kgo.Opt{kgo.SeedBrokers(c.Seeds()...)}, from.options...)
				})
				harness.Eventually(t, "the new member has partitions", func() (bool, string) { return r.Health().Owned > 0, r.Health().String() })
				b.AwaitMore(t, 100)
			}
			harness.WaitStable(t, c, group, topic, size, partitions)
			if got := protocolOf(t, admin, group); got != "cooperative-sticky" {
				t.Errorf("got the protocol %q, want cooperative-sticky", got)
			}
			records, due := written(), 0
			if from.fromEnd {
				due = committed
			}
			harness.Eventually(t, "no record is missing", func() (bool, string) {
				handled := b.Counts()
				for value := due; value < records; value++ {
					if handled[fmt.Sprint(value)] == 0 {
						return false, fmt.Sprintf("record %d of %d", value, records)
					}
				}
				return true, ""
			})
			handled := b.Counts()
			for value := range committed {
				if v := fmt.Sprint(value); handled[v] != alreadyHandled[v] {
					t.Errorf("committed record %s was handled %d times, want %d", v, handled[v], alreadyHandled[v])
				}
			}
		})
	}
}

// awaitCommits waits until each partition has a commit, and returns n such that the values below n
// are committed. The values must have been written round-robin.
func awaitCommits(t *testing.T, admin *kadm.Client, group, topic string, partitions int) (n int) {
	t.Helper()
	harness.Eventually(t, "each partition has a commit", func() (bool, string) {
		offsets, err := admin.FetchOffsets(t.Context(), group)
		n = math.MaxInt
		for _, o := range offsets[topic] {
			n = min(n, int(o.At)*partitions)
		}
		return len(offsets[topic]) == partitions && n > 0, fmt.Sprint(offsets, err)
	})
	return n
}

func startOldConsumer(t *testing.T, c *cluster.Cluster, group, topic string, b *harness.RecordLog, consume oldConsumer) (stop func()) {
	return startProgram(t, func(ctx context.Context) error {
		return consume(ctx, c.Seeds(), group, topic, func(record *kgo.Record) {
			time.Sleep(2 * time.Millisecond) // work
			b.Add(record)
		})
	})
}

// startProgram calls run with a context that stop, or the end of the test, cancels.
func startProgram(t *testing.T, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("the consumer failed: %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}

func consumeWithKgo(ctx context.Context, seeds []string, group, topic string, handle func(*kgo.Record)) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(handle)
	}
	return nil
}

func consumeWithSarama(ctx context.Context, seeds []string, group, topic string, handle func(*kgo.Record)) error {
	return peers.RunSarama(ctx, sarama.NewConfig(), seeds, group, topic, func(m *sarama.ConsumerMessage) {
		handle(&kgo.Record{Partition: m.Partition, Value: m.Value})
	})
}

func consumeWithKafkaGo(ctx context.Context, seeds []string, group, topic string, handle func(*kgo.Record)) error {
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: seeds, GroupID: group, Topic: topic})
	defer reader.Close()
	for {
		m, err := reader.FetchMessage(ctx)
		if err != nil {
			return err
		}
		handle(&kgo.Record{Partition: int32(m.Partition), Value: m.Value})
		_ = reader.CommitMessages(ctx, m) // it fails during a rebalance, and the record is redelivered
	}
}
