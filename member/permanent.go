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
