package member

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/goroutine"
)

type topicPartition struct {
	topic     string
	partition int32
}

// A phase is where a partition stands between being assigned and being given up.
type phase int

const (
	open     phase = iota // records are taken and handled
	draining              // no record is begun; what was handled may be committed
	gone                  // given up, nothing of it may be committed any more
)

// partition is one partition of this member for as long as it has it: from
// OnPartitionsAssigned until it was revoked or lost. When it is assigned again, that is
// another one.
type partition struct {
	topicPartition
	lane

	// wake has the worker look again: records, a phase, a fence.
	wake chan struct{} // capacity 1
	over chan struct{} // closed when the phase is no longer open

	mu    sync.Mutex
	phase phase

	// queue holds what was polled and not handled, the oldest first. It outlives
	// a Run.
	queue  []batch
	bytes  int64 // that the records in queue take
	paused bool  // not fetched, for queue is full or the partition is stopped

	keys *window // what is handled by key; nil without ByKey

	retries *retryTopic // what its topic is; nil if it is no retry topic
	group   string      // of the member
	dueAt   time.Time   // when to look again for what is due; zero if nothing waits for its time

	suspended bool          // by Pause: no record is begun
	seeks     int           // how often Seek moved the partition
	moved     chan struct{} // closed, and replaced, by the next Seek

	released   int     // calls that stalled and were ended for it, see StallRelease and StallLeave, and have not returned
	stopped    error   // why nothing is handled: OnFailure chose so
	outOfRange error   // why nothing is handled and Run ends, see OutOfRangeStop
	last       *worker // nil when there was none

	called, each atomic.Bool // whether the handler was called, and was made by Each then; see Monitor

	markers   bool            // the handler gets the markers of transactions too
	position  kgo.EpochOffset // behind what was handled; -1 before that
	committed kgo.EpochOffset // the last position that a commit was answered for
	forgotten bool            // a commit was answered that there is no such topic, and no record has come since
	deleted   bool            // its topic was deleted; a commit would count for a new one of that name
	begins    *beginning      // while it is not known where the partition begins, of which the group has no offset
	expected  int64           // the offset that is polled next, -1 if that is not known
	highest   int64           // the high watermark at the last poll, -1 before that
}

// What a record and a header take beside the bytes in them, about: a record may have none.
const (
	recordBytes = 200
	headerBytes = 40
)

// batch is what one poll brought of a partition, and was not handled.
type batch struct {
	records []*kgo.Record
	next    kgo.EpochOffset // the position once all of them are handled: behind markers of transactions too
	bytes   int64           // of all that was polled with them
	polled  *pollCount      // ByKey: nil before the first of them is taken
}

func newPartition(tp topicPartition) *partition {
	none := kgo.EpochOffset{Epoch: -1, Offset: -1}
	p := &partition{topicPartition: tp, wake: make(chan struct{}, 1), over: make(chan struct{}), moved: make(chan struct{}), position: none, committed: none, expected: -1, highest: -1}
	p.lane.of = p
	return p
}

// notify has the worker look again.
func (p *partition) notify() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// add takes what was polled and reports whether the queue now holds more than the share,
// so that fetching has to pause.
func (p *partition) add(polled kgo.FetchPartition, share int64) (pause bool) {
	bytes := int64(len(polled.Records)) * recordBytes
	markers := false
	for _, r := range polled.Records {
		markers = markers || isMarker(r)
		bytes += int64(len(r.Key) + len(r.Value))
		for i := range r.Headers {
			bytes += headerBytes + int64(len(r.Headers[i].Key)+len(r.Headers[i].Value))
		}
	}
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
	if len(polled.Records) == 0 {
		return false
	}
	p.forgotten = false
	p.truncateLocked(polled.Records[0].Offset)
	next := behind(polled.Records[len(polled.Records)-1])
	records := polled.Records
	if markers && !p.markers {
		records = slices.DeleteFunc(records, isMarker)
	}
	if p.retries != nil {
		records = slices.DeleteFunc(records, p.isOfOthers)
	}
	if len(records) == 0 {
		p.passLocked(next)
		return false
	}
	if len(p.queue) == 0 {
		p.progress = time.Now()
	}
	p.queue = append(p.queue, batch{records: records, next: next, bytes: bytes})
	p.bytes += bytes
	p.notify()
	if p.bytes > share && !p.paused {
		p.paused = true
		return true
	}
	return false
}

// isMarker reports whether the record only ends a transaction.
func isMarker(r *kgo.Record) bool { return r.Attrs.IsControl() }

// passLocked moves the position behind offsets that hold nothing to handle, once
// everything before them is handled.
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

// truncateLocked drops what waits from an offset on, because kgo fetched that anew: the log
// lost records that were polled, or begins elsewhere. What the worker may be at stays.
func (p *partition) truncateLocked(from int64) {
	for last := len(p.queue) - 1; last > 0; last-- {
		b := &p.queue[last]
		keep := len(b.records)
		for keep > 0 && b.records[keep-1].Offset >= from {
			keep--
		}
		if keep == len(b.records) {
			return
		}
		if b.records = b.records[:keep]; keep > 0 {
			b.next = behind(b.records[keep-1])
			return
		}
		p.bytes -= b.bytes
		p.queue[last] = batch{}
		p.queue = p.queue[:last]
	}
}

