package member

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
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
	in, out, held := m.session.state()
	status := m.Partitions()
	m.mu.Lock()
	h := Health{Owned: len(status), Runs: m.run != nil}
	isClosed, fatal := m.closed, m.fatal
	m.mu.Unlock()
	if l, fenced := m.session.current(); l != nil && !fenced {
		h.Lease = max(0, l.left(time.Now()))
	}
	working := false
	var blocked *PartitionStatus // for the longest time
	for i, p := range status {
		switch {
		case p.Stopped != nil || p.Stalled || p.FetchErr != nil:
			h.Stalled, h.Err = append(h.Stalled, p), p.Err
		case p.Blocked != "" && (blocked == nil || p.BlockedSince.Before(blocked.BlockedSince)):
			blocked = &status[i]
		}
		working = working || p.Queued > 0
	}
	switch {
	case isClosed:
		h.State, h.Err = HealthClosed, nil
	case errors.Is(fatal, kgo.ErrClientClosed):
		h.State, h.Err = HealthClosed, fatal
	case errors.Is(fatal, ErrStalled):
		h.State, h.Err = HealthStalled, fatal
	case fatal != nil:
		h.State, h.Err = HealthFenced, fatal
	case held != nil && held != errUnconfirmed:
		h.State, h.Err = HealthFenced, held
	case len(h.Stalled) > 0:
		h.State = HealthStalled
	case !in:
		if h.State, h.Err = HealthJoining, out; out == nil {
			h.Err = m.obstacle()
		}
	case held != nil:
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

	// HighWatermark is the end of the partition, and -1 until it is known. Lag is the number of offsets
	// from Position to HighWatermark, and 0 until both can be determined. While Run is in progress and the
	// leader responds, they are at most about 15 s old, also if the partition is paused or blocked.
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

	// Blocked is why the partition makes no progress, BlockedSince when that began, and Err has the
	// details. All are zero if it makes progress or has nothing to do. Errors are reported at once, and
	// waiting for a broker within about 30 s. None of this requires Config.StallTimeout.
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
}

// Partitions returns the status of each partition that the member owns, sorted
// by topic and partition.
func (m *Member) Partitions() []PartitionStatus {
	m.mu.Lock()
	parts, running := m.list(), m.run != nil
	m.mu.Unlock()
	sortPartitions(parts)
	all := make([]PartitionStatus, len(parts))
	for i, p := range parts {
		all[i] = p.status(m.fetchFacts(p, running), m.limits)
	}
	return all
}

func (p *partition) status(facts progressFacts, limits progressLimits) PartitionStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := p.judgeLocked(time.Now(), facts, limits)
	s := PartitionStatus{
		Topic: p.topic, Partition: p.partition, Committed: p.committed.Offset, HighWatermark: p.highest,
		Position: p.positionLocked().Offset, Stopped: cmp.Or(p.stopped, p.outOfRange), Paused: p.suspended,
		Blocked: v.blocker, BlockedSince: v.since, Err: v.err, FetchErr: facts.fetchErr,
	}
	s.Stalled = v.unready && v.blocker != BlockedByStop && !(v.reported && v.blocker == BlockedByFetch) // these have their own fields
	for l := range p.lanesLocked() {
		if c := l.call; c != nil {
			if s.Since.IsZero() || c.began.Before(s.Since) {
				s.Since = c.began
			}
			if !c.counted {
				s.Queued -= int(c.Handled.Load())
			}
		}
	}
	for _, b := range p.queue {
		s.Queued += len(b.records)
	}
	if !p.keys.isEmpty() {
		s.Queued += p.keys.open
		s.Ahead = len(p.keys.entries) - p.keys.open
		s.HeldUp = p.heldUpLocked() != nil
	}
	from := p.handledUpToLocked()
	if from < 0 && p.watched.estimate != nil {
		from = *p.watched.estimate
	}
	if from >= 0 {
		s.Lag = max(0, s.HighWatermark-from)
	}
	return s
}
