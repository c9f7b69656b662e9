// Package completion has the one rule for when a record is finished: it is handled, and no work that was
// started for it, or for an earlier record of its [Chain], is pending or has failed.
//
//	         Add                Handle               no Hold is left
//	queue ───────► unhandled ───────────► pending ───────────────────► finished ─► Advance
//	                 ▲   │                   │ Hold.Fail                  ▲
//	                 │   └───── Dispose ─────┼────────────────────────────┘
//	                 └────── Withdraw ◄── failed
//
// A [Ledger] holds one partition's records from their first delivery until they are finished, and alone
// yields the position that may be committed. It identifies records by consecutive numbers, because offsets
// repeat after a log was truncated.
//
// The package does no I/O, reads no clock and starts no goroutine. The partition's lock guards all its types.
package completion