// next returns the oldest records, at most so many, without taking them out of the
// queue, and nil when there are none or they are not to be handled.
func (p *partition) next(most int) []*kgo.Record {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.taken, p.dueAt = p.seeks, time.Time{}
	if !p.mayHandleLocked() || len(p.queue) == 0 {
		return nil
	}
	records := p.queue[0].records
	if most > 0 && len(records) > most {
		records = records[:most]
	}
	if records = p.dueLocked(records); len(records) == 0 {
		return nil
	}
	return records
}

// mayHandleLocked reports whether a handler may be called.
func (p *partition) mayHandleLocked() bool {
	return p.phase == open && p.stopped == nil && p.outOfRange == nil && p.released == 0 && !p.suspended
}

// handled takes the oldest n records out of the queue, and reports whether there is room
// to fetch again.
func (p *partition) handled(n int, share int64) (resume bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n == 0 || len(p.queue) == 0 || p.taken != p.seeks {
		return false
	}
	first := &p.queue[0]
	p.position = behind(first.records[n-1])
	if p.call != nil {
		p.call.counted = true
	}
	if first.records = first.records[n:]; len(first.records) == 0 {
		p.position = first.next
		p.bytes -= first.bytes
		p.queue[0] = batch{}
		if p.queue = p.queue[1:]; len(p.queue) == 0 {
			p.queue = nil
		}
	}
	return p.resumeLocked(share)
}

// resumeLocked ends a pause if there is room to fetch again, and reports whether it did.
func (p *partition) resumeLocked(share int64) bool {
	if p.paused && p.stopped == nil && p.bytes <= share/2 {
		p.paused = false
		return true
	}
	return false
}

// behind is what to commit when r was handled.
func behind(r *kgo.Record) kgo.EpochOffset {
	return kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1}
}

// positionLocked is the position, with the progress of the call under way.
func (p *partition) positionLocked() kgo.EpochOffset {
	if !p.keys.isEmpty() {
		return p.keys.position(p.position)
	}
	if c := p.call; c != nil && !c.counted {
		if n := c.acknowledged(); n > 0 {
			return behind(c.records[n-1])
		}
	}
	return p.position
}

// toCommit returns the position if it was not committed. It may lie before what was,
// after the log lost records.
func (p *partition) toCommit() (kgo.EpochOffset, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	position := p.positionLocked()
	return position, p.phase != gone && !p.forgotten && !p.deleted && position.Offset >= 0 && position != p.committed
}

// setPhase changes the phase, never back. The calls under way are asked to
// come to their end, and of a partition that is gone their contexts end.
func (p *partition) setPhase(to phase, why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if to > p.phase {
		if p.phase == open {
			close(p.over)
		}
		p.phase = to
	}
	if p.phase == gone {
		p.queue, p.bytes = nil, 0
		p.keys.clear()
	}
	for l := range p.lanesLocked() {
		switch {
		case l.call == nil:
		case p.phase == gone:
			l.call.end(why)
		default:
			l.call.askToStop()
		}
	}
	p.notify()
}

// A worker is the goroutine that handles one partition during one Run.
type worker struct {
	done      chan struct{} // closed when it has ended
	before    *worker       // an earlier one of the partition that may not have ended; nil when none
	abandoned atomic.Bool   // nobody waits for it any more, beside the worker after it
}

// unended returns the worker, or the newest of those before it that has not ended; nil
// when all have. A worker may end while one before it goes on, whose handler hangs.
func (w *worker) unended() *worker {
	for w != nil && closed(w.done) {
		w = w.before
	}
	return w
}

// endsBefore waits until the worker or ctx has ended, and reports whether the worker has.
func (w *worker) endsBefore(ctx context.Context) bool {
	select {
	case <-w.done:
	case <-ctx.Done():
	}
	return closed(w.done)
}

func closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// start begins to handle a partition. The member's lock is held.
func (r *run) start(p *partition) {
	if r.isHalted() {
		return
	}
	p.mu.Lock()
	w := &worker{done: make(chan struct{}), before: p.last.unended()}
	p.last, p.progress = w, time.Now()
	p.mu.Unlock()
	go func() {
		defer close(w.done)
		r.guard(&p.lane, func() {
			if !r.await(p, w.before) {
				return
			}
			if w.before != nil {
				r.toCommit() // what an abandoned handler has finished since its Run ended
			}
			if p.keys != nil {
				r.workByKey(p)
			} else {
				r.work(p)
			}
		})
	}()
}

// guard calls f, on whose goroutine the lane's handler is called, and ends the run if that ends
// the goroutine.
func (r *run) guard(l *lane, f func()) {
	id := goroutine.ID()
	r.m.workers.Store(id, l)
	ended := errGoexit
	defer func() {
		r.m.workers.Delete(id)
		if p := recover(); p != nil {
			ended = &PanicError{"the worker", p, debug.Stack()}
		}
		if ended != nil {
			r.stop(fmt.Errorf("the handler of %s[%d] failed: %w", l.of.topic, l.of.partition, ended))
		}
	}()
	f()
	ended = nil
}

// await waits until the worker and all before it have ended, and returns false when the
// partition is given up, or the run ends, first.
func (r *run) await(p *partition, w *worker) bool {
	if w.unended() != nil {
		defer p.waitFor(errBehind)()
	}
	for w = w.unended(); w != nil; w = w.unended() {
		select {
		case <-w.done:
		case <-r.halted:
			return false
		case <-p.over:
			return false
		}
	}
	return true
}
