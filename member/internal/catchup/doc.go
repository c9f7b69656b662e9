// Package catchup implements member.Member.WaitCaughtUp. It only observes, and changes nothing in the member.
//
// Each call of [Watcher.Wait] has a caughtup.Goal, which judges the snapshots that began after the call.
//
// A snapshot is one round of requests, which all waiting calls share. [Watcher.Run] takes at most one per second,
// and none unless a goal needs it. Once it has listed the ends, a goal needs none while the member has work left
// on one of its own partitions, unless their leader fails. A call returns within 3 s of the last commit.
//
// A goal covers the subscription at the call, until a topic is removed from it. Patterns are matched against fresh
// metadata. The member must also have joined, and have reached the end of its own partitions, so a rewind prolongs the
// wait. A commit does not count if it is past the log's end, or from a deleted topic of the same name.
package catchup
