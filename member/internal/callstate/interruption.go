package callstate

import (
	"context"
	"sync/atomic"
)

// An Interruption is why a call was asked to stop. If several apply, the highest counts.
type Interruption int32

const (
	// NotInterrupted is the zero value.
	NotInterrupted Interruption = iota
	// ByCanceledRun is the user's own doing, so the member neither ignores nor reports a nil because of it.
	ByCanceledRun
	// ByMember is a pause, a Seek or a [Cancellation]. It does not change what nil means, or a handler that
	// pauses itself would repeat forever.
	ByMember
	// ByDrain is a revocation or a shutdown.
	ByDrain
)

type atomicInterruption struct{ value atomic.Int32 }

func (a *atomicInterruption) load() Interruption { return Interruption(a.value.Load()) }

func (a *atomicInterruption) raise(to Interruption) (before Interruption) {
	for {
		before = a.load()
		if to <= before || a.value.CompareAndSwap(int32(before), int32(to)) {
			return before
		}
	}
}

// Interrupt asks the call to stop, and reports whether that is the first request.
func (c *Call) Interrupt(reason Interruption) (first bool) {
	return c.interruption.raise(reason) == NotInterrupted
}

// IsInterrupted reports whether the call was asked to stop.
func (c *Call) IsInterrupted() bool { return c.interruption.load() != NotInterrupted }

// ShouldStop reports whether the handler should start no further record. A wrapper of Each gets to finish its
// call, because it may take an interruption for a failure, and roll back records that count as handled.
func (c *Call) ShouldStop(ctx context.Context) bool {
	if !c.IsInterrupted() {
		return false
	}
	return !c.WrapsEach() || c.Forced.Load() || ctx.Err() != nil
}

// CheckInterrupted implements member.Interrupted. It remembers why it has returned true.
func (c *Call) CheckInterrupted(ctx context.Context) bool {
	stops := c.ShouldStop(ctx) && !c.awaitsCancellation()
	canceled := ctx.Err() != nil // always called, because Err notes that user code has seen the cancellation
	if !stops && !canceled {
		return false
	}
	isShielded := c.WrapsEach() && !c.Forced.Load() // so only ctx can be the reason
	if !isShielded {
		c.seenInterruption.raise(c.interruption.load())
	}
	return true
}

// awaitsCancellation reports whether the cancellation of Run has yet to reach the call's context. A handler that
// stopped with ctx.Err() now would return nil, and commit all its records.
func (c *Call) awaitsCancellation() bool {
	return c.interruption.load() == ByCanceledRun && c.Lifetime.Err() == nil
}

// SawInterruption reports whether the member has made member.Interrupted return true.
func (c *Call) SawInterruption() bool { return c.seenInterruption.load() >= ByMember }

// mayHaveStoppedForDrain is false for the styles in which a redelivery could apply a record twice, or in which
// something other than the handler's loop finishes the records.
func (c *Call) mayHaveStoppedForDrain() bool {
	if c.seenInterruption.load() != ByDrain || c.Sink.Load() != nil {
		return false
	}
	isPlainBatch := c.Style == Batch && !c.WrapsEach()
	return isPlainBatch || c.Style.MarksEachRecord()
}
