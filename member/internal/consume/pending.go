package consume

import (
	"context"
	"errors"
	"fmt"

	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/lifecycle"
)

// pendingState is what a partition knows about its pending work as a whole. The ledger holds the work itself.
// The partition's lock guards it.
type pendingState struct {
	partition *partition

	ctx    context.Context // ends with the ownership or the lease; nil until work needs it
	cancel context.CancelCauseFunc
	urgent chan struct{} // of the acknowledgements since the last hurry; nil if there are none

	awaited bool     // the worker waits for a result
	expired bool     // the drain has timed out
	busy    int      // see callstate.Tracker.Busy
	reports []report // for monitors and membertest, which run without the lock

	unowned unownedFailure // the latest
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

// urgentLocked returns the channel that the next hurry closes.
func (s *pendingState) urgentLocked() <-chan struct{} {
	if s.urgent == nil {
		s.urgent = make(chan struct{})
	}
	return s.urgent
}

// hurryLocked asks all acknowledgements to finish now.
func (s *pendingState) hurryLocked() {
	if s.urgent != nil {
		close(s.urgent)
		s.urgent = nil
	}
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
	s.hurryLocked()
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
	for s.isBusy() {
		<-p.wake
	}
}

func (s *pendingState) isBusy() bool {
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	return s.busy > 0
}

func (s *pendingState) addBusy(n int) {
	s.partition.mu.Lock()
	defer s.partition.mu.Unlock()
	s.busy += n
	if s.busy == 0 {
		s.partition.notify()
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
	switch {
	case waits && h.IsPending() && h.Work.kind == deferred:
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
		facts.Err = fmt.Errorf("%w by topic %q; check its brokers", errUnacknowledged, h.Work.topic)
	}
	return facts
}
