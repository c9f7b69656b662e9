package member

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A batch is the unhandled records that one poll returned for a partition.
type batch struct {
	records []*kgo.Record
	next    kgo.EpochOffset // the position once all are handled, past any transaction markers
	memory  *allocation
	queued  time.Time
	wire    int64 // about what all of its records took in the fetch, without compression
}

// add queues polled records, and reports whether fetching the partition has to pause.
func (p *partition) add(polled kgo.FetchPartition, from *response) (pause bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.begins != nil && p.phase != gone && len(polled.Records) > 0 {
		// kgo found out where it begins.
		p.position, p.begins = kgo.EpochOffset{Epoch: -1, Offset: polled.Records[0].Offset}, nil
	}
	if p.phase != open || p.outOfRange != nil {
		return false
	}
	p.highest = polled.HighWatermark
	if len(polled.Records) == 0 || p.trimmedAt != nil {
		return false
	}
	p.forgotten = false
	p.truncateLocked(polled.Records[0].Offset)
	next := after(polled.Records[len(polled.Records)-1])
	records, bytes := polled.Records[:0], int64(0)
	for _, r := range polled.Records {
		size := sizeOf(r)
		from.bytes += size
		if (p.markers || !isMarker(r)) && !p.isOfOthers(r) {
			records, bytes = append(records, r), bytes+size
		}
	}
	if len(records) == 0 {
		p.passLocked(next)
		return false
	}
	blocked := p.isBlockedLocked()
	if room := p.buffer.share.Load() - p.bytes; bytes > room && !from.mayOvershoot(blocked) {
		if keep, size := prefixOver(records, room); keep < len(records) {
			records, bytes, next = records[:keep], size, after(records[keep-1])
			p.trimmedAt, p.expected = new(next), next.Offset
		}
	}
	if from.crowded || blocked || p.retries != nil || p.trimmedAt != nil {
		records, from = copyRecords(records), nil
	}
	now := time.Now()
	if len(p.queue) == 0 {
		p.progress = now
	}
	wire := bytes - int64(len(records))*(recordBytes-wireOverhead)
	p.queue = append(p.queue, batch{records: records, next: next, memory: p.allocateLocked(bytes, from), queued: now, wire: wire})
	p.notify()
	if !p.paused && (p.trimmedAt != nil || p.bytes > p.buffer.limit(blocked)) {
		p.paused = true
		return true
	}
	return false
}

// prefixOver returns the length and size of the shortest prefix of records that exceeds room.
func prefixOver(records []*kgo.Record, room int64) (n int, size int64) {
	for n < len(records) && (n == 0 || size <= room) {
		size += sizeOf(records[n])
		n++
	}
	return n, size
}

// isBlockedLocked reports whether the partition's records wait for the user.
func (p *partition) isBlockedLocked() bool { return p.suspended || p.stopped != nil }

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
		p.freeLocked(b.memory)
		p.queue[last] = batch{}
		p.queue = p.queue[:last]
	}
}

// dropLocked forgets all records that are not handled.
func (p *partition) dropLocked() {
	for _, b := range p.queue {
		p.freeLocked(b.memory)
	}
	if p.keys != nil {
		for _, e := range p.keys.entries {
			p.freeLocked(e.memory)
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

// wireOverhead is about what a record takes in a fetch beside its payload.
const wireOverhead = 16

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
	} else if due := p.queue[0].queued.Add(limits.wait); partial && !p.paused && time.Now().Before(due) {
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
		p.freeLocked(first.memory)
		p.popLocked()
	}
	return p.resumeLocked()
}

// resumeLocked ends a pause if there is room to fetch again, and reports whether it did.
func (p *partition) resumeLocked() bool {
	if !p.paused || p.stopped != nil {
		return false
	}
	b := p.buffer
	limit := b.limit(p.isBlockedLocked())
	// Memory is freed a batch at a time, so the last batch may exceed half the limit until the
	// handler is idle. Close to trimming, an earlier fetch would only be dropped.
	last := len(p.queue) == 1 && p.keys == nil && b.queued.Load() <= b.size+b.size/4
	p.paused = p.bytes > limit || p.bytes > limit/2 && !last
	return !p.paused
}

// after returns the position to commit when r is handled.
func after(r *kgo.Record) kgo.EpochOffset {
	return kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
}
