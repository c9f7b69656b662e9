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
//     halves the part itself, before it turns to another partition.
//
// The calls that follow a failure are written apart from the main queue, so that they cannot fail another
// batch. They take turns with that queue, so that neither waits long for the other during a backoff. The
// writes of a backoff are single records, of one partition after another.
//
// # Goroutines
//
// One goroutine writes while there are parts. The sink's lock is not held during a write, or while an
// acknowledgement gets its result.
package sink
