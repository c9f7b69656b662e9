package features

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
	"github.com/groupkit/groupkit/member"
)

// A writeCounts is a store that counts the successful writes of each offset. Only one goroutine may use it.
type writeCounts map[int64]int

func (w writeCounts) repeats() (n int) {
	for _, count := range w {
		n += count - 1
	}
	return n
}

// consumeBacklog runs a member with a dead-letter topic until it has committed one partition with that many records.
func consumeBacklog(t *testing.T, records int, handler member.Handler) {
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, 1), harness.UniqueName(t, "group")
	harness.Produce(t, c, topic, records)
	m, err := member.New(member.Config{
		Group: group, Topics: []string{topic}, DeadLetterTopic: harness.NewTopic(t, c, 1),
		Client: []kgo.Opt{kgo.SeedBrokers(c.Seeds()...), harness.LongSession},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	returned := make(chan error, 1)
	go func() { returned <- m.RunUntil(ctx, handler) }()
	defer func() {
		stop()
		if err := <-returned; err != nil {
			t.Errorf("RunUntil returned %v, want nil", err)
		}
	}()
	harness.Eventually(t, "all records are committed", func() (bool, string) {
		sum := harness.CommittedSum(t, c, group)
		return sum == int64(records), fmt.Sprint(sum)
	})
}

// The whole backlog always contains a failure.
func TestFailingCallsOfABatchHandlerGetSmaller(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	stored, writes := writeCounts{}, 0
	consumeBacklog(t, 5000, func(_ context.Context, records []*kgo.Record) error {
		for range records {
			writes++
			if writes%1000 == 0 {
				return errors.New("a write timed out")
			}
		}
		for _, r := range records {
			stored[r.Offset]++
		}
		return nil
	})
	if len(stored) != 5000 || stored.repeats() > 0 {
		t.Errorf("got %d stored records with %d repeats, want 5000 with none", len(stored), stored.repeats())
	}
}

func TestFailingCallsLoseOnlyTheRecordWhoseErrorIsSwallowed(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	stored := writeCounts{}
	each := member.Each(func(_ context.Context, r *kgo.Record) error {
		switch r.Offset {
		case 300:
			return errors.New("a bad record")
		case 600:
			panic("a bug")
		}
		stored[r.Offset]++
		return nil
	})
	consumeBacklog(t, 1000, func(ctx context.Context, records []*kgo.Record) error {
		defer func() { _ = recover() }()
		_ = each(ctx, records)
		return nil
	})
	if len(stored) != 998 {
		t.Errorf("got %d stored records, want 998", len(stored))
	}
}

// Repeats may take as long as the wrapper, which includes any pause of a busy machine. Tests in virtual time have
// the exact limit.
func TestFailingCallsOfACheapWrapperRepeatFewRecords(t *testing.T) {
	cluster.Full(t)
	t.Parallel()
	stored := writeCounts{}
	each := member.Each(func(_ context.Context, r *kgo.Record) error {
		time.Sleep(time.Millisecond)
		if r.Offset%10 == 9 {
			return member.Permanent(errors.New("a bad record"))
		}
		stored[r.Offset]++
		return nil
	})
	consumeBacklog(t, 5000, func(ctx context.Context, records []*kgo.Record) error {
		if err := each(ctx, records); err != nil {
			return fmt.Errorf("handling orders: %w", err)
		}
		return nil
	})
	t.Logf("%d repeats", stored.repeats())
	if len(stored) != 4500 || stored.repeats() > 2000 {
		t.Errorf("got %d stored records with %d repeats, want 4500 with at most 2000", len(stored), stored.repeats())
	}
}
