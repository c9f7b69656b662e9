package metrics

import (
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// memberGauges sums up what groupkit members report about themselves. There are no series per member,
// because member IDs change with every restart.
type memberGauges struct {
	utilization *float64       // the highest of any member or overloaded partition, or nil
	warmUpAge   *time.Duration // of the oldest warm-up, or nil if there is none
	failing     int            // warm-ups whose open function fails
	// warming has the poll that first saw each warm-up. The start time that a member reports is by
	// its own clock.
	warming map[warmUpKey]time.Time
}

// warmUpKey is a partition that a member is preparing. A static member is identified by its instance
// ID, so that a crash loop counts as one warm-up.
type warmUpKey struct {
	member string
	partitionKey
}

// update stores a polled group. Members report nothing during a rebalance, so the values then stay.
func (m *memberGauges) update(found inspect.Group, at time.Time, hasCommits bool) {
	isRebalancing := len(found.Members) > 0 && (found.State == nil || *found.State != "Stable")
	if found.Members == nil || isRebalancing {
		return
	}
	now := memberGauges{}
	for _, member := range found.Members {
		if load := member.Load; load != nil && load.Utilization != nil && (now.utilization == nil || *load.Utilization > *now.utilization) {
			now.utilization = load.Utilization
		}
		id := member.ID
		if member.Instance != nil {
			id = *member.Instance
		}
		for _, w := range member.WarmUps {
			if w.Failing {
				now.failing++
			}
			for _, of := range w.Partitions {
				for _, number := range of.Partitions {
					now.addWarmUp(warmUpKey{id, topicpart.Of(of.Topic, number)}, m.warming, at)
				}
			}
		}
	}
	if len(found.Members) > 0 && (found.Lag == nil || !hasCommits) { // load is reported in commits
		now.utilization = m.utilization
	} else if found.Lag != nil {
		for _, p := range found.Lag.Partitions {
			if p.Member != nil && p.Load.Overloaded() && (now.utilization == nil || p.Load.Demand > *now.utilization) {
				now.utilization = new(p.Load.Demand)
			}
		}
	}
	*m = now
}

func (m *memberGauges) addWarmUp(key warmUpKey, before map[warmUpKey]time.Time, at time.Time) {
	since, seen := before[key]
	if !seen {
		since = at
	}
	if m.warming == nil {
		m.warming, m.warmUpAge = map[warmUpKey]time.Time{}, new(time.Duration)
	}
	m.warming[key], *m.warmUpAge = since, max(*m.warmUpAge, at.Sub(since))
}

// series returns the number of series, which is 0 for most groups.
func (m *memberGauges) series() (n int) {
	if m.utilization != nil {
		n++
	}
	if m.warmUpAge != nil {
		n += 2
	}
	return n
}
