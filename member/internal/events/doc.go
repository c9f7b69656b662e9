// Package events delivers the events of a member or an election, and derives its
// state from them.
//
// All components report through one [Emitter]. It applies each event to the state
// machine, logs it and calls OnEvent, one event at a time and on the caller's
// goroutine. State changes are therefore reported in the order in which they happen.
// Emit calls user code, so its caller must not hold a lock. The other methods never
// block, and may be called with a lock held.
//
// Event, Kind, State and Cause mirror the types of package member, which documents them.
package events
