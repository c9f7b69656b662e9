package consume

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
)

// add queues polled records, and reports whether fetching the partition has to pause.
func (p *partition) add(polled kgo.FetchPartition, from *buffer.Response) (pause bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != released && len(polled.Records) > 0 {
		p.offsets.polled(polled.Records[0].Offset)
	}
	if p.phase != open || p.gate.outOfRange != nil {
		return false
	}
	p.fetch.SetEnd(polled.HighWatermark)
	if len(polled.Records) == 0 || p.fetch.IsTrimmed() {
		return false
	}
	p.offsets.setUnknown(false)
	p.queue.truncate(polled.Records[0].Offset)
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
	if room := p.queue.memory.Room(); bytes > room && !from.MayOvershoot(blocked) {
		if keep, size := buffer.PrefixOver(records, room); keep < len(records) {
			records, bytes, next = records[:keep], size, after(records[keep-1])
			p.fetch.Trim(next)
		}
	}
	if from.Crowded() || blocked || p.retries != nil || p.fetch.IsTrimmed() {
		records, from = buffer.Copy(records), nil
	}
	if p.queue.isEmpty() {
		p.progress = time.Now()
	}
	p.queue.push(records, next, bytes, from)
	p.notify()
	return (p.fetch.IsTrimmed() || p.queue.memory.IsFull(blocked)) && p.fetch.SetPaused(true)
}

// isBlockedLocked reports whether the partition's records wait for the user.
func (p *partition) isBlockedLocked() bool { return p.gate.awaitsResume() || p.isStartingLocked() }

// isMarker reports whether the record only ends a transaction.
func isMarker(r *kgo.Record) bool { return r.Attrs.IsControl() }

// passLocked moves the position past offsets that hold nothing to handle, once everything before
// them is handled.
func (p *partition) passLocked(next kgo.EpochOffset) {
	switch {
	case !p.queue.isEmpty():
		p.queue.pass(next)
	case p.keys.isEmpty():
		p.offsets.pass(p.offsets.position.Offset, next)
	default:
		p.keys.entries[len(p.keys.entries)-1].next = next
	}
}

// dropLocked forgets all records that are not handled.
func (p *partition) dropLocked() {
	p.queue.clear()
	if p.keys != nil {
		for _, e := range p.keys.entries {
			p.queue.memory.Free(e.memory)
		}
	}
	p.keys.clear()
}

// next returns the records for the next handler call and leaves them in the queue. It returns nil
// if there are none, or if they have to wait; untilDue then says until when.
func (p *partition) next(limits batching) []*kgo.Record {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken = p.seeks.count
	p.queue.takeDue()
	if !p.mayHandleLocked() || p.queue.isEmpty() {
		return nil
	}
	batches, n, full := p.queue.measure(limits)
	partial := limits.wait > 0 && !full
	if p.drain.closing {
		if !p.drain.offer(partial) {
			return nil
		}
	} else if due := p.queue.oldest().queued.Add(limits.wait); partial && !p.fetch.IsPaused() && time.Now().Before(due) {
		p.queue.waitUntil(due)
		return nil
	}
	records := p.dueLocked(p.queue.peek(batches, n))
	if len(records) == 0 {
		return nil
	}
	p.queue.lend(batches)
	return records
}

// dueLocked takes the oldest records of the queue, and returns those before the first retry that is not due. If
// that leaves none, the queue waits for it. A wait counts from the fetch, so setting the clock does not change it.
func (p *partition) dueLocked(records []*kgo.Record) []*kgo.Record {
	if p.retries == nil {
		return records
	}
	now, n := time.Now(), 0
	for _, b := range p.queue.batches {
		for _, r := range b.records {
			if n == len(records) {
				return records
			}
			if due := b.queued.Add(max(p.retries.Until(r, b.queued), 0)); due.After(now) {
				if n == 0 {
					p.queue.waitUntil(due)
				}
				return records[:n]
			}
			n++
		}
	}
	return records
}

// errNotDue tells the watchdog that a worker waits until a record is due.
var errNotDue = errors.New("the record is not due")

// untilDue returns a channel that fires when the oldest record may be due, or nil if none waits. The wait
// is not a stall until the worker calls over.
func (p *partition) untilDue() (due <-chan time.Time, over func()) {
	p.mu.Lock()
	at := p.queue.takeDue() // or the worker would spin while no handler may be called
	if !at.IsZero() {
		p.progress = at
	}
	p.mu.Unlock()
	if at.IsZero() {
		return nil, func() {}
	}
	return time.After(time.Until(at)), p.waitFor(errNotDue)
}

// handled removes the oldest n records from the queue, and reports whether fetching may resume.
func (p *partition) handled(n int) (resume bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n == 0 || p.queue.isEmpty() || p.taken != p.seeks.count {
		return false
	}
	if p.call != nil {
		p.call.counted = true
	}
	p.offsets.pass(p.queue.remove(n))
	return p.resumeLocked()
}

// resumeLocked ends a pause of fetching if there is room again, and reports whether it did.
func (p *partition) resumeLocked() bool {
	return p.fetch.IsPaused() && p.gate.stopped == nil && p.queue.memory.MayResume(p.isBlockedLocked(), len(p.queue.batches) == 1 && p.keys == nil) && p.fetch.SetPaused(false)
}
