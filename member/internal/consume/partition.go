package consume

import (
	"sync"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/completion"
	"github.com/groupkit/groupkit/member/internal/fetch"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
	"github.com/groupkit/groupkit/member/internal/meter"
	"github.com/groupkit/groupkit/member/internal/retry"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

type topicPartition = kgox.TopicPartition

type chain = completion.Chain[*work]

// A phase is a partition's stage between its assignment and its release.
type phase int

const (
	open     phase = iota // records are queued and handled
	draining              // handled records may still be committed
	released              // nothing may be committed
)

// A partition is one period of ownership. If the member gets the same partition again, that is a new value.
type partition struct {
	id topicPartition
	lane

	retries   *retry.Topic            // nil unless this is a retry topic
	arrivals  retry.Arrivals          // with retries; used only by the poll loop
	snapshots *callstate.SnapshotPool // the consumer's; nil to lend only copies
	markers   bool                    // the handler also gets transaction markers

	replays   bool // this is the replay topic
	stopOnGap bool // Options.StopOnOutOfRange

	probation *probation // the consumer's

	wake chan struct{} // capacity 1: the worker has something to check
	over chan struct{} // closed when the phase is no longer open

	mu    sync.Mutex
	phase phase
	last  *worker // nil before the first

	// With an OpenFunc; see drivenPartition.
	binding  binding
	starting *lifecycle.Instance // the handler that the records wait for, or nil

	// These parts have no lock of their own, and change only through their methods.
	queue   recordQueue
	ledger  completion.Ledger[*work]
	pending pendingState
	sizer   callSizer
	keys    *keyScheduler // nil without ByKey
	fetch   fetch.Cursor
	offsets offsetTracker
	gate    gate
	drain   drainStatus
	seeks   seekState
	watched partitionProgress

	meter        *meter.Partition // nil without AutoBalance; never changes
	loadState    loadState
	polled, kept int64 // records, and those of them that are for the handler
}

func newPartition(id topicPartition, memory buffer.Account) *partition {
	p := &partition{
		id: id, wake: make(chan struct{}, 1), over: make(chan struct{}),
		queue: recordQueue{memory: memory}, fetch: fetch.NewCursor(), offsets: newOffsetTracker(), drain: newDrainStatus(), seeks: newSeekState(),
	}
	p.lane.of = p
	p.pending.of = p
	return p
}

// notify wakes the worker.
func (p *partition) notify() { xsync.Signal(p.wake) }

// mayHandleLocked reports whether a handler may be called. A closing partition also requires the call to be owed.
func (p *partition) mayHandleLocked() bool {
	return p.gate.isOpen() && !p.drain.isExpired() && !p.binding.hasEnded()
}

// isOutOfRange returns the gap at which the run has to stop, or nil.
func (p *partition) isOutOfRange() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gate.outOfRange
}

// isStartingLocked reports whether the partition waits for its own open function or Start.
func (p *partition) isStartingLocked() bool { return p.starting != nil && p.waits != errPredecessor }

func (p *partition) currentBinding() binding {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.binding
}

// endBindingLocked cancels the context of the partition's own handler, if it has one.
func (p *partition) endBindingLocked(cause error) {
	if p.binding.cancel != nil {
		p.binding.cancel(cause)
		p.notify()
	}
}

// cancelStartLocked is like endBindingLocked, but a started handler keeps its context for its last calls.
func (p *partition) cancelStartLocked(cause error) {
	if !p.binding.started {
		p.endBindingLocked(cause)
	}
}

// setPhase advances the phase. Calls in flight are asked to stop, and canceled with cause if the partition
// is released.
func (p *partition) setPhase(to phase, cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if to > p.phase {
		if p.phase == open {
			close(p.over)
		}
		p.phase = to
	}
	if p.phase != released {
		p.closeLocked()
		return
	}
	p.drain.close()
	p.drain.expire()
	p.notify()
	p.dropLocked(cause)
	p.pending.abortLocked(cause)
	p.endBindingLocked(cause)
	for l := range p.lanesLocked() {
		if l.call != nil {
			l.call.end(cause)
		}
	}
}
