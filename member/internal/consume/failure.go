package consume

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/monitor"
)

func isPermanent(err error) bool { return errors.Is(err, callstate.ErrPermanent) }

// A Failure is a member.Failure.
type Failure struct {
	Topic     string
	Partition int32
	Records   []*kgo.Record
	Attempts  int
	Err       error
}

// A Decision is a member.Decision.
type Decision int

// The decisions.
const (
	StopMember Decision = iota
	Retry
	Skip
	DeadLetter
	StopPartition

	undecided Decision = -1
)

// A failure is a Failure with the span that monitors its records.
type failure struct {
	Failure
	span   *monitor.Span
	single bool // the function of Each failed on the first record
}

// public returns the error for user code, which may change it while the records are still queued.
func (r *Run) public(f *failure) error {
	lent := f.Failure
	lent.Records = callstate.Lend(context.Background(), f.Records).Records()
	return r.cfg.FailureError(&lent)
}

func (f *failure) event(kind events.Kind, attempt int, err error) events.Event {
	return events.Event{Kind: kind, Topic: f.Topic, Partition: f.Partition, Offset: f.Records[0].Offset, Records: len(f.Records), Attempt: attempt, Err: err}
}

func (f *failure) decided(outcome monitor.Outcome) { f.span.Decided(outcome, f.Records, f.Err) }

// A batchDecision is the Skip or DeadLetter that OnFailure returned for several records.
type batchDecision struct {
	decision  Decision
	permanent bool // whether the batch's error was permanent
}

// decisionFor returns the decision for a record of the batch that failed alone with err, or undecided if
// OnFailure has to be called. A decision about a bad record does not cover an outage that began since.
func (b *batchDecision) decisionFor(err error) Decision {
	if b == nil || b.permanent && !isPermanent(err) {
		return undecided
	}
	return b.decision
}

// backOff waits before the next attempt, and returns false if there is to be none. The wait is not a stall.
func (r *Run) backOff(l *lane, f *failure) bool {
	l.noteRetry(f)
	delay := r.cfg.Backoff(f.Attempts)
	l.countFrom(time.Now().Add(delay))
	return r.sleep(l, delay)
}

// decide handles records that have used up their attempts, and returns how many of them are finished. ok
// is false if the worker should wait to be woken. decision is that for their batch, or undecided.
func (r *Run) decide(l *lane, f *failure, decision Decision) (n int, ok bool) {
	if decision == undecided && r.hasRetryTopic(f) {
		if len(f.Records) > 1 {
			return r.handleAlone(l, f, nil)
		}
		switch written, ok := r.writeRetry(l, f); {
		case !ok:
			return 0, false
		case written:
			return r.finishFailure(l, f, monitor.Retried, events.RetryLater)
		}
	}
	if decision == undecided {
		if l.isOwed() { // the next owner decides, so that a graceful shutdown does not fail
			l.stopFilling()
			return 0, false
		}
		if decision, ok = r.askOnFailure(l, f); !ok {
			return 0, false
		}
		if len(f.Records) > 1 && (decision == Skip || decision == DeadLetter) {
			return r.handleAlone(l, f, &batchDecision{decision, isPermanent(f.Err)})
		}
	}
	if decision == DeadLetter {
		if decision, f, ok = r.writeDeadLetters(l, f); !ok {
			return 0, false
		}
	}

	switch decision {
	case Retry:
		f.decided(monitor.Retried)
		return 0, r.backOff(l, f)
	case Skip:
		return r.finishFailure(l, f, monitor.Skipped, events.Skipped)
	case DeadLetter:
		return r.finishFailure(l, f, monitor.DeadLettered, events.DeadLettered)
	case StopPartition:
		f.decided(monitor.Stopped)
		err := r.public(f)
		r.consumer.stopPartition(l.of, err)
		r.consumer.emit(f.event(events.PartitionStopped, 0, err))
	default:
		f.decided(monitor.Stopped)
		r.Stop(r.public(f))
	}
	return 0, false
}

// finishFailure marks the failed records as handled.
func (r *Run) finishFailure(l *lane, f *failure, outcome monitor.Outcome, kind events.Kind) (n int, ok bool) {
	f.decided(outcome)
	r.advance(l, len(f.Records))
	r.consumer.emit(f.event(kind, 0, f.Err))
	return len(f.Records), true
}

// handleAlone redelivers each record of a failed batch alone, because only some of them may be bad.
func (r *Run) handleAlone(l *lane, f *failure, batch *batchDecision) (n int, ok bool) {
	f.decided(monitor.Retried)
	for i := range f.Records {
		if !r.process(l, f.Records[i:i+1], batch) {
			return 0, false
		}
	}
	return len(f.Records), true
}

// askOnFailure calls OnFailure in a slot. ok is false if the call was interrupted or not made.
func (r *Run) askOnFailure(l *lane, f *failure) (decision Decision, ok bool) {
	c := r.beginCall(l, f.Records, userCall)
	if c == nil {
		return 0, false
	}
	defer r.endCall(c)

	asked := f.Failure
	ctx, loan := f.span.Lend(outsideHandler{c}, f.Records)
	asked.Records = loan.Records()
	decision, err := r.cfg.OnFailure(ctx, asked)
	if err != nil {
		f.Err = errors.Join(f.Err, err)
	}

	if _, _, err = r.settle(c, nil); err == nil {
		return decision, !l.wasMoved()
	}
	if decision == Skip { // OnFailure may have tried to save the records itself
		decision = Retry
		f.Err = errors.Join(f.Err, err)
		r.consumer.emit(f.event(events.HandlerFailed, f.Attempts, f.Err))
	}
	return decision, c.Err() == nil && !l.wasMoved()
}
