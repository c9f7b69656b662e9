package consume

import (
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

// fetchFacts returns the facts about a partition that its own lock does not guard.
func (co *Consumer) fetchFacts(p *partition, running bool) blocked.Facts {
	f := co.fetcher.Facts(p.id)
	f.Active = running
	return f
}

// Starting reports whether the member is unready because its handler, open function or Start has yet to succeed,
// and their error, if any.
func (co *Consumer) Starting() (unready bool, err error) {
	isRetrying := func() bool {
		return slices.ContainsFunc(co.list(), func(p *partition) bool { return p.judgesRelease() && p.isRetrying() })
	}
	if err := co.probation.err(isRetrying); err != nil {
		return true, err
	}
	co.mu.Lock()
	defer co.mu.Unlock()
	if co.run == nil || co.run.open == nil {
		return false, nil
	}
	return co.handlers.Starting(len(co.partitions))
}

// Failing implements warmup.Config.Failing.
func (co *Consumer) Failing() map[kgox.TopicPartition]bool { return co.handlers.Failing() }

// Unstarted lists the owned partitions whose own handler has not started; see lifecycle.Instance.IsUnstarted.
func (co *Consumer) Unstarted() map[string][]int32 {
	var unstarted []topicPartition
	for _, p := range co.sorted() {
		p.mu.Lock()
		if p.starting != nil && p.starting.IsUnstarted() {
			unstarted = append(unstarted, p.id)
		}
		p.mu.Unlock()
	}
	return byTopic(slices.Values(unstarted))
}
