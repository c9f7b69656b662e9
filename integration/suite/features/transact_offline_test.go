package features

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// Kafka skips the abort marker of a partition without a leader (apparently KAFKA-20734), so the next commit of the same
// producer ID also covers the aborted output. This test passes while that documented limit of exactly-once
// exists, and is listed as skipped once Kafka has fixed it. It uses plain kgo, because no client can prevent it.
func TestKafkaStillShowsOutputThatWasAbortedOffline(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	const offline = 3
	c := cluster.Start(t)
	output := harness.NewPlacedTopic(t, c, [][]int32{{offline}})
	ctx, cancel := context.WithTimeout(t.Context(), 2*harness.Patience)
	defer cancel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	newProducer := func() *kgo.Client {
		return harness.NewClient(t, c, kgo.TransactionalID(output), kgo.TransactionTimeout(harness.Patience), kgo.DefaultProduceTopic(output))
	}
	crashed := newProducer()
	must(crashed.BeginTransaction())
	must(crashed.ProduceSync(ctx, kgo.StringRecord("aborted")).FirstErr())

	restart := harness.Kill(t, c, offline)
	harness.LeadersOf(t, inspect.New(harness.NewClient(t, c)), output, func(rows []inspect.Partition) bool { return rows[0].Leader == nil })
	fence := func(ctx context.Context) error {
		producer := newProducer()
		defer producer.Close()
		_, _, err := producer.ProducerID(ctx)
		return err
	}
	// With the fault, the abort completes at once. Without it, it waits for the partition.
	duringOutage, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	for fence(duringOutage) != nil && duringOutage.Err() == nil {
		time.Sleep(time.Second)
	}
	restart()

	harness.Eventually(t, "the successor commits the output", func() (bool, string) {
		successor := newProducer()
		defer successor.Close()
		err := successor.BeginTransaction()
		if err == nil {
			err = successor.ProduceSync(ctx, kgo.StringRecord("committed")).FirstErr()
		}
		if err == nil {
			err = successor.EndTransaction(ctx, kgo.TryCommit)
		}
		return err == nil, fmt.Sprint(err)
	})

	reader := harness.NewClient(t, c, kgo.ConsumeTopics(output), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	fetches := reader.PollRecords(ctx, 1)
	must(fetches.Err())
	if first := string(fetches.Records()[0].Value); first != "aborted" {
		t.Skip("this version of Kafka hides the aborted output: name it in the limits of README.md, docs/library/exactly-once.md and package transact")
	}
}
