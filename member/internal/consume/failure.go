package consume

import (
	"errors"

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
	single bool         // the function of Each failed on the first record
	work   *pendingWork // that failed, or nil if the handler did
}

func (f *failure) event(kind events.Kind, attempt int, err error) events.Event {
	return events.Event{Kind: kind, Offset: f.Records[0].Offset, Records: len(f.Records), Attempt: attempt, Err: err}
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
	if b == nil {
		return undecided
	}
	if b.permanent && !isPermanent(err) {
		return undecided
	}
	return b.decision
}
