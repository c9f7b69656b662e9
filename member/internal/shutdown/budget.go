package shutdown

import (
	"context"
	"errors"
	"sync"
	"time"
)

var (
	// ErrClosed is member.ErrClosed.
	ErrClosed = errors.New("the member was closed")
	// ErrLeft is member.ErrLeft.
	ErrLeft = errors.New("the member left the group")
)

// defaultTimeout leaves a margin before Kubernetes kills the process, 30 s after SIGTERM.
const defaultTimeout = 25 * time.Second

// The end of each step, as a share of the timeout.
const (
	handOverShare = 0.16 // the drain ends later by the time that the handover took
	drainShare    = 0.6
	abandonShare  = 0.8
	commitShare   = 0.85
	leaveShare    = 0.9
	flushShare    = 0.98
)

// DefaultTimeout returns the default StopTimeout, which leaves handlers the given drain timeout.
func DefaultTimeout(drain time.Duration) time.Duration {
	return max(defaultTimeout, scale(drain, 1/drainShare))
}

func scale(d time.Duration, share float64) time.Duration { return time.Duration(float64(d) * share) }

// Deadlines are canceled when their step of a shutdown is out of time.
type Deadlines struct {
	Drain   context.Context // handler contexts are canceled
	Abandon context.Context // handlers that are still running are abandoned
	Commit  context.Context // commits stop
}

// A Budget tracks the time that is left for a shutdown.
type Budget struct {
	timeout time.Duration

	mu        sync.Mutex
	deadlines Deadlines
	cancel    struct{ drain, abandon, commit context.CancelFunc }
	timers    []*time.Timer // nil before Begin
	requested time.Time     // when the shutdown was last requested
	handOver  bool          // the shutdown began with BeginHandOver
	closing   bool
}

// NewBudget returns a budget for shutdowns that take at most timeout.
func NewBudget(timeout time.Duration) *Budget {
	b := &Budget{timeout: timeout}
	b.renewLocked()
	return b
}

func (b *Budget) renewLocked() {
	for _, t := range b.timers {
		t.Stop()
	}
	b.timers = nil
	b.deadlines.Drain, b.cancel.drain = context.WithCancel(context.Background())
	b.deadlines.Abandon, b.cancel.abandon = context.WithCancel(context.Background())
	b.deadlines.Commit, b.cancel.commit = context.WithCancel(context.Background())
}

// Deadlines returns the deadlines of the current or next shutdown.
func (b *Budget) Deadlines() Deadlines {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.deadlines
}

// RunStarted forgets when the previous run was asked to stop.
func (b *Budget) RunStarted() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.requested = time.Time{}
}

// RunFinished replaces the deadlines for the next run, unless the member is closing.
func (b *Budget) RunFinished() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closing {
		b.renewLocked()
	}
}

// BeginHandOver starts the clock, but not the deadlines. It returns the time for the handover, which
// includes a warm-up in addition to the budget's timeout.
func (b *Budget) BeginHandOver(warmUp time.Duration) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.requested = time.Now().Add(warmUp)
	b.handOver = true
	return warmUp + scale(b.timeout, handOverShare)
}

// Begin starts the deadlines, unless they are running. They count from an earlier request if that
// was recent, so that Run followed by Close takes one timeout in total.
func (b *Budget) Begin() {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	outdated := now.Sub(b.requested) > b.timeout
	warmUpEndedEarly := now.Before(b.requested) // see BeginHandOver
	if outdated || warmUpEndedEarly {
		b.requested = now
	}
	if b.timers != nil {
		return
	}
	drain := b.leftLocked(drainShare, 0)
	if b.handOver { // handlers were still being called
		drain = min(scale(b.timeout, drainShare), b.leftLocked(handOverShare+drainShare, 0))
	}
	b.timers = []*time.Timer{
		time.AfterFunc(drain, b.cancel.drain),
		time.AfterFunc(b.leftLocked(abandonShare, 0), b.cancel.abandon),
		time.AfterFunc(b.leftLocked(commitShare, commitShare-abandonShare), b.cancel.commit), // for offsets that the last run could not commit
	}
}

// Begun reports whether the deadlines are running.
func (b *Budget) Begun() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.timers != nil
}

// BeginClose is Begin for the member's last shutdown.
func (b *Budget) BeginClose() {
	b.mu.Lock()
	b.closing = true
	b.mu.Unlock()
	b.Begin()
}

// ForLeave returns the time for leaving the group.
func (b *Budget) ForLeave() time.Duration { return b.left(leaveShare, leaveShare-commitShare) }

// ForFlush returns the time for the client's last requests.
func (b *Budget) ForFlush() time.Duration { return b.left(flushShare, flushShare-leaveShare) }

// ForClose returns the time for everything that follows the last commit.
func (b *Budget) ForClose() time.Duration { return b.left(1, 1-commitShare) }

// left returns the time until a share of the timeout has passed, but at least another share, because
// Lead may have overrun.
func (b *Budget) left(until, least float64) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.leftLocked(until, least)
}

func (b *Budget) leftLocked(until, least float64) time.Duration {
	return max(scale(b.timeout, until)-time.Since(b.requested), scale(b.timeout, least))
}
