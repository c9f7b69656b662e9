// Package catchup implements member.Member.WaitCaughtUp. It only observes, and changes nothing in the member.
//
// Each call of [Watcher.Wait] has a caughtup.Goal, which judges the snapshots that began after the call.
//
// A snapshot is one round of requests, which all waiting calls share. [Watcher.Run] takes at most one per second,
// and none unless a goal needs it. Once it has listed the ends, a goal needs none while the member has work left
// on one of its own partitions.
package catchup
