package consume

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/internal/kgox"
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
		Topic: p.id.Topic, Partition: p.id.Partition, Committed: p.offsets.committed.Offset, HighWatermark: p.fetch.End(),
		Position: p.positionLocked().Offset, Stopped: p.gate.err(), Paused: p.gate.isPaused(),
		Blocked: v.Blocker, BlockedSince: v.Since, Err: v.Err, FetchErr: facts.FetchErr,
	}
	s.Stalled = v.Unready && v.Blocker != blocked.ByStop && !(v.Reported && v.Blocker == blocked.ByFetch) // these have their own fields
	for l := range p.lanesLocked() {
		if c := l.call; c != nil {
			if s.Since.IsZero() || c.began.Before(s.Since) {
				s.Since = c.began
			}
		}
	}
	s.Queued = p.queue.count() + p.ledger.Unfinished()
	s.Ahead = p.ledger.Ahead()
	s.HeldUp = p.keys != nil && p.keys.heldUpLocked() != nil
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

// Starting reports whether open functions or Start make the member unready, and their error, if any.
func (co *Consumer) Starting() (unready bool, err error) {
	co.mu.Lock()
	defer co.mu.Unlock()
	if co.run == nil || co.run.open == nil {
		return false, nil
	}
	for _, tp := range slices.SortedFunc(maps.Keys(co.live), topicPartition.Compare) {
		s := co.live[tp].snapshot()
		if s.problem() != nil && (!co.started || co.prepared[tp] != nil && (s.failures > 1 || s.stalled != nil)) {
			return true, fmt.Errorf("%s[%d] cannot start: %w", tp.Topic, tp.Partition, s.problem())
		}
	}
	if co.started {
		return false, nil
	}
	return co.startErr != nil || len(co.partitions)+len(co.prepared) > 0, co.startErr
}

// Failing implements warmup.Config.Failing.
func (co *Consumer) Failing() map[kgox.TopicPartition]bool {
	co.mu.Lock()
	defer co.mu.Unlock()
	failing := make(map[topicPartition]bool)
	for tp, o := range co.live {
		if o.snapshot().problem() != nil {
			failing[tp] = true
		}
	}
	return failing
}

// Unstarted lists the owned partitions whose own handler has not started. It omits those that were warmed up and
// have not failed: they are about to start, sooner than they could on another member. After the cold start it lists
// only those that fail, because the next owner may be a broken release.
func (co *Consumer) Unstarted() map[string][]int32 {
	var unstarted []topicPartition
	for _, p := range co.sorted() {
		p.mu.Lock()
		o := p.opening
		p.mu.Unlock()
		if o == nil {
			continue
		}
		s := o.snapshot()
		loading := !o.proven && (s.stage == stageOpening || s.stage == stageStarting && o.ready == nil)
		if loading || s.stage != stageRunning && s.problem() != nil {
			unstarted = append(unstarted, p.id)
		}
	}
	return byTopic(slices.Values(unstarted))
}
