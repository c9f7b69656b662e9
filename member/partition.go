package member

import (
	"context"
	"fmt"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/goroutine"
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

	expired chan struct{} // closed when no call may begin any more, see drain.go
	buffer  *buffer

	mu    sync.Mutex
	phase phase

	closing   bool // see drain.go
	lastBatch bool // the worker has taken the partial batch that BatchWait held back
	drained   bool // there is no further such batch

	// queue holds what was polled and not handled, the oldest first. It outlives
	// a Run.
	queue  []batch
	bytes  int64 // that the records in queue take
	paused bool  // not fetched, for queue is full or the partition is stopped
	lent   int   // how many of the oldest batches the worker may hold

	trimmedAt *kgo.EpochOffset // the first record that was dropped for lack of room, until kgo is rewound to it
	rewound   bool             // it was, and no record has come since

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

	committedAt time.Time // of the last successful commit by this member; see renewOffsets

	markers   bool            // the handler gets the markers of transactions too
	position  kgo.EpochOffset // behind what was handled; -1 before that
	committed kgo.EpochOffset // the last position that a commit was answered for
	forgotten bool            // a commit was answered that there is no such topic, and no record has come since
	deleted   bool            // its topic was deleted; a commit would count for a new one of that name
	begins    *beginning      // while it is not known where the partition begins, of which the group has no offset
	expected  int64           // the offset that is polled next, -1 if that is not known
	highest   int64           // the last known high watermark, or -1

	watched partitionProgress
}

func newPartition(tp topicPartition, buffer *buffer) *partition {
	none := kgo.EpochOffset{Epoch: -1, Offset: -1}
	p := &partition{
		topicPartition: tp, buffer: buffer, position: none, committed: none, expected: -1, highest: -1,
		wake: make(chan struct{}, 1), over: make(chan struct{}), expired: make(chan struct{}), moved: make(chan struct{}),
	}
	p.lane.of = p
	return p
}

// notify has the worker look again.
func (p *partition) notify() { signal(p.wake) }

// mayHandleLocked reports whether a handler may be called; while the partition is closing, only
// for records that are owed.
func (p *partition) mayHandleLocked() bool {
	return !(p.closing && closed(p.expired)) && p.stopped == nil && p.outOfRange == nil && p.released == 0 && !p.suspended
}

// positionLocked is the position, with the progress of the call under way.
func (p *partition) positionLocked() kgo.EpochOffset {
	if !p.keys.isEmpty() {
		return p.keys.position(p.position)
	}
	if c := p.call; c != nil && !c.counted {
		if n := c.acknowledged(); n > 0 {
			return after(c.records[n-1])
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
	if p.phase != gone {
		p.closeLocked()
		return
	}
	p.closing = true
	p.expireLocked()
	p.dropLocked()
	for l := range p.lanesLocked() {
		if l.call != nil {
			l.call.end(why)
		}
	}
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
