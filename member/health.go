package member

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/lease"
)

// A HealthState summarizes a member's condition; see [Member.Health].
type HealthState string

const (
	// HealthJoining: the member has not joined the group yet, or was evicted
	// and is rejoining.
	HealthJoining HealthState = "joining"
	// HealthIdle: the member is in the group and has no records to handle.
	HealthIdle HealthState = "idle"
	// HealthWorking: handlers are running, or records are queued. Health.Err is
	// set if a partition is blocked.
	HealthWorking HealthState = "working"
	// HealthStalled: a partition has made no progress for Config.StallTimeout, was stopped, or keeps
	// getting fetch errors; or its dead-letter or retry records are rejected.
	HealthStalled HealthState = "stalled"
	// HealthFenced: no handler may run, because the coordinator is not
	// acknowledging the member, or another process has its instance ID.
	HealthFenced HealthState = "fenced"
	// HealthClosed: Close was called, or the client was closed.
	HealthClosed HealthState = "closed"
)

// Health is a snapshot of a member's condition.
type Health struct {
	State HealthState
	Owned int  // the number of owned partitions
	Runs  bool // whether Run is active

	// Lease is how much longer handlers may run without another acknowledgement
	// from the coordinator. It is 0 if no handler may run, and before the
	// member has joined.
	Lease time.Duration

	// Stalled lists the partitions that have made no progress for
	// Config.StallTimeout, were stopped by StopPartition, or cannot be fetched.
	Stalled []PartitionStatus

	// Err explains why the member is stalled, fenced, rejoining or unable to
	// join (as in EventWaiting), or why it closed without a call to Close. It
	// is also set on a ready member if a partition is blocked and
	// Config.StallTimeout has not passed; see PartitionStatus.Blocked.
	Err error
}

// Ready reports whether the member is in the group and consuming all its
// partitions. Use it for readiness probes. It is false if the member owns
// partitions while Run is not active.
func (h Health) Ready() bool {
	return (h.State == HealthIdle || h.State == HealthWorking) && (h.Runs || h.Owned == 0)
}

// String returns a one-line summary.
func (h Health) String() string {
	if h.Err != nil {
		return fmt.Sprintf("%s, %d partitions: %v", h.State, h.Owned, h.Err)
	}
	return fmt.Sprintf("%s, %d partitions", h.State, h.Owned)
}

// Health returns the member's current health. It sends no requests, and is safe
// for concurrent use.
func (m *Member) Health() Health {
	s, parts := m.session.Status(), m.Partitions()
	closed, fatal := m.lifecycle()
	h := Health{Owned: len(parts), Runs: m.consumer.Running(), Lease: s.Lease}

	working := false
	var blocked *PartitionStatus // for the longest time
	for i, p := range parts {
		switch {
		case p.Stopped != nil || p.Stalled || p.FetchErr != nil:
			h.Stalled, h.Err = append(h.Stalled, p), p.Err
		case p.Blocked != "" && (blocked == nil || p.BlockedSince.Before(blocked.BlockedSince)):
			blocked = &parts[i]
		}
		working = working || p.Queued > 0
	}

	switch {
	case closed:
		h.State, h.Err = HealthClosed, nil
	case errors.Is(fatal, kgo.ErrClientClosed):
		h.State, h.Err = HealthClosed, fatal
	case errors.Is(fatal, ErrStalled):
		h.State, h.Err = HealthStalled, fatal
	case fatal != nil:
		h.State, h.Err = HealthFenced, fatal
	case s.Suspended != nil && s.Suspended != lease.ErrUnconfirmed:
		h.State, h.Err = HealthFenced, s.Suspended
	case len(h.Stalled) > 0:
		h.State = HealthStalled
	case !s.Joined:
		h.State, h.Err = HealthJoining, s.Err
	case s.Suspended != nil:
		h.State = HealthJoining
	case blocked != nil:
		h.State, h.Err = HealthWorking, blocked.Err
	case working:
		h.State = HealthWorking
	default:
		h.State = HealthIdle
	}
	return h
}

