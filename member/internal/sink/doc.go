// Package sink implements member.Sink, on the acknowledgements of member.Defer.
//
//	Add ─► waiting ── room ─► buffered ── full, old or urgent ─► write ─► Done or Fail
//	                                                              ▲  │ failed
//	                                                              halves
//
// # Failed writes
//
// A part is the records of one handler call. A failed batch is written again in halves, which end between parts
// for as long as there are several. An error goes to an acknowledgement only if no other part was in the
// write, so the member never blames a record for another call's. That ends the acknowledgements of all later
// records, which the sink then drops. The order within a partition needs nothing else.
//
// Within one part, the search continues in one of two places:
//
//   - After a permanent error, the member halves the call. It could not tell which of its records half of a
//     part stands for, if a wrapper has filtered them, and would have that half written again.
//   - Any other error may be an outage, which only the failure of a single record shows. The sink therefore
//     halves the part itself, before it turns to another partition. Of a filtered part, it writes only the
//     first record alone, and leaves the rest to the member.
//
// The calls that follow a failure are written apart from the main queue, so that they cannot fail another
// batch. They take turns with that queue, so that neither waits long for the other during a backoff.
//
// Records from retry topics are likely to fail again, so they have a lane of queues of their own. It gets a
// write after each success of the fresh lane, and whenever that has none due.
//
// # Outages
//
// After an error that is marked with member.Unavailable, the sink waits and repeats the same write. None of the
// following applies to it. Without a mark, the sink has to guess:
//
//  1. A backoff begins when two records of a lane have failed alone, and ends with the next successful write. It
//     holds back that lane and the retried one. Its writes are single records, of one partition after another.
//  2. The wait doubles from 100 ms to 10 s, but stays at its first step while the member moves the failed records to a retry or
//     dead-letter topic. A permanent error returns it to that step.
//  3. A skipped record is lost, so a Skip restores the full wait until a write succeeds. A record that was moved
//     early must not be skipped early either: after a Skip, only every fourth write of the retried lane is an
//     attempt. Before the first decision of OnFailure, none is until each partition could have had its turn.
//  4. During long waits, each partition is tried once, in case only some fail. That is no attempt, and is left
//     out if the last failed record was skipped.
//
// A revocation or shutdown ends any wait. If the next write fails as well, the unwritten records are left to the next
// owner. If a wrapper's context is canceled while the sink is full, its call is repeated without using an attempt.
//
// # Rate limits
//
// Halving would spend a rate limit on ever smaller writes. The sink suspects one when waiting has helped. It then
// returns to whole batches, and if one fails, writes its first record alone. If that fails too, failed writes are
// repeated whole up to seven times, for 6 s in all, before they are halved or count as an attempt. If the repeats do not help, or
// single records succeed, the suspicion is refuted for a while, so that bad records cost little waiting.
//
// # The guesses are frozen
//
// Do not change the rules for unmarked outages and rate limits. Bad records, an outage and a rate limit can look
// the same, so a change that helps one program hurts another. A program that the rules do not suit marks its errors
// with member.Unavailable and member.Permanent. `make compare-releases` checks that the rules still hold.
//
// # Cost
//
// With ByKey, each record is a part. The choice of the next write or wait therefore looks at one part per partition
// and queue, however many are waiting; see BenchmarkOutage. Each write also wakes the handlers that wait for room.
//
// # Goroutines
//
// One goroutine writes while there are parts. The backlog's lock is not held during a write, or while an
// acknowledgement gets its result.
package sink
