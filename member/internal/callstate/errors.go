package callstate

import "errors"

type blameless struct{ error }

func (b *blameless) Unwrap() error { return b.error }

// Blameless marks a handler's error as unrelated to its records. The call is repeated after the backoff,
// does not count as an attempt, and never reaches OnFailure. It implements member.Unavailable.
func Blameless(err error) error { return &blameless{err} }

// IsBlameless reports whether err wraps a result of [Blameless].
func IsBlameless(err error) bool {
	_, ok := errors.AsType[*blameless](err)
	return ok
}

type permanent struct{ error }

func (p *permanent) Unwrap() []error { return []error{p.error, ErrPermanent} }

// Permanent implements member.Permanent, for an error that is not nil.
func Permanent(err error) error { return &permanent{err} }

// IsPermanent reports whether a retry cannot fix err. The blameless mark wins, because it drops nothing.
func IsPermanent(err error) bool { return errors.Is(err, ErrPermanent) && !IsBlameless(err) }
