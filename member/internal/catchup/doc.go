// Package catchup implements member.Member.WaitCaughtUp. It only observes, and changes nothing in the member.
//
//	Wait ─► goal.query ─► Watcher.Run ─► snapshot ─► goal.observe ─► goal.isReached
//
// Each call of [Watcher.Wait] has a goal: the end of each partition, from the first snapshot that began after the
// call. A goal does no I/O and reads no clock. It is reached if one snapshot shows a valid commit at each end, and
// the member's own partitions have arrived there too.
//
// A snapshot is one round of requests, which all waiting calls share. [Watcher.Run] takes at most one per second,
// and none unless a goal needs it. Once it has listed the ends, a goal needs none while the member has work left
// on one of its own partitions.
package catchup
