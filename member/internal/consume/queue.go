package consume

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
)

// A batch is the unhandled records that one poll returned for a partition.
type batch struct {
	records []*kgo.Record
	next    kgo.EpochOffset // the position once all are handled, past any transaction markers
	memory  *buffer.Allocation
	queued  time.Time
	wire    int64 // the approximate uncompressed size of its records in the fetch
}

// add queues polled records, and reports whether fetching the partition has to pause.
func (p *partition) add(polled kgo.FetchPartition, from *buffer.Response) (pause bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.unresolved != nil && p.phase != released && len(polled.Records) > 0 {
		// kgo has resolved the start offset.
		p.position, p.unresolved = kgo.EpochOffset{Epoch: -1, Offset: polled.Records[0].Offset}, nil
	}
	if p.phase != open || p.outOfRange != nil {
		return false
	}
	p.highest = polled.HighWatermark
	if len(polled.Records) == 0 || p.trimmedAt != nil {
		return false
	}
	p.unknownTopic = false
	p.truncateLocked(polled.Records[0].Offset)
	next := after(polled.Records[len(polled.Records)-1])
	span := next.Offset - polled.Records[0].Offset // includes aborted records
	records, bytes := polled.Records[:0], int64(0)
	for _, r := range polled.Records {
		size := buffer.SizeOf(r)
		from.Add(size)
		if (p.markers || !isMarker(r)) && (p.retries == nil || !p.retries.IsForeign(r)) {
			records, bytes = append(records, r), bytes+size
		}
	}
	p.polled, p.kept = p.polled+span, p.kept+int64(len(records))
	if len(records) == 0 {
		p.passLocked(next)
		return false
	}
	blocked := p.isBlockedLocked()
	if room := p.memory.Room(); bytes > room && !from.MayOvershoot(blocked) {
		if keep, size := buffer.PrefixOver(records, room); keep < len(records) {
			records, bytes, next = records[:keep], size, after(records[keep-1])
			p.trimmedAt, p.expected = new(next), next.Offset
		}
	}
	if from.Crowded() || blocked || p.retries != nil || p.trimmedAt != nil {
		records, from = buffer.Copy(records), nil
	}
	now := time.Now()
	if len(p.queue) == 0 {
		p.progress = now
	}
	wire := buffer.WireSize(bytes, len(records))
	p.queue = append(p.queue, batch{records: records, next: next, memory: p.memory.Allocate(bytes, from), queued: now, wire: wire})
	p.notify()
	if !p.fetchPaused && (p.trimmedAt != nil || p.memory.IsFull(blocked)) {
		p.fetchPaused = true
		return true
	}
	return false
}

// isBlockedLocked reports whether the partition's records wait for the user.
func (p *partition) isBlockedLocked() bool { return p.paused || p.stopped != nil || p.opening != nil }

// isMarker reports whether the record only ends a transaction.
func isMarker(r *kgo.Record) bool { return r.Attrs.IsControl() }

// passLocked moves the position past offsets that hold nothing to handle, once everything before
// them is handled.
func (p *partition) passLocked(next kgo.EpochOffset) {
	switch {
	case len(p.queue) > 0:
		p.queue[len(p.queue)-1].next = next
	case p.keys.isEmpty():
		p.position = next
	default:
		p.keys.entries[len(p.keys.entries)-1].next = next
	}
}

// truncateLocked drops queued records from an offset on, because kgo fetched that offset again: the
// log lost records that were polled, or begins elsewhere. Batches that the worker may hold stay.
func (p *partition) truncateLocked(from int64) {
	for last := len(p.queue) - 1; last >= max(p.lent, 1); last-- {
		b := &p.queue[last]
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
		p.memory.Free(b.memory)
		p.queue[last] = batch{}
		p.queue = p.queue[:last]
	}
}

// dropLocked forgets all records that are not handled.
func (p *partition) dropLocked() {
	for _, b := range p.queue {
		p.memory.Free(b.memory)
	}
	if p.keys != nil {
		for _, e := range p.keys.entries {
			p.memory.Free(e.memory)
		}
	}
	p.keys.clear()
	p.queue, p.lent = nil, 0
}

// popLocked removes the oldest batch from the queue.
func (p *partition) popLocked() {
	p.queue[0] = batch{}
	if p.queue = p.queue[1:]; len(p.queue) == 0 {
		p.queue = nil
	}
	p.lent = max(p.lent-1, 0)
}

