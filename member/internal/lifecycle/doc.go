// Package lifecycle opens, starts and closes the handlers of member.Member.RunPartitions.
//
//	open ─► claim a token ─► Start ─► Partition.Work ─► Close ─► final commit
//	  └─ canceled or revoked ─► Close(ErrNotStarted)
//
// It wraps the record's path, and takes no part in it: a [Driver] binds a handler function and a context to a
// [Partition], and lets the partition work. Failures of open and Start are retried with backoff. If the lease is
// suspended and resumes, the handler is replaced, and the partition is rewound to its commit.
//
// A partition has at most one handler at a time, including warm-ups. The [Manager] ensures that, also from one
// [Run] to the next, and an [Instance] holds the state of one handler. Each instance is opened on a goroutine that
// no revocation waits for, so a slow open function cannot delay a rebalance.
//
// The Manager's lock is taken before an Instance's. Neither is held during a call of a Partition, an event or
// user code, so callers may hold locks of their own.
package lifecycle
