package consume

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/lease"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

// A lane makes handler calls one at a time. Each partition has one. With ByKey, that lane only starts
// others: one for each record in flight.
//
// The partition's lock guards all but the first two fields.
type lane struct {
	of      *partition
	hasSlot bool // the next call already has its slot; used only by the lane's goroutine

	call      *call
	progress  time.Time           // when the handler last made progress or was first needed; in the future during a backoff
	waits     error               // why the handler cannot be called yet, or nil
	unwritten error               // the write that the lane waits for, or nil
	stalled   error               // what the watchdog reported, while it lasts
	taken     int                 // the partition's seeks when the lane took its records
	chain     *chain              // claimed; nil while the lane has no records. Its goroutine reads it without the lock
	snapshot  *callstate.Snapshot // of the claimed records, or nil; likewise
	number    int64               // of the chain's first unhandled record when it was claimed
}

// lanesLocked returns all lanes of the partition.
func (p *partition) lanesLocked() iter.Seq[*lane] {
	return func(yield func(*lane) bool) {
		if !yield(&p.lane) || p.keys == nil {
			return
		}
		for _, l := range p.keys.lanes {
			if !yield(l) {
				return
			}
		}
	}
}

// appendLanes appends the lanes of the partition.
func (p *partition) appendLanes(to []*lane) []*lane {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.AppendSeq(to, p.lanesLocked())
}

// inFlight returns the calls in flight.
func (p *partition) inFlight() (calls []*call) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.lanesLocked() {
		if l.call != nil {
			calls = append(calls, l.call)
		}
	}
	return calls
}

// cancelCalls cancels the calls in flight and their pending work, and ends the binding.
func (p *partition) cancelCalls(cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endBindingLocked(cause)
	for l := range p.lanesLocked() {
		if l.call != nil {
			l.call.end(cause)
		}
	}
	p.pending.abortLocked(cause)
}

// interrupt asks the calls in flight to stop soon, unless closing the partition has decided that.
func (p *partition) interrupt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cancelStartLocked(lifecycle.ErrShutDown)
	p.pending.hurryLocked()
	for l := range p.lanesLocked() {
		if l.call != nil && !p.drain.closing {
			l.call.askToStop()
		}
	}
}

// claimLocked gives the lane the ledger's ready chain.
func (l *lane) claimLocked() {
	l.chain = l.of.ledger.Ready()
	l.chain.Claim()
	l.number, _ = l.chain.Next()
	l.taken = l.of.seeks.count
}

// deliver handles up to n records of the claimed chain, and ends the claim. It returns false if it stopped
// early, and the worker should wait to be woken.
func (l *lane) deliver(r *Run, n int) bool {
	defer l.unclaim()
	p := l.of
	t := task{run: r, lane: l}
	var failure attemptResult
	p.mu.Lock()
	t.from, t.records = l.chain.Next()
	owed := l.isOwedLocked()
	if failed := l.chain.Failed(); failed != nil && failed == l.chain.FirstHold() {
		failure = failed.Work.takeFailureLocked()
	}
	p.mu.Unlock()

	var complete bool
	if failure.err != nil && !failure.interrupted {
		l.returnSlot(r) // it backs off first
		p.pending.sendReports()
		complete = t.resume(failure)
	} else {
		t.records = t.records[:min(n, len(t.records))]
		complete = t.process()
	}
	if complete {
		return true
	}
	if owed || p.keys == nil {
		l.stopFilling()
	}
	return false
}

func (l *lane) unclaim() {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.keys != nil {
		if l.chain.IsHandled(l.number) {
			p.progress = time.Now()
		}
		othersWait := p.drain.closing || p.keys.alone || p.ledger.HasStaleClaims()
		if othersWait {
			p.notify()
		}
	}
	if l.chain.Failed() != nil {
		p.notify()
	}
	p.sizer.finishesLater = !p.ledger.IsEmpty()
	if l.snapshot != nil && p.ledger.IsEmpty() {
		p.snapshots.Put(l.snapshot)
	}
	l.snapshot = nil
	l.chain.Unclaim()
	l.chain = nil
}

