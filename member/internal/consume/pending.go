package consume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// pendingState is what a partition knows about its pending work as a whole. The ledger holds the work itself.
// The partition's lock guards it.
type pendingState struct {
	partition *partition

	ctx    context.Context // ends with the ownership or the lease; nil until work needs it
	cancel context.CancelCauseFunc

	urgent   xsync.Broadcast // see callstate.Ack
	draining xsync.Broadcast // see callstate.SinkAck

	awaited bool     // the worker waits for a result
	expired bool     // the drain has timed out
	reports []report // for monitors and membertest, which run without the lock

	unowned   unownedFailure // the latest
	lastBlock buffer.Extent  // what the latest outputBlock holds

	// rejectedTo is the number after the newest record whose output may have been in a rejected producer batch.
	// Earlier records are redelivered in isolated calls, or a bad one would fail its predecessors again and again.
	rejectedTo int64
}

// An unownedFailure is failed output that has caused a redelivery.
type unownedFailure struct {
	err    error
	chain  *chain
	number int64
}

// contextLocked returns the parent of the contexts of acknowledgements and Produce.
func (s *pendingState) contextLocked(r *Run) context.Context {
	if s.ctx == nil {
		s.ctx, s.cancel = context.WithCancelCause(&callstate.Untracked{Context: r.ctx})
	}
	return s.ctx
}

// hurryLocked asks all acknowledgements to finish now.
func (s *pendingState) hurryLocked() { s.urgent.Send() }

// beginDrainLocked is like hurryLocked, and also ends the wait of a sink that backs off.
func (s *pendingState) beginDrainLocked() {
	s.urgent.Send()
	s.draining.Send()
}

// awaitLocked has the worker woken by the next result, and hurries that.
func (s *pendingState) awaitLocked() {
	s.awaited = true
	s.hurryLocked()
}

// settledLocked is called after each result.
func (s *pendingState) settledLocked(c *chain) {
	if s.awaited || c.Failed() != nil {
		s.awaited = false
		s.partition.notify()
	}
}

// blocksLocked reports whether queued records have to wait for pending work.
func (s *pendingState) blocksLocked() bool {
	p := s.partition
	if !p.ledger.HasPendingWork() {
		return false
	}
	if oldest, _ := p.ledger.Oldest(); p.keys == nil && oldest.Failed() != nil {
		return true
	}
	return p.queue.memory.HasTooMuchPending()
}

// abortLocked cancels the contexts of acknowledgements and Produce, and has their records redelivered.
func (s *pendingState) abortLocked(cause error) {
	if s.ctx == nil {
		return
	}
	s.cancel(cause)
	s.ctx = nil
	s.beginDrainLocked()
	for c := range s.partition.ledger.Chains() {
		if w := firstPending(c, (*pendingWork).isExplicit); w != nil {
			w.abortLocked(cause)
		}
	}
}

// firstPending returns the oldest pending work of a chain that matches, or nil.
func firstPending(c *chain, matches func(*pendingWork) bool) *pendingWork {
	for h := c.FirstHold(); h.IsPending(); h = h.Next() {
		if matches(h.Work) {
			return h.Work
		}
	}
	return nil
}

// drain is the worker's last step. It waits for pending work until the partition's drain times out, and leaves
// the records that are still unfinished for the next run or owner.
func (s *pendingState) drain(r *Run) {
	p := s.partition
	for r.ctx.Err() == nil && s.needsWait() {
		select {
		case <-p.wake:
		case <-r.ctx.Done():
		}
	}

	var failures []events.Event
	r.consumer.complete(p, func() {
		s.abortLocked(lifecycle.ErrShutDown)
		for c := range p.ledger.Chains() {
			if failed := c.Failed(); failed != nil && !failed.Work.aborted {
				failures = append(failures, failed.Work.event())
			}
			if first := c.FirstHold(); first != nil {
				c.Withdraw(first.From)
			}
		}
	})
	for _, e := range failures {
		r.consumer.emit(e)
	}
	for p.sinkWrites.isBusy() {
		<-p.wake
	}
}

func (s *pendingState) needsWait() bool {
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	s.awaitLocked()
	return s.partition.ledger.HasPendingWork() && !s.expired
}

func (s *pendingState) takeReportsLocked() []report {
	reports := s.reports
	s.reports = nil
	return reports
}

// sendReports sends the reports of work that was canceled outside Consumer.complete.
func (s *pendingState) sendReports() {
	s.partition.mu.Lock()
	reports := s.takeReportsLocked()
	s.partition.mu.Unlock()
	for _, r := range reports {
		r.send()
	}
}

// factsLocked describes the work that holds back the position, for the progress rule.
func (s *pendingState) factsLocked() blocked.Pending {
	oldest, record := s.partition.ledger.Oldest()
	if oldest == nil {
		return blocked.Pending{}
	}
	facts := blocked.Pending{Offset: record.Offset}
	h := oldest.FirstHold()
	waits := h != nil && h.From == s.partition.ledger.Numbers().From && oldest.IsHandled(h.From)
	awaitsAck := waits && h.IsPending() && h.Work.kind == deferred
	switch {
	case awaitsAck && h.Work.ack.writes != nil:
		return h.Work.ack.sinkFacts(time.Now(), record.Offset)
	case awaitsAck:
		facts.Kind = blocked.PendingAck
		facts.Due = h.Work.ack.due
		facts.Err = fmt.Errorf("the handler deferred offset %d, and Ack.Done is overdue; call it for every Defer, or allow more time with Ack.DueIn", record.Offset)
	case s.unowned.chain == oldest && !oldest.IsFinished(s.unowned.number):
		facts.Kind = blocked.PendingUnowned
		facts.Err = s.unowned.err
	case !waits || !h.IsPending():
	case h.Work.kind == unownedOutput:
		facts.Kind = blocked.PendingUnowned
		facts.Err = unownedError(h.Work.topic, errors.New("the brokers have not acknowledged it"))
	default:
		facts.Kind = blocked.PendingOutput
		facts.Err = fmt.Errorf("%w by topic %q; check its brokers, and that it exists and has enough in-sync replicas", errUnacknowledged, h.Work.topic)
	}
	return facts
}
