package member

import (
	"context"
	"time"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

// Defer keeps the records of the current [Handler] call unfinished until
// [Ack.Done] is called. The handler returns nil, and the next call starts at
// once. Use it if the work ends later, for example when a buffer is flushed:
//
//	ack := member.Defer(ctx)
//	pipeline.Send(ack.Context(), records, ack.Done)
//	return nil
//
// The Ack covers the records that the handler has not marked with [Progress].
// If ctx comes from [Each], and Each runs over the delivered batch, it covers
// only the current record. If there are several Acks for a record, all must
// succeed. If the handler fails on a record, or the member ignores its nil, the
// record is redelivered, and its Acks end: Done no longer has an effect.
//
// Later records can finish before an earlier one fails and is redelivered. It
// is therefore not safe to ignore records below the highest offset that you
// have stored. Deduplicate each record instead, by its [Origin] and timestamp.
//
// With [Member.RunPartitions], a partition's next call waits for the Acks of
// the previous one, because state cannot be rewound. In a transform of package
// transact, Defer stops the member with an error.
//
// Defer may be called from any goroutine until the handler returns. Elsewhere,
// including in OnFailure, it returns an Ack that has already ended. With Each,
// call it before the record's function returns, or it covers a later record.
func Defer(ctx context.Context) *Ack {
	call := callstate.Of(ctx)
	if call == nil || call.Tracker == nil {
		return &Ack{callstate.EndedAck(ctx, callstate.ErrNoRecords)}
	}
	return &Ack{call.Tracker.Defer(ctx)}
}

// An Ack is the acknowledgement of records that a handler has deferred; see
// [Defer]. Its methods may be called from any goroutine, and do not block.
type Ack struct{ ack callstate.Ack }

// Done reports the result. Only the first call counts, and only if the Ack has
// not ended. After nil, the records are committed once all earlier ones are
// finished.
//
// An error counts as if the handler had returned it for these records:
// [Config.Attempts], Backoff, RetryDelays and OnFailure apply. The Acks of all
// later records of the partition (with [ByKey], of the key) end before Done
// returns. Once the earlier Acks have settled, the failed and the later records
// are redelivered, except those that were skipped, dead-lettered or moved to a
// retry topic.
func (a *Ack) Done(err error) { a.ack.Done(err) }

// Context returns the context for the deferred work, with the values of the
// context that was passed to [Defer]. It is canceled when the Ack ends:
//
//   - Done was called.
//   - The member has lost the partition or its lease, or a revocation or
//     shutdown has waited for [Config.DrainTimeout].
//   - [Member.Seek] has repositioned the partition.
//   - The records will be redelivered, because they or earlier ones failed.
//
// Drop the records of an Ack that has ended. Writes through [Member.Client] with
// this context are [Untracked], so pass their result to Done.
func (a *Ack) Context() context.Context { return a.ack.Context() }

// Urgent returns a channel that is closed when the work should finish now,
// instead of waiting for more records. That is the case if:
//
//   - the partition is being revoked, or the member is shutting down;
//   - the limit on pending records is reached; see [Ack.RaiseLimit];
//   - the partition's next call waits for this Ack, as it does while the member
//     isolates a failing record, and with [Member.RunPartitions];
//   - other work of the partition has failed, or the records were redelivered
//     after a failure.
//
// Consecutive Acks of a partition usually share one channel.
func (a *Ack) Urgent() <-chan struct{} { return a.ack.Urgent() }

// DueIn says that Done will be called in about d. It replaces the previous
// time; by default, Done is due at once.
//
// If a partition's oldest Ack is overdue for [Config.StallTimeout], or for a
// minute without one, the partition is reported as [BlockedByStall]. The Ack
// remains valid, and [Config.OnStall] does not apply.
func (a *Ack) DueIn(d time.Duration) { a.ack.DueIn(d) }

// RaiseLimit allows the member to have at least that many bytes of pending
// records, in all partitions together and until it is closed. The member
// keeps such records in memory in order to redeliver them.
//
// By default, pending records may use as much memory as [Config.BufferBytes], in
// addition to that buffer, and their size is counted in the same way. At the limit,
// partitions that use more than an equal share of it get no further calls, and their
// Acks become urgent. With [ByKey], [Config.MaxAhead] limits pending records too.
func (a *Ack) RaiseLimit(bytes int64) { a.ack.RaiseLimit(bytes) }
