// Package faults remembers the failures that belong neither to a partition nor to the
// membership, so that Health can report them for as long as they last.
//
// Each [Source] reports to one [Board], in the way that fits how it recovers:
//
//	Set      a condition whose end the source sees; the source logs it
//	Attempt  a background request, which is reported and logged only if it keeps failing
//	Recur    a failure of single calls, which ends when it stops recurring
//	Enter    a call of user code that has no timeout, and may hang
//
// The board has no goroutine, and calls no user code except for the logger.
package faults
