// Package caughtup defines when a group has caught up, for member.Member.WaitCaughtUp and
// inspect.Inspector.WaitCaughtUp. It does no I/O and reads no clock.
//
//	Goal.Query ─► the caller's requests ─► Snapshot ─► Goal.Observe ─► Goal.IsReached
//
// A [Goal] has the high watermark of each partition, from the first snapshot that shows it. It is reached if one
// snapshot shows a valid commit at each of these ends. A member's own partitions must have arrived there too.
package caughtup
