package consume

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/meter"
	"github.com/groupkit/groupkit/member/internal/retry"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

type topicPartition = kgox.TopicPartition

// A phase is a partition's stage between its assignment and its release.
type phase int

const (
	open     phase = iota // records are queued and handled
	draining              // handled records may still be committed
	released              // nothing may be committed
)

// unknownOffset is the value of an offset that is not known.
var unknownOffset = kgo.EpochOffset{Epoch: -1, Offset: -1}

// A partition is one period of ownership. If the member gets the same partition again, that is a new value.
type partition struct {
	id topicPartition
	lane

	retries *retry.Topic // nil unless this is a retry topic
	markers bool         // the handler also gets transaction markers

	wake    chan struct{}   // capacity 1: the worker has something to check
	over    chan struct{}   // closed when the phase is no longer open
	expired chan struct{}   // closed when no call may begin any more; see drain.go
	refetch chan<- struct{} // the consumer's

	called, each atomic.Bool // whether the handler was called, and used Each

	mu    sync.Mutex
	phase phase
	last  *worker // nil before the first

	// With an OpenFunc; see tenure.go.
	opening *opening // set until the handler has started
	tenure  *tenure

	// Draining; see drain.go.
	closing   bool
	lastBatch bool // the worker has taken the partial batch that BatchWait held back
	drained   bool // there is no further such batch

	// The queue, which outlives a run.
	queue       []batch // polled and unhandled, oldest first
	memory      buffer.Account
	lent        int              // how many of the oldest batches the worker may hold
	keys        *window          // nil without ByKey
	dueAt       time.Time        // when the oldest record is due; zero if it does not wait
	fetchPaused bool             // because the queue is full or the partition is stopped
	trimmedAt   *kgo.EpochOffset // the first record that was dropped for lack of room, until kgo is rewound to it
	rewound     bool             // kgo was rewound, and no record has arrived since

	// Reasons not to call the handler.
	paused     bool  // by the user
	evicted    int   // running calls that the watchdog canceled
	stopped    error // by StopPartition
	outOfRange error // with StopOnOutOfRange; also stops the run

	seeks    int           // the number of Seek calls
	seekedTo int64         // the offset of the last one
	moved    chan struct{} // closed and replaced by each Seek

	// Offsets, each -1 while unknown.
	position     kgo.EpochOffset // after the handled records
	committed    kgo.EpochOffset
	committedAt  time.Time
	unresolved   *startQuery // set while a partition without a commit has no start offset
	expected     int64       // the next offset to be polled
	highest      int64       // the last known high watermark
	unknownTopic bool        // see commit.Offsets
	deleted      bool

	watched partitionProgress

	meter        *meter.Partition // nil without AutoBalance; never changes
	polled, kept int64            // records, and those of them that are for the handler
}

func newPartition(id topicPartition, memory buffer.Account, refetch chan<- struct{}) *partition {
	p := &partition{
		id: id, memory: memory, refetch: refetch, position: unknownOffset, committed: unknownOffset, expected: -1, highest: -1,
		wake: make(chan struct{}, 1), over: make(chan struct{}), expired: make(chan struct{}), moved: make(chan struct{}),
	}
	p.lane.of = p
	return p
}

// notify wakes the worker.
func (p *partition) notify() { xsync.Signal(p.wake) }

// mayHandleLocked reports whether a handler may be called. A closing partition also requires the call to be owed.
func (p *partition) mayHandleLocked() bool {
	return !(p.closing && xsync.Closed(p.expired)) && p.stopped == nil && p.outOfRange == nil && p.evicted == 0 && !p.paused && !p.tenureEndedLocked()
}

// positionLocked returns the position, including the progress of calls in flight.
func (p *partition) positionLocked() kgo.EpochOffset {
	if !p.keys.isEmpty() {
		return p.keys.position(p.position)
	}
	if c := p.call; c != nil && !c.counted {
		if n := c.acknowledged(); n > 0 {
			return after(c.Records[n-1])
		}
	}
	return p.position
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
	p.closing = true
	p.expireLocked()
	p.dropLocked()
	p.cancelTenureLocked(cause, false)
	for l := range p.lanesLocked() {
		if l.call != nil {
			l.call.end(cause)
		}
	}
}
