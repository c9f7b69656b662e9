package consume

import (
	"time"

	"github.com/groupkit/groupkit/member/internal/blocked"
)

// A Status is a member.PartitionStatus.
type Status struct {
	Topic               string
	Partition           int32
	Position, Committed int64
	HighWatermark, Lag  int64
	Queued              int
	Ahead               int
	HeldUp              bool
	Since               time.Time
	Stalled             bool
	Blocked             blocked.Blocker
	BlockedSince        time.Time
	Err                 error
	Stopped             error
	Paused              bool
	FetchErr            error
	Rate, Demand        float64
}

// Status returns the status of each partition, sorted by topic and partition.
func (co *Consumer) Status() []Status {
	parts, running := co.sorted(), co.Running()
	all := make([]Status, len(parts))
	for i, p := range parts {
		all[i] = p.status(co.fetchFacts(p, running), co.limits)
	}
	return all
}

func (p *partition) status(facts blocked.Facts, limits blocked.Limits) Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := p.judgeLocked(time.Now(), facts, limits)
	s := Status{
		Topic: p.id.Topic, Partition: p.id.Partition, Committed: p.offsets.committed.Offset, HighWatermark: p.fetch.highest,
		Position: p.positionLocked().Offset, Stopped: p.gate.err(), Paused: p.gate.isPaused(),
		Blocked: v.Blocker, BlockedSince: v.Since, Err: v.Err, FetchErr: facts.FetchErr,
	}
	s.Stalled = v.Unready && v.Blocker != blocked.ByStop && !(v.Reported && v.Blocker == blocked.ByFetch) // these have their own fields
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
	s.Queued += p.queue.count()
	if !p.keys.isEmpty() {
		s.Queued += p.keys.open
		s.Ahead = len(p.keys.entries) - p.keys.open
		s.HeldUp = p.heldUpLocked() != nil
	}
	if p.meter != nil {
		s.Rate, s.Demand = p.meter.Demand()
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
