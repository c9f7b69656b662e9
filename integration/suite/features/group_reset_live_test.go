package features

import (
	"context"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/act"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// The test resets three running members under maximum produce load. Every record from the new
// offset is redelivered, and none is skipped.
func TestAGroupIsResetUnderLoad(t *testing.T) {
	cluster.Full(t) // it keeps all brokers busy
	t.Parallel()
	const partitions, to = 6, 5
	c := cluster.Shared(t)
	topic, group := harness.NewTopic(t, c, partitions), harness.UniqueName(t, "group")
	var mu sync.Mutex
	var handled [partitions]map[int64]int
	total := 0
	for i := range handled {
		handled[i] = map[int64]int{}
	}
	var members []*harness.Runner
	for range 3 {
		members = append(members, harness.StartHandler(t, c, group, topic, harness.UniqueName(t, "runner"), nil, func(_ context.Context, record *kgo.Record) error {
			mu.Lock()
			defer mu.Unlock()
			handled[record.Partition][record.Offset]++
			total++
			return nil
		}))
	}
	awaitOwned(t, []int{2, 2, 2}, members...)
	stop := startWriter(t, c, topic)
	more := func(n int) {
		t.Helper()
		mu.Lock()
		from := total
		mu.Unlock()
		harness.Eventually(t, "more records are handled", func() (bool, string) {
			mu.Lock()
			defer mu.Unlock()
			return total >= from+n, ""
		})
	}
	more(30 * partitions)

	actor := act.New(harness.NewClient(t, c))
	move := func(plan func(context.Context) (inspect.Answer[*act.Reset], error)) (reset act.Reset, before act.SavedOffsets) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
		defer cancel()
		answer, err := plan(ctx)
		if err == nil {
			answer, err = actor.PlanLive(ctx, answer)
		}
		if err == nil {
			answer, err = actor.ResetLive(ctx, answer, func(now act.SavedOffsets) error { before = now; return nil })
		}
		if err != nil || len(answer.Errors) > 0 {
			t.Fatal(err, answer.Errors)
		}
		return *answer.Data, before
	}
	reset, before := move(func(ctx context.Context) (inspect.Answer[*act.Reset], error) {
		return actor.PlanReset(ctx, group, act.ToOffset(to))
	})
	more(30 * partitions)
	move(func(ctx context.Context) (inspect.Answer[*act.Reset], error) { return actor.PlanUndo(ctx, before) })
	written := stop()
	harness.Eventually(t, "all records are committed", func() (bool, string) { return harness.CommittedSum(t, c, group) == int64(written), "" })
	awaitOwned(t, []int{2, 2, 2}, members...)

	mu.Lock()
	defer mu.Unlock()
	all := 0
	for _, row := range reset.Partitions {
		all += len(handled[row.Partition])
		if row.From == nil || row.From.Offset <= to || !row.Done {
			t.Errorf("partition %d: got %+v, want a completed reset from a later offset", row.Partition, row)
			continue
		}
		for offset, times := range handled[row.Partition] {
			if offset >= to && offset < row.From.Offset && times < 2 {
				t.Errorf("partition %d: offset %d was handled %d times, want at least 2 after a reset from %s to %d", row.Partition, offset, times, row.From, to)
			}
			if offset < to && times != 1 {
				t.Errorf("partition %d: offset %d precedes the reset and was handled %d times, want 1", row.Partition, offset, times)
			}
		}
	}
	if all != written {
		t.Errorf("got %d handled records, want %d", all, written)
	}
}
