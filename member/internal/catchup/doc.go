// Package catchup implements member.Member.WaitCaughtUp.
//
//	Wait ─► goal.query ─► Watcher.Run ─► snapshot ─► goal.observe ─► goal.isReached
//
// Each call of [Watcher.Wait] has a goal: the end of each partition, from the first snapshot that began after the
// call. A goal does no I/O and reads no clock. It is reached if one snapshot shows a valid commit at each end, and
// the member's own partitions have arrived there too.
//
// A snapshot is one round of requests, which all waiting calls share. [Watcher.Run] takes at most one per second,
// and none unless a goal needs it. A goal needs none while one of the member's own partitions lags.
//
// The package only observes, with one exception. If a partition starts at the end and the member could not list that
// offset, it has no commit until a record arrives, so the watcher has the member try again.
package catchup
