package simulate

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member"
)

// A ledger counts how often each record was handled, by any member.
type ledger struct {
	mu      sync.Mutex
	handled map[int32]map[int64]int // by partition and offset

	longestWait time.Duration // from producing a record until it was first handled
}

// handler returns a handler that counts records in order, and takes the given time for each.
func (l *ledger) handler(takes time.Duration) member.Handler {
	return member.Each(func(ctx context.Context, r *kgo.Record) error {
		select {
		case <-time.After(takes):
		case <-ctx.Done():
			return ctx.Err()
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.handled == nil {
			l.handled = map[int32]map[int64]int{}
		}
		if l.handled[r.Partition] == nil {
			l.handled[r.Partition] = map[int64]int{}
		}
		if l.handled[r.Partition][r.Offset] == 0 {
			l.longestWait = max(l.longestWait, time.Since(r.Timestamp))
		}
		l.handled[r.Partition][r.Offset]++
		return nil
	})
}

// has reports whether a record was handled.
func (l *ledger) has(partition int32, offset int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.handled[partition][offset] > 0
}

// takeLongestWait returns the longest wait of the records that were handled since the previous call.
func (l *ledger) takeLongestWait() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	longest := l.longestWait
	l.longestWait = 0
	return longest
}

// counts returns how many records of "t" there are, were never handled, and were handled
// repeatedly.
func (l *ledger) counts(c *Cluster) (total, missing, redelivered int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, p := range c.PartitionInfos("t") {
		for offset := range p.HighWatermark {
			total++
			switch n := l.handled[p.Partition][offset]; {
			case n == 0:
				missing++
			case n > 1:
				redelivered++
			}
		}
	}
	return total, missing, redelivered
}

// awaitHandled waits until every record was handled. More may be produced meanwhile.
func (l *ledger) awaitHandled(t *T, c *Cluster) (total, redelivered int) {
	t.Helper()
	await(t, "all records are handled", func() (bool, string) {
		var missing int
		total, missing, redelivered = l.counts(c)
		return total > 0 && missing == 0, fmt.Sprintf("%d of %d are missing", missing, total)
	})
	return total, redelivered
}

// awaitOwned waits until each member owns want partitions.
func awaitOwned(t *T, want int, members ...*Member) {
	t.Helper()
	await(t, fmt.Sprintf("%d members have %d partitions each", len(members), want), func() (bool, string) {
		var have []int
		even := true
		for _, m := range members {
			n := m.Health().Owned
			have, even = append(have, n), even && n == want
		}
		return even, fmt.Sprint(have)
	})
}