// batching says how many queued records make one handler call.
type batching struct {
	records int           // at most; if 0, bytes is the limit
	bytes   int64         // at most, as sent without compression, unless one poll returned more
	wait    time.Duration // for a full batch, from when the oldest record was queued
}

// next returns the records for the next handler call and leaves them in the queue. It returns nil
// if there are none, or if they have to wait; dueAt then says until when.
func (p *partition) next(limits batching) []*kgo.Record {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken, p.dueAt = p.seeks, time.Time{}
	if !p.mayHandleLocked() || len(p.queue) == 0 {
		return nil
	}
	batches, n, full := p.measureLocked(limits)
	partial := limits.wait > 0 && !full
	if p.closing {
		if p.lastBatch = partial && !p.drained; !p.lastBatch {
			return nil
		}
	} else if due := p.queue[0].queued.Add(limits.wait); partial && !p.fetchPaused && time.Now().Before(due) {
		p.dueAt = due
		return nil
	}
	records := p.queue[0].records
	if batches > 1 {
		records = make([]*kgo.Record, 0, n)
		for _, b := range p.queue[:batches] {
			records = append(records, b.records[:min(len(b.records), n-len(records))]...)
		}
	}
	if records = p.dueLocked(slices.Clip(records[:n])); len(records) == 0 {
		return nil
	}
	p.lent = batches
	return records
}

// measureLocked returns how many batches and records the next call takes, and whether waiting
// could not add to them.
func (p *partition) measureLocked(limits batching) (batches, n int, full bool) {
	var bytes int64
	for i := range p.queue {
		b := &p.queue[i]
		bytes += b.wire
		if i > 0 && (b.records[0].Offset < p.queue[i-1].next.Offset || limits.records == 0 && bytes > limits.bytes) {
			return i, n, true // a call has ascending offsets, also after the log lost records
		}
		if n += len(b.records); limits.records > 0 && n >= limits.records {
			return i + 1, limits.records, true
		}
	}
	return len(p.queue), n, limits.records == 0 && bytes >= limits.bytes
}

// dueLocked returns the records before the first retry that is not due. If that leaves none, it sets dueAt.
func (p *partition) dueLocked(records []*kgo.Record) []*kgo.Record {
	if p.retries == nil {
		return records
	}
	now := time.Now()
	for i, r := range records {
		if wait := p.retries.Until(r, now); wait > 0 {
			if i == 0 {
				p.dueAt = now.Add(wait)
			}
			return records[:i]
		}
	}
	return records
}

// clockInterval is how often a waiting worker reads the wall clock, which may be set meanwhile.
const clockInterval = time.Minute

// errNotDue tells the watchdog that a worker waits for dueAt.
var errNotDue = errors.New("the record is not due")

// untilDue returns a channel that fires when the oldest record may be due, or nil if none waits. The wait
// is not a stall until the worker calls over.
func (p *partition) untilDue() (due <-chan time.Time, over func()) {
	p.mu.Lock()
	at := p.dueAt
	p.dueAt = time.Time{} // or the worker would spin while no handler may be called
	if !at.IsZero() {
		p.progress = at
	}
	p.mu.Unlock()
	if at.IsZero() {
		return nil, func() {}
	}
	return time.After(min(time.Until(at), clockInterval)), p.waitFor(errNotDue)
}

// handled removes the oldest n records from the queue, and reports whether fetching may resume.
func (p *partition) handled(n int) (resume bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n == 0 || len(p.queue) == 0 || p.taken != p.seeks {
		return false
	}
	if p.call != nil {
		p.call.counted = true
	}
	for n > 0 {
		first := &p.queue[0]
		if n < len(first.records) {
			p.position, first.records = after(first.records[n-1]), first.records[n:]
			break
		}
		n -= len(first.records)
		p.position = first.next
		p.memory.Free(first.memory)
		p.popLocked()
	}
	return p.resumeLocked()
}

// resumeLocked ends a pause of fetching if there is room again, and reports whether it did.
func (p *partition) resumeLocked() bool {
	if !p.fetchPaused || p.stopped != nil || !p.memory.MayResume(p.isBlockedLocked(), len(p.queue) == 1 && p.keys == nil) {
		return false
	}
	p.fetchPaused = false
	return true
}

// after returns the position to commit when r is handled.
func after(r *kgo.Record) kgo.EpochOffset {
	return kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
}
