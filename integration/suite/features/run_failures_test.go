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

// failuresFollowDecisions makes the handler fail on four records. One is skipped, one is dead-lettered before any
// later offset is committed, one stops the partition until it is resumed, and one ends Run.
func failuresFollowDecisions(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	const records, skipped, dead, stops, ends = 40, 5, 10, 15, 20
	topic, deadLetters, group := harness.NewTopic(t, c, 1), harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	harness.Produce(t, c, topic, records)
	var fixed atomic.Bool
	b := harness.NewRecordLog()
	b.Before = func(_ context.Context, r *kgo.Record) error {
		switch {
		case r.Offset == skipped, r.Offset == dead, r.Offset == stops && !fixed.Load(), r.Offset == ends:
			return fmt.Errorf("cannot handle %s", r.Value)
		}
		return nil
	}
	decisions := map[int64]member.Decision{skipped: member.Skip, dead: member.DeadLetter, stops: member.StopPartition, ends: member.StopMember}
	r := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) {
		cfg.GroupProtocol = protocol
		cfg.Attempts, cfg.Backoff = 2, func(int) time.Duration { return time.Millisecond }
		cfg.DeadLetterTopic = deadLetters
		cfg.OnFailure = func(_ context.Context, f member.Failure) member.Decision { return decisions[f.Records[0].Offset] }
	})
	harness.Eventually(t, "the partition is stopped", func() (bool, string) {
		h := r.Health()
		return h.State == member.HealthStalled && len(h.Stalled) == 1 && !h.Ready(), h.String()
	})
	at := func(want int64) {
		t.Helper()
		harness.Eventually(t, fmt.Sprintf("offset %d is committed", want), func() (bool, string) {
			sum := harness.CommittedSum(t, c, group)
			return sum == want, fmt.Sprint(sum)
		})
	}
	at(stops)
	for kind, offset := range map[member.EventKind]int64{member.EventSkipped: skipped, member.EventDeadLettered: dead} {
		if reported := r.All(kind); len(reported) != 1 || reported[0].Offset != offset {
			t.Errorf("%s: got %+v, want one event at offset %d", kind, reported, offset)
		}
	}
	reader := harness.NewClient(t, c, kgo.ConsumeTopics(deadLetters))
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	var set []*kgo.Record
	for len(set) == 0 && ctx.Err() == nil {
		set = reader.PollFetches(ctx).Records()
	}
	if len(set) != 1 || string(set[0].Value) != fmt.Sprint(dead) {
		t.Errorf("got %d dead-letter records, want only the failed record: %v", len(set), set)
	}
	fixed.Store(true)
	if !r.Resume(topic, 0) {
		t.Error("Resume returned false, want true")
	}
	r.AwaitReturn(t)
	var failure *member.Failure
	if !errors.As(r.Failed, &failure) || failure.Records[0].Offset != ends {
		t.Errorf("Run returned %v, want the Failure of the last failing record", r.Failed)
	}
	r.MustClose(t)
	at(ends)

	b.Before = nil
	next := harness.StartRunner(t, c, group, topic, b, func(cfg *member.Config) { cfg.GroupProtocol = protocol })
	b.AwaitDistinct(t, records-2) // except the skipped and the dead-lettered record
	next.MustClose(t)
	at(records)
	if twice := b.Redelivered(); len(twice) > 0 {
		t.Errorf("got the redelivered records %v, want none", twice)
	}
}

// newPartitionsAreConsumed creates a topic that matches the member's pattern, and adds partitions to another.
func newPartitionsAreConsumed(t *testing.T, c *cluster.Cluster, protocol member.GroupProtocol) {
	first, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	second := first + "-later"
	b := harness.NewRecordLog()
	r := harness.StartRunner(t, c, group, "^"+first+".*$", b, func(cfg *member.Config) {
		cfg.GroupProtocol = protocol
		cfg.Client = append(cfg.Client, kgo.ConsumeRegex(), kgo.MetadataMinAge(100*time.Millisecond), kgo.MetadataMaxAge(time.Second))
	})
	awaitOwned(t, []int{1}, r)
	admin := kadm.NewClient(harness.NewClient(t, c))
	if _, err := admin.CreateTopic(t.Context(), 2, -1, nil, second); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = admin.DeleteTopic(context.Background(), second) })
	awaitOwned(t, []int{3}, r)
	if _, err := admin.CreatePartitions(t.Context(), 2, first); err != nil {
		t.Fatal(err)
	}
	awaitOwned(t, []int{5}, r)
	harness.ProduceFrom(t, c, first, 0, 30)
	harness.ProduceFrom(t, c, second, 30, 30)
	b.AwaitDistinct(t, 60)
}
