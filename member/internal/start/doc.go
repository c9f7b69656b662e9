// Package start determines the offset at which a newly assigned partition starts, and
// where it continues if that offset is not in the log.
//
// kgo resolves "the end" or a timestamp only when it fetches, and reports nothing until
// a record arrives. A [Resolver] resolves it at once, so that the offset can be committed
// before any record is handled, as Kafka's Java consumer does. Otherwise a member that
// starts at the end would skip everything produced until its next start. For the
// same reason, a group's leader commits the start of a partition that it leaves unowned.
//
// Each request has a short timeout. What the brokers do not report in time is left to kgo,
// and the caller tries again, with a longer timeout. kgo never gets "the end", which moves
// while a leader is down, but the time of the assignment. The exception is an offset that
// counts back from the end. A start at a time is never left to kgo, which would skip to the
// end if a lookup fails in a compacted log.
//
// An offset past the log's end counts as out of range only after several brokers were asked
// for the leader. All methods are safe for concurrent use.
package start
