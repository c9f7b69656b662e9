package member

import "context"

// Round is [Rebalance].
//
// Deprecated: Use [Rebalance].
type Round = Rebalance

// Fence is [FencingToken].
//
// Deprecated: Use [FencingToken].
type Fence = FencingToken

// Fence returns the term's fencing token.
//
// Deprecated: Use [Term.FencingToken].
func (t Term) Fence() FencingToken { return t.FencingToken() }

// ErrSucceeded is [ErrSuperseded].
//
// Deprecated: Use [ErrSuperseded].
var ErrSucceeded = ErrSuperseded

// ErrHalted is [ErrInterrupted].
//
// Deprecated: Use [ErrInterrupted].
var ErrHalted = ErrInterrupted

// Halting reports whether the current [Handler] call should stop early.
//
// Deprecated: Use [Interrupted].
func Halting(ctx context.Context) bool { return Interrupted(ctx) }

// EventLed is [EventLeaderRestored].
//
// Deprecated: Use [EventLeaderRestored].
const EventLed = EventLeaderRestored

// EventOversized is [EventHotPartition].
//
// Deprecated: Use [EventHotPartition].
const EventOversized = EventHotPartition

// Stand makes this process a candidate.
//
// Deprecated: Use [Election.Campaign].
func (e *Election) Stand() { e.Campaign() }
