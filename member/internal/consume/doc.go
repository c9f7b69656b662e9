// Package consume polls records, queues them per partition, and calls the handler.
//
//	poll ─► partition queue ─► worker ─► handler ─► output acknowledged ─► position ─► commit.Committer
//	                              └─► failure: retry, retry topic, dead letter, skip, stop
//
// A [Consumer] owns the table of partitions, which outlives a [Run]. A partition exists
// from its assignment until it is revoked or lost:
//
//	open ── Revoke ─► draining ── final commit ─► released
//	  └───────────────── Lose ───────────────────────┘
//
// A position advances only past records that are handled, including their output.
// Every call runs under the session's lease. Revocation and shutdown share one drain
// and commit path, in drain.go.
//
// With an [OpenFunc], each partition has a handler of its own, and its worker wraps the same
// loop in open ─► claim a token ─► Start … Close; see package lifecycle. A partition
// has at most one handler at a time, including warm-ups.
//
// A Run has one goroutine that polls, one worker per partition, and a few for commits,
// progress and stalls. With ByKey, each record in flight has another. The Consumer's lock
// is taken before a partition's, and neither is held during an event, a callback or user code.
package consume
