package member

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A HealthState sums up how a member is, see [Member.Health].
type HealthState string

const (
	// HealthJoining: the member is not in the group yet, or was put out and joins again.
	HealthJoining HealthState = "joining"
	// HealthIdle: the member is in the group and has nothing to do.
	HealthIdle HealthState = "idle"
	// HealthWorking: handlers run, or records wait for them. Health.Err is set if a partition is
	// blocked.
	HealthWorking HealthState = "working"
	// HealthStalled: a partition has made no progress for Config.StallTimeout, was stopped, or keeps
	// getting fetch errors; or its dead-letter or retry records are rejected.
	HealthStalled HealthState = "stalled"
	// HealthFenced: no handler may run, because the coordinator does not acknowledge the member or
	// another process has its instance id.
	HealthFenced HealthState = "fenced"
	// HealthClosed: Close was called, or the client was closed.
	HealthClosed HealthState = "closed"
)

// Health is how a member is.
type Health struct {
	State HealthState
	Owned int  // partitions that the member has
	Runs  bool // a call of Run is under way

	// Lease is how long handlers may go on without a further acknowledgement by the coordinator. It
	// is 0 if none may run, and before the member is in the group.
	Lease time.Duration

	// Stalled are the partitions that make no progress, see Config.StallTimeout, that StopPartition
	// stopped, or that cannot be fetched.
	Stalled []PartitionStatus

	// Err is why the member is stalled, fenced, joining again or unable to join, as in
	// EventWaiting; or why it is closed, unless Close was called. A ready member has an Err if a
	// partition is blocked and Config.StallTimeout has not passed, see PartitionStatus.Blocked.
	Err error
}

// Ready is for readiness probes. It reports whether the member is in the group and handles
// everything that it has. With partitions and without a call of Run it is false.
func (h Health) Ready() bool {
	return (h.State == HealthIdle || h.State == HealthWorking) && (h.Runs || h.Owned == 0)
}

// String returns the health in one line, for people.
func (h Health) String() string {
	if h.Err != nil {
		return fmt.Sprintf("%s, %d partitions: %v", h.State, h.Owned, h.Err)
	}
	return fmt.Sprintf("%s, %d partitions", h.State, h.Owned)
}

// Health returns how the member is. It sends no request and may be called from any goroutine.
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

// A PartitionStatus is how far a member is with one of its partitions.
type PartitionStatus struct {
	Topic     string
	Partition int32

	// Position is the offset of the next record to handle, and Committed the offset that the group
	// has committed, as far as this member knows. Both are -1 until they are known.
	Position, Committed int64

	// HighWatermark is the end of the partition, and -1 until it is known. Lag is the number of offsets
	// from Position to HighWatermark, and 0 until both can be determined. While Run is in progress and the
	// leader responds, they are at most about 15 s old, also if the partition is paused or blocked.
	HighWatermark, Lag int64

	// Queued is the number of records that wait, including those that the handler is working on.
	Queued int

	// Ahead is how many records behind Position are handled already, which only [ByKey] does. They
	// are handled again if the member crashes. HeldUp is true while Config.MaxAhead or
	// BufferBytes keeps further records from being handled, see EventHeldUp.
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

	// Stopped is why nothing of the partition is handled: the *Failure for which OnFailure chose
	// StopPartition, or an ErrOutOfRange, see OutOfRangeStop.
	Stopped error

	// Paused is true from [Member.Pause] to Resume.
	Paused bool

	// FetchErr is why the partition cannot be fetched, if that failed more than once. Fetching is
	// tried again. After its last occurrence the error stays for up to 15 s, unless records come.
	FetchErr error
}

// Partitions returns the progress of each partition that the member has, sorted by topic and
// partition.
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
