// Package leadership runs one term of a leader, in a consumer group or an election.
//
//	New ─► Bind ─► Await ─► Begin ─► Lead ─► Finish
//	                 │        │        ▲ restarted if it returns early
//	   Cancel, Resign, at any time: the context is canceled
//
// A term guarantees that:
//
//   - Lead never starts before the previous term's Lead has returned.
//   - The Leading, Resigned and LeadReturned events come in that order, and either all or
//     none are emitted.
//   - Lead's context reports an error as soon as the lease has expired.
//
// The owner decides when a term starts and ends, keeps its lease, and must call
// Resign and Finish for every bound term. A Term starts no goroutine except for Lead.
package leadership
