package member

import "errors"

// ErrPermanent is wrapped by every error that [Permanent] returns, so errors.Is
// finds it in Failure.Err.
var ErrPermanent = errors.New("permanent error")

// Permanent marks err as an error that a retry cannot fix, such as a parse
// error. When a [Handler] returns it, the member skips the remaining
// Config.Attempts and Config.RetryDelays, and calls OnFailure immediately. The
// result has the same message as err, and is nil if err is nil.
//
// A batch handler can return it too. With RetryDelays, or if OnFailure returns
// [Skip] or [DeadLetter], each record is then redelivered alone, and its own
// result decides what happens to it.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return &permanent{err}
}

type permanent struct{ error }

// Unwrap returns what errors.Is and errors.As find.
func (p *permanent) Unwrap() []error { return []error{p.error, ErrPermanent} }

func isPermanent(err error) bool { return errors.Is(err, ErrPermanent) }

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
