package consume

import "context"

// A binding is all that the record's path knows about a partition's own handler. With a plain handler it is zero.
// The partition's lock guards it.
type binding struct {
	handle  Handler
	ctx     context.Context // handle may not be called once it is canceled
	cancel  context.CancelCauseFunc
	started bool // Start has succeeded
}

func (b binding) hasEnded() bool { return b.ctx != nil && b.ctx.Err() != nil }

// done returns a channel that is closed when the binding ends, or nil for a plain handler.
func (b binding) done() <-chan struct{} {
	if b.ctx == nil {
		return nil
	}
	return b.ctx.Done()
}

// holdsCommit reports whether the position may be committed only after a successful Close. That is the case
// once a started handler is closing, or its context is canceled.
func (b binding) holdsCommit(closing bool) bool { return b.started && (closing || b.hasEnded()) }
