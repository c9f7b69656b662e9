package features

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// Producing a record overwrites its partition and offset with those in the output topic.
func TestAHandlerThatForwardsItsRecordsLosesNone(t *testing.T) {
	t.Parallel()
	copyThroughARestart(t, func(client *kgo.Client, output string, work func()) member.Handler {
		return func(ctx context.Context, records []*kgo.Record) error {
			for _, r := range records {
				work()
				r.Topic = output
				client.Produce(ctx, r, nil)
			}
			return nil
		}
	})
}

// The error comes after Each has finished one part, whose records are not a prefix of the batch.
func TestAWrapperThatSplitsItsBatchLosesNoRecord(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	var failed atomic.Bool
	copyThroughARestart(t, func(client *kgo.Client, output string, work func()) member.Handler {
		each := member.Each(func(ctx context.Context, r *kgo.Record) error {
			if work(); r.Offset%2 == 1 && !failed.Swap(true) {
				return errors.New("not now")
			}
			client.Produce(ctx, &kgo.Record{Topic: output, Value: r.Value}, nil)
			return nil
		})
		return func(ctx context.Context, records []*kgo.Record) error {
			var parts [2][]*kgo.Record
			for _, r := range records {
				parts[r.Offset%2] = append(parts[r.Offset%2], r)
			}
			for _, part := range parts {
				if err := each(ctx, part); err != nil {
					return err
				}
			}
			return nil
		}
	})
	if !failed.Load() {
		t.Error("the handler never failed, want one error")
	}
}

// copyThroughARestart restarts a member that has a backlog while more records arrive. Its handler must call work for
// each record, and copy the value to the output topic. Every value must be there once it is committed.
func copyThroughARestart(t *testing.T, handler func(client *kgo.Client, output string, work func()) member.Handler) {
	const backlog, some = 800, 100
	c := cluster.Shared(t)
	input, output, group := harness.NewTopic(t, c, 2), harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	harness.ProduceFrom(t, c, input, -backlog, backlog)
	harness.ProduceFrom(t, c, output, -2*backlog, 50) // so that its offsets are ahead of the input's
	written := startPacedWriter(t, c, input, 10*time.Millisecond)

	// run runs a member until it has handled some records and await has returned.
	run := func(await func()) {
		m, err := member.New(member.Config{
			Group: group, Topics: []string{input}, MaxBatch: 20, CommitInterval: 50 * time.Millisecond,
			Client: []kgo.Opt{kgo.SeedBrokers(c.Seeds()...), harness.LongSession},
		})
		if err != nil {
			t.Fatal(err)
		}
		var worked atomic.Int64
		ctx, stop := context.WithCancel(t.Context())
		returned := make(chan error, 1)
		go func() {
			returned <- m.RunUntil(ctx, handler(m.Client(), output, func() {
				time.Sleep(2 * time.Millisecond)
				worked.Add(1)
			}))
		}()
		defer func() {
			stop()
			if err := <-returned; err != nil {
				t.Errorf("RunUntil returned %v, want nil", err)
			}
		}()
		harness.Eventually(t, "the member handles records", func() (bool, string) {
			return worked.Load() >= some, fmt.Sprint(worked.Load())
		})
		await()
	}
	run(func() {})
	run(func() {
		harness.Eventually(t, "all records are committed", func() (bool, string) {
			sum := harness.CommittedSum(t, c, group)
			return sum >= int64(backlog+written()), fmt.Sprint(sum)
		})
	})
	if got, want := harness.CommittedSum(t, c, group), int64(backlog+written()); got != want {
		t.Errorf("the committed offsets add up to %d, want %d", got, want)
	}

	reader := harness.NewClient(t, c, kgo.ConsumeTopics(output))
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	ends, err := kadm.NewClient(reader).ListEndOffsets(ctx, output)
	if err = errors.Join(err, ends.Error()); err != nil {
		t.Fatal(err)
	}
	copied := map[string]bool{}
	for next := int64(0); next < ends[output][0].Offset; {
		fetches := reader.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { copied[string(r.Value)], next = true, r.Offset+1 })
	}
	var lost []int
	for value := -backlog; value < written(); value++ {
		if !copied[fmt.Sprint(value)] {
			lost = append(lost, value)
		}
	}
	if len(lost) > 0 {
		t.Errorf("the output lacks %d of %d records, want none: %v", len(lost), backlog+written(), lost)
	}
}