// A PartitionStatus describes a member's progress on one partition.
type PartitionStatus struct {
	Topic     string
	Partition int32

	// Position is the offset of the next record to handle, and Committed is the
	// group's last committed offset known to this member. Each is -1 until it
	// is known.
	Position, Committed int64

	// HighWatermark is the end of the partition, and -1 until it is known. Lag is the number of
	// offsets from Position to HighWatermark, and 0 until both can be determined. While Run is in
	// progress and the partition leader responds, both values are at most about 15 s old, also if
	// the partition is paused or blocked.
	HighWatermark, Lag int64

	// Queued is the number of buffered records, including those in flight.
	Queued int

	// Ahead is the number of records past Position that are already handled,
	// which happens only with [ByKey]. They are redelivered after a crash.
	// HeldUp is true while Config.MaxAhead or BufferBytes blocks further
	// records; see EventHeldUp.
	Ahead  int
	HeldUp bool

	// Since is when the current call of the handler began, the oldest if there are several, and zero
	// if none is in flight. Stalled is true once the partition has made no progress for
	// Config.StallTimeout, and while its dead-letter or retry records are rejected.
	Since   time.Time
	Stalled bool

	// Blocked is the reason why the partition makes no progress, BlockedSince is when that began,
	// and Err has the details. All three are zero if the partition makes progress or has nothing to
	// do. An error sets them at once; an unresponsive broker sets them within about 30 s. None of
	// this requires Config.StallTimeout.
	Blocked      Blocker
	BlockedSince time.Time
	Err          error

	// Stopped is the reason why the partition was stopped: the *Failure for
	// which OnFailure returned StopPartition, or ErrOutOfRange with
	// OutOfRangeStop.
	Stopped error

	// Paused is true between [Member.Pause] and Resume.
	Paused bool

	// FetchErr is the fetch error, if fetching has failed more than once.
	// Fetches are retried. The error is cleared when records arrive, or within
	// 15 s of its last occurrence.
	FetchErr error

	// Rate is the partition's growth in offsets per second. Demand is the handler time needed to
	// keep up with that rate, in seconds per second: 0.5 keeps a handler busy half of the time.
	// Both are 0 without Config.AutoBalance, and until they are measured. Demand excludes waiting,
	// failed calls, and any per-call overhead that larger batches would avoid.
	Rate, Demand float64
}

// A Blocker is the reason why a partition makes no progress, see [PartitionStatus]. Future versions
// may add reasons.
//
// A paused partition, a retry that is not due and a batch that waits for Config.BatchWait are not
// blocked.
type Blocker string

const (
	// BlockedByFailure means that the handler failed on a record and is retrying it. A retry that calls
	// [Progress] is not blocked, unless the handler has kept failing for a minute, or for
	// Config.StallTimeout if that is shorter.
	BlockedByFailure Blocker = "handler-failing"
	// BlockedByStall means that a handler has not returned or called [Progress] for
	// Config.StallTimeout, or for a minute if that is not set; or that the partition's handler
	// cannot be called because another call is stalled.
	BlockedByStall Blocker = "handler-stalled"
	// BlockedByStop means that the partition was stopped, see PartitionStatus.Stopped.
	BlockedByStop Blocker = "stopped"
	// BlockedByWrite means that the brokers reject or do not acknowledge the handler's results, a
	// dead-letter record or a record for a retry topic.
	BlockedByWrite Blocker = "write"
	// BlockedByStart means that the partition's start offset is unknown: the coordinator withholds
	// the committed offset, or kgo.AdjustFetchOffsetsFn has not returned. With
	// [Member.RunPartitions], it also means that the open function or PartitionHandler.Start fails,
	// or has taken a minute.
	BlockedByStart Blocker = "start"
	// BlockedByFetch means that fetches fail or do not return the records that the partition leader
	// has, or that the partition leader is unavailable.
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
