package member

import "time"

// A PartitionStatus describes a member's progress on one partition.
type PartitionStatus struct {
	Topic     string
	Partition int32

	// Position is the offset of the oldest unfinished record, and Committed is the
	// group's last committed offset known to this member. Each is -1 until it
	// is known.
	Position, Committed int64

	// HighWatermark is the partition's high watermark, or -1 until it is known.
	// Lag is the number of offsets from Position to HighWatermark, or -1 until it
	// is known. While Run is running and the partition leader responds, both are
	// refreshed about every 15 s or sooner, even for a paused or blocked
	// partition.
	//
	// To know that the group is done, use [Member.WaitCaughtUp].
	HighWatermark, Lag int64

	// Queued is the number of buffered records, including those in flight and
	// those that wait for their output or an [Ack].
	Queued int

	// Ahead is the number of records past Position that are already handled,
	// which happens only with [ByKey]. They cannot be committed yet, so they are
	// redelivered after a crash, or if the partition moves while it is paused or
	// the record at Position keeps failing.
	Ahead int

	// HeldUp is true while the member cannot work further ahead of the record at
	// Position; see [EventHeldUp].
	HeldUp bool

	// Since is when the in-flight handler call began, or zero if there is none.
	// If several calls are in flight ([ByKey]), it refers to the oldest.
	Since time.Time

	// Stalled is true if the partition has made no progress for too long (see
	// [Config.StallTimeout] and [Config.StartTimeout]), or if the brokers are
	// rejecting its dead-letter or retry records.
	Stalled bool

	// Blocked is the reason why the partition makes no progress, BlockedSince is
	// when the problem began, and Err has the details. All three are zero if the
	// partition makes progress or has nothing to do. They are set immediately
	// after an error, and within about 30 s if a broker stops responding. They do
	// not require [Config.StallTimeout].
	Blocked      Blocker
	BlockedSince time.Time
	Err          error

	// Stopped is the reason why the member stopped consuming the partition, or
	// nil. After a [StopPartition] decision it is the *[Failure]. With
	// [OutOfRangeStop] it wraps [ErrOutOfRange].
	Stopped error

	// Paused is true between [Member.Pause] and Resume, and between
	// [Member.PauseAll] and ResumeAll.
	Paused bool

	// FetchErr is the fetch error, if fetching has failed more than once.
	// Fetches are retried. The error is cleared when records arrive, or within
	// 15 s of its last occurrence.
	FetchErr error

	// Rate is how fast the partition grows, in offsets per second. Demand is the
	// handler time needed to keep up with that rate, in seconds per second: 0.5
	// means that a handler would be busy half of the time. Both are measured only
	// with [Config.AutoBalance], and are 0 until the first measurement.
	//
	// Demand assumes that the handler gets full batches, as it would if the member
	// fell behind. Time spent in occasional failed calls counts as handler time;
	// backoff and other waits do not.
	Rate, Demand float64
}

// A Blocker is the reason why a partition makes no progress; see
// [PartitionStatus.Blocked]. Future versions may add reasons.
//
// Intentional waits do not count as blocked: a paused partition, a record in a
// retry topic whose delay has not passed, or a batch that waits for
// [Config.BatchWait].
type Blocker string

const (
	// BlockedByFailure means that the handler failed on a record, and the member
	// is retrying it. The partition normally counts as blocked from the first
	// failure. If the handler calls [Progress] during the retries, the failures
	// must first last a minute, or [Config.StallTimeout] if that is shorter.
	BlockedByFailure Blocker = "handler-failing"
	// BlockedByStall means that a handler call has neither returned nor called
	// [Progress] for [Config.StallTimeout], or for a minute if no StallTimeout is
	// set. It also applies if an [Ack] is overdue by the same time. A stalled call
	// can block other partitions too, for example by using up
	// [Config.Concurrency].
	BlockedByStall Blocker = "handler-stalled"
	// BlockedByStop means that the member stopped consuming the partition, for
	// example after a [StopPartition] decision. [PartitionStatus.Stopped] has the
	// reason.
	BlockedByStop Blocker = "stopped"
	// BlockedByWrite means that the partition waits for a write that the brokers
	// reject or do not acknowledge. The write is a record that the handler
	// produced or may have produced (see [Member.Client]), a dead-letter record,
	// or a record for a retry topic.
	BlockedByWrite Blocker = "write"
	// BlockedByStart means that the member cannot start consuming a newly
	// assigned partition, for one of these reasons:
	//
	//   - The coordinator has not returned the committed offset, for example
	//     because an open transaction is committing offsets for the group.
	//   - The start offset is a timestamp, and no leader has resolved it.
	//   - The function set with kgo.AdjustFetchOffsetsFn has not returned.
	//   - With [Member.RunPartitions], the open function or
	//     [PartitionHandler.Start] fails, has not called [Progress] for a minute,
	//     or waits for the partition's previous handler to close.
	BlockedByStart Blocker = "start"
	// BlockedByFetch means that records cannot be fetched: fetch requests fail,
	// the partition leader is unavailable, or fetches return nothing although the
	// partition has unread records. A partition that only waits for its turn
	// behind the backlogs of others is not blocked.
	BlockedByFetch Blocker = "fetch"
	// BlockedByTransaction means that an open transaction holds back records from a member with
	// kgo.ReadCommitted.
	BlockedByTransaction Blocker = "transaction"
	// BlockedByCommit means that the offset of handled records cannot be committed.
	BlockedByCommit Blocker = "commit"
)

// Partitions returns the status of each partition that the member owns, sorted
// by topic and partition.
func (m *Member) Partitions() []PartitionStatus {
	status := m.consumer.Status()
	all := make([]PartitionStatus, len(status))
	for i, s := range status {
		all[i] = PartitionStatus{
			Topic: s.Topic, Partition: s.Partition, Position: s.Position, Committed: s.Committed,
			HighWatermark: s.HighWatermark, Lag: s.Lag, Queued: s.Queued, Ahead: s.Ahead, HeldUp: s.HeldUp,
			Since: s.Since, Stalled: s.Stalled, Blocked: Blocker(s.Blocked), BlockedSince: s.BlockedSince, Err: s.Err,
			Stopped: s.Stopped, Paused: s.Paused, FetchErr: s.FetchErr, Rate: s.Rate, Demand: s.Demand,
		}
	}
	return all
}