// takeSlot waits for a Concurrency slot, and returns false if the lane no longer needs one.
func (l *lane) takeSlot(r *Run) bool {
	if l.hasSlot {
		l.hasSlot = false
		return true
	}
	if r.slots.tryTake() {
		return true
	}
	defer l.waitFor(errNoSlot)()
	r.slots.waiters.Add(1)
	defer r.slots.waiters.Add(-1)
	if wait(r, l, r.slots.free) {
		return true
	}
	if !l.isOwed() {
		return false
	}
	select {
	case <-r.slots.free:
		return true
	case <-l.of.drain.expired:
		return false
	case <-r.ctx.Done():
		return false
	}
}

// returnSlot frees the slot that was taken for the next call, if any.
func (l *lane) returnSlot(r *Run) {
	if l.hasSlot {
		l.hasSlot = false
		r.slots.give()
	}
}

// begin starts a call, and returns false if none may start.
func (l *lane) begin(c *call, current *lease.Lease) bool {
	r := c.run
	c.lease, c.began = current, time.Now()
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	c.owed = l.isOwedLocked() && r.ctx.Err() == nil
	ending := p.drain.closing || r.isHalted()
	if ending && !c.owed {
		return false
	}
	superseded := l.taken != p.seeks.count || l.chain.Failed() != nil
	if superseded || !p.mayHandleLocked() {
		return false
	}
	c.chain = l.chain
	c.Context, c.cancel = context.WithCancelCause(r.ctx)
	c.handle = r.handle
	if p.binding.handle != nil {
		c.handle = p.binding.handle
	}
	l.call = c
	l.progressLocked()
	return true
}

// finish ends a call.
func (l *lane) finish(c *call) {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	l.call = nil
	c.returned.Store(true) // also if user code has exited the goroutine
	c.over = true
	l.progressLocked()
	c.cancelAfterWritesLocked()
	if c.evicted {
		p.gate.evictedReturned()
		p.notify()
	}
}

// waitingLocked returns the oldest records that the lane is handling or could handle.
func (l *lane) waitingLocked() (records []*kgo.Record) {
	p := l.of
	if l.chain != nil {
		_, records = l.chain.Next()
	}
	if records != nil || l != &p.lane {
		return records
	}
	if ready := p.ledger.Ready(); ready != nil {
		_, records = ready.Next()
		return records
	}
	if p.queue.isEmpty() {
		return nil
	}
	if p.keys != nil && (p.ledger.HasStaleClaims() || !p.keys.admitsLocked()) {
		return nil
	}
	return p.queue.oldest().records
}

// waitsForPendingLocked reports whether only pending work keeps the lane from its next call.
func (l *lane) waitsForPendingLocked() bool {
	if l.call != nil {
		return l.call.awaitsOnlyAcksLocked()
	}
	return l == &l.of.lane && l.chain == nil && l.waits == nil && l.of.pending.awaited
}

// progressLocked records that a call starts or returns. That is not progress while a write is unacknowledged.
func (l *lane) progressLocked() {
	if l.unwritten == nil {
		l.progress = time.Now()
	}
}

// countFrom sets the time from which the watchdog counts.
func (l *lane) countFrom(at time.Time) {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.progress = at
}

// setUnwritten records the write that the lane waits for, or nil.
func (l *lane) setUnwritten(unwritten error) {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	l.unwritten = unwritten
	l.progressLocked()
}

// waitFor records what the lane waits for, until over is called.
func (l *lane) waitFor(what error) (over func()) {
	set := func(what error) {
		l.of.mu.Lock()
		defer l.of.mu.Unlock()
		l.waits = what
	}
	set(what)
	return func() { set(nil) }
}
