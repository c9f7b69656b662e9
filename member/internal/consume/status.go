package consume

import (
	"cmp"
	"time"

	"github.com/groupkit/groupkit/member/internal/progress"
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
	Blocked             progress.Blocker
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

func (p *partition) status(facts progress.Facts, limits progress.Limits) Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := p.judgeLocked(time.Now(), facts, limits)
	s := Status{
		Topic: p.id.Topic, Partition: p.id.Partition, Committed: p.committed.Offset, HighWatermark: p.highest,
		Position: p.positionLocked().Offset, Stopped: cmp.Or(p.stopped, p.outOfRange), Paused: p.paused,
		Blocked: v.Blocker, BlockedSince: v.Since, Err: v.Err, FetchErr: facts.FetchErr,
	}
	s.Stalled = v.Unready && v.Blocker != progress.ByStop && !(v.Reported && v.Blocker == progress.ByFetch) // these have their own fields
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
