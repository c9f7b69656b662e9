package consume

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
)

const queueRoom, recordSize = 1 << 30, 284 // of which 100 bytes are on the wire

// queueOf returns a queue with one batch for each pair of offsets, from the first up to the second.
func queueOf(bounds ...int64) *recordQueue {
	q := &recordQueue{memory: buffer.New(queueRoom).NewAccount()}
	for pair := range slices.Chunk(bounds, 2) {
		records := polled(pair[0], pair[1]).Records
		q.push(records, kgo.EpochOffset{Offset: pair[1]}, recordSize*int64(len(records)), nil)
	}
	return q
}

// boundsOf is the inverse of queueOf.
func boundsOf(t *testing.T, q *recordQueue) (bounds []int64) {
	t.Helper()
	n := 0
	for _, b := range q.batches {
		bounds, n = append(bounds, b.records[0].Offset, b.next.Offset), n+int(b.next.Offset-b.records[0].Offset)
	}
	if q.count() != n || q.isEmpty() != (n == 0) {
		t.Errorf("got %d records in the batches %v, want %d", q.count(), bounds, n)
	}
	return bounds
}

func TestACallTakesAscendingRecordsWithinItsLimits(t *testing.T) {
	for name, c := range map[string]struct {
		queue  []int64
		limits batching
		want   int64 // records from offset 0
		full   bool
	}{
		"part of a batch":          {[]int64{0, 5}, batching{records: 3}, 3, true},
		"exactly the limit":        {[]int64{0, 2, 2, 4}, batching{records: 4}, 4, true},
		"across batches":           {[]int64{0, 2, 2, 5, 5, 9}, batching{records: 4}, 4, true},
		"below the limit":          {[]int64{0, 2, 2, 5}, batching{records: 6}, 5, false},
		"records override bytes":   {[]int64{0, 2, 2, 5}, batching{records: 6, bytes: 1}, 5, false},
		"below the bytes":          {[]int64{0, 2, 2, 5}, batching{bytes: 501}, 5, false},
		"exactly the bytes":        {[]int64{0, 2, 2, 5}, batching{bytes: 500}, 5, true},
		"above the bytes":          {[]int64{0, 2, 2, 5}, batching{bytes: 499}, 2, true},
		"one poll above the bytes": {[]int64{0, 5}, batching{bytes: 1}, 5, true},
		"the log lost records":     {[]int64{0, 5, 4, 8}, batching{records: 100}, 5, true},
	} {
		q := queueOf(c.queue...)
		n, full := q.measure(c.limits)
		measured := boundsOf(t, q)
		got := q.take(n).Records
		same := slices.EqualFunc(got, polled(0, c.want).Records, func(a, b *kgo.Record) bool { return a.Offset == b.Offset })
		if !same || full != c.full || !slices.Equal(measured, c.queue) {
			t.Errorf("%s: got %d records and full %t, want %d in order, still queued, and %t", name, len(got), full, c.want, c.full)
		}
	}
}

func TestRemovingRecordsGivesThePositionAfterThem(t *testing.T) {
	for _, c := range []struct {
		n         int
		position  int64
		left, use int64 // records, and the records that memory is still held for
	}{{1, 1, 4, 5}, {2, 2, 3, 3}, {4, 4, 1, 3}, {5, 7, 0, 0}} {
		q := queueOf(0, 2, 2, 5)
		q.pass(kgo.EpochOffset{Offset: 7}) // transaction markers
		taken := q.take(c.n)
		taken.Memory.Free()
		if got := taken.Next; got.Offset != c.position || int64(q.count()) != c.left || queueRoom-q.memory.Room(true) != c.use*recordSize {
			t.Errorf("%d removed: got position %d, %d records and %d bytes; want %d, %d and %d", c.n, got, q.count(), queueRoom-q.memory.Room(true), c.position, c.left, c.use*recordSize)
		}
	}
}

func TestOnlyTheLastEntryOfABatchPassesItsMarkers(t *testing.T) {
	q := queueOf(0, 2)
	q.pass(kgo.EpochOffset{Offset: 4})
	for offset, next := range []int64{1, 4} {
		held := queueRoom - q.memory.Room(true)
		e := q.take(1)
		e.Memory.Free()
		if e.Records[0].Offset != int64(offset) || e.Next.Offset != next || held != 2*recordSize {
			t.Errorf("got offset %d and position %d with %d bytes held, want %d, %d and the whole batch", e.Records[0].Offset, e.Next.Offset, held, offset, next)
		}
	}
	if !q.isEmpty() || q.memory.Room(true) != queueRoom {
		t.Errorf("got %d records and %d bytes in the end, want none", q.count(), queueRoom-q.memory.Room(true))
	}
}

func TestTruncationDropsOnlyQueuedRecords(t *testing.T) {
	for name, c := range map[string]struct {
		taken int
		from  int64
		want  []int64
	}{
		"nothing was lost":      {1, 9, []int64{1, 3, 3, 6, 6, 9}},
		"within the last batch": {1, 8, []int64{1, 3, 3, 6, 6, 8}},
		"a whole batch":         {1, 6, []int64{1, 3, 3, 6}},
		"across batches":        {1, 4, []int64{1, 3, 3, 4}},
		"everything":            {1, 0, nil},
		"two batches are taken": {6, 0, nil},
	} {
		q := queueOf(0, 3, 3, 6, 6, 9)
		taken := q.take(c.taken)
		if q.truncate(c.from); !slices.Equal(boundsOf(t, q), c.want) {
			t.Errorf("%s: got the batches %v, want %v", name, boundsOf(t, q), c.want)
		}
		taken.Memory.Free()
		if q.clear(); !q.isEmpty() || q.memory.Room(true) != queueRoom {
			t.Errorf("%s: got %d bytes in a cleared queue, want 0", name, queueRoom-q.memory.Room(true))
		}
	}
}

// Otherwise the worker would spin while no handler may be called.
func TestADueTimeIsTakenOnce(t *testing.T) {
	q, due := queueOf(0, 1), time.Unix(5, 0)
	q.waitUntil(due)
	if first, second := q.takeDue(), q.takeDue(); !first.Equal(due) || !second.IsZero() {
		t.Errorf("got %v and then %v, want %v and then zero", first, second, due)
	}
}
