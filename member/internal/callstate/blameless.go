package callstate

import "errors"

type blameless struct{ error }

func (b blameless) Unwrap() error { return b.error }

// Blameless marks a handler's error as unrelated to its records. The call is repeated after the backoff,
// does not count as an attempt, and never reaches OnFailure.
func Blameless(err error) error { return blameless{err} }

// IsBlameless reports whether err wraps a result of [Blameless].
func IsBlameless(err error) bool {
	_, ok := errors.AsType[blameless](err)
	return ok
}
