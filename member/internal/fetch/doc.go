// Package fetch moves records from kgo into the queues of partitions. It knows nothing of handlers, and
// is the only code that polls the client, pauses or resumes partitions, or sets their offsets.
//
//	PollFetches ─► Partition.Verify ─► Partition.Enqueue ─► full: pause until Fetcher.Resume
//	                                                    └─► trimmed: pause, and then rewind
//
// A [Fetcher] lives as long as the client, and a [Poller] for one run of the member. Each partition holds
// a [Cursor], which says where kgo fetches it. The poller pauses briefly while its records only queue behind
// slow calls; see pace. A member that is behind pauses partitions before kgo fetches them again; see Fetcher.poll.
//
// Offsets are set only between two polls, when all polled records are queued. That cancels the fetches
// from all brokers, so apart from a seek it happens in only two cases:
//
//   - A rewind fetches trimmed records again, once every broker had time to complete a fetch. A renewal is a rewind
//     that moves nothing, and replaces the limits that brokers keep in their fetch sessions. It is skipped
//     if a broker does not accept a new connection.
//   - A wake-up ends a fetch that delays a newly assigned or resumed partition, if reconnecting is faster
//     and the broker accepts new connections.
//
// One [Hook] keeps the state of each broker. Rewinds, wake-ups and the check for dropped connections read it.
// It also orders the partitions of each fetch by their wait; see turns.
//
// Locks are taken in this order: the poll gate, error recovery, the Fetcher or its resumptions, a partition. None
// is held during an event. The locks of the [Hook] are taken last: its own, and then that of its sizer or its turns.
package fetch
