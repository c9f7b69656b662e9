// Package sink implements member.Sink, on the acknowledgements of member.Defer.
//
//	Add ─► waiting ── room ─► buffered ── full, old or urgent ─► write ─► Done
//	                             ▲                                 │ failed, with several parts
//	                             └─────────────────────────────────┘
//
// A part is the records of one handler call. The number of parts in a write halves after a failure, and
// doubles after a success. An error goes to an acknowledgement only if its part was written alone, so the
// member never blames a record for another call's. That ends the acknowledgements of all later records,
// which the sink then drops. The order within a partition needs nothing else.
//
// One goroutine writes while there are parts. The sink's lock is not held during a write, or Done.
package sink
