package consume

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
)

// A recordQueue holds a partition's polled and unhandled records, oldest first. It outlives a run.
type recordQueue struct {
	batches []batch
	memory  buffer.Account
	lent    int       // how many of the oldest batches the worker may hold
	dueAt   time.Time // when the oldest record is due; zero if it does not wait
}

// A batch is the unhandled records that one poll returned for a partition.
type batch struct {
	records []*kgo.Record
	next    kgo.EpochOffset // the position once all are handled, past any transaction markers
	memory  *buffer.Allocation
	queued  time.Time
	wire    int64      // the approximate uncompressed size of its records in the fetch
	keys    []orderKey // of the leading records, with Config.OrderKey; only the oldest batch has any
}

// batching says how many queued records make one handler call.
type batching struct {
	records int           // at most; if 0, bytes is the limit
	bytes   int64         // at most, as sent without compression, unless one poll returned more
	wait    time.Duration // for a full batch, from when the oldest record was queued
}

func (q *recordQueue) isEmpty() bool { return len(q.batches) == 0 }

// oldest returns the oldest batch of a queue that is not empty.
func (q *recordQueue) oldest() *batch { return &q.batches[0] }

// count returns the number of records.
func (q *recordQueue) count() (n int) {
	for i := range q.batches {
		n += len(q.batches[i].records)
	}
	return n
}

// push appends records of the given total size. from is the response whose memory they share, or nil.
func (q *recordQueue) push(records []*kgo.Record, next kgo.EpochOffset, bytes int64, from *buffer.Response) {
	q.batches = append(q.batches, batch{
		records: records, next: next, memory: q.memory.Allocate(bytes, from), queued: time.Now(), wire: buffer.WireSize(bytes, len(records)),
	})
}

// pass makes next the position after the newest record.
func (q *recordQueue) pass(next kgo.EpochOffset) { q.batches[len(q.batches)-1].next = next }

// truncate drops records from an offset on, because kgo fetched that offset again: the log lost records that
// were polled, or begins elsewhere. Batches that the worker may hold stay.
func (q *recordQueue) truncate(from int64) {
	for last := len(q.batches) - 1; last >= max(q.lent, 1); last-- {
		b := &q.batches[last]
		keep := len(b.records)
		for keep > 0 && b.records[keep-1].Offset >= from {
			keep--
		}
		if keep == len(b.records) {
			return
		}
		if b.records = b.records[:keep]; keep > 0 {
			b.next = after(b.records[keep-1])
			return
		}
		q.memory.Free(b.memory)
		q.batches[last] = batch{}
		q.batches = q.batches[:last]
	}
}

// clear drops all records.
func (q *recordQueue) clear() {
	for _, b := range q.batches {
		q.memory.Free(b.memory)
	}
	q.batches, q.lent = nil, 0
}

// pop removes the oldest batch, without freeing its memory.
func (q *recordQueue) pop() {
	q.batches[0] = batch{}
	if q.batches = q.batches[1:]; q.isEmpty() {
		q.batches = nil
	}
	q.lent = max(q.lent-1, 0)
}

// measure returns how many batches and records the next call takes, and whether waiting could not add to them.
func (q *recordQueue) measure(limits batching) (batches, n int, full bool) {
	var bytes int64
	for i := range q.batches {
		b := &q.batches[i]
		bytes += b.wire
		if i > 0 && (b.records[0].Offset < q.batches[i-1].next.Offset || limits.records == 0 && bytes > limits.bytes) {
			return i, n, true // a call has ascending offsets, also after the log lost records
		}
		if n += len(b.records); limits.records > 0 && n >= limits.records {
			return i + 1, limits.records, true
		}
	}
	return len(q.batches), n, limits.records == 0 && bytes >= limits.bytes
}

// peek returns the oldest n records, which measure found in the given number of batches.
func (q *recordQueue) peek(batches, n int) []*kgo.Record {
	if batches == 1 {
		return slices.Clip(q.oldest().records[:n])
	}
	records := make([]*kgo.Record, 0, n)
	for _, b := range q.batches[:batches] {
		records = append(records, b.records[:min(len(b.records), n-len(records))]...)
	}
	return records
}

// lend notes that the worker holds records of the oldest batches.
func (q *recordQueue) lend(batches int) { q.lent = batches }

// remove removes the oldest n records, at least one, and returns the offset after the last one. The position
// is also past the transaction markers that follow it.
func (q *recordQueue) remove(n int) (end int64, position kgo.EpochOffset) {
	for n > 0 {
		b := q.oldest()
		if n < len(b.records) {
			position, b.records = after(b.records[n-1]), b.records[n:]
			return position.Offset, position
		}
		n -= len(b.records)
		end, position = after(b.records[len(b.records)-1]).Offset, b.next
		q.memory.Free(b.memory)
		q.pop()
	}
	return end, position
}

// removeEntry removes the oldest record for a window, which frees its share of the memory later.
func (q *recordQueue) removeEntry() entry {
	b := q.oldest()
	b.memory.Split(len(b.records))
	e := entry{record: b.records[:1:1], next: after(b.records[0]), memory: b.memory}
	if len(b.keys) > 0 {
		e.key, b.keys = b.keys[0], b.keys[1:]
	}
	if b.records = b.records[1:]; len(b.records) == 0 {
		e.next = b.next
		q.pop()
	}
	return e
}

// waitUntil notes when the oldest record is due.
func (q *recordQueue) waitUntil(due time.Time) { q.dueAt = due }

// takeDue returns the time of the last waitUntil, or zero, and forgets it.
func (q *recordQueue) takeDue() (due time.Time) {
	due, q.dueAt = q.dueAt, time.Time{}
	return due
}

// after returns the position to commit when r is handled.
func after(r *kgo.Record) kgo.EpochOffset {
	return kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
}
