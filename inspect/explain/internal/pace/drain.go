package pace

import (
	"slices"
	"time"
)

// A drain is a period, up to now, in which a member has worked on a backlog without a break.
type drain struct {
	// idle is the last commit before the period, or zero if none is known.
	idle time.Time
	// total sums the member's backlogs at its commits in the period.
	total trend
}

// drainOf measures the backlogs of one member.
func drainOf(backlogs []Partition) drain {
	lastAdvances := make([]time.Time, len(backlogs))
	var times []time.Time
	for i, p := range backlogs {
		advances, _ := p.Commits.advances()
		for _, c := range advances {
			times = append(times, c.At)
			lastAdvances[i] = c.At
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	times = latestSpaced(times)

	total := make(trend, len(times))
	activeLag := make([]int64, len(times)) // without the partitions that have not advanced since
	for i, p := range backlogs {
		for j, estimate := range p.estimateAt(times) {
			total[j].at = estimate.at
			total[j].committed += estimate.committed
			total[j].end += estimate.end
			if !lastAdvances[i].Before(estimate.at) {
				activeLag[j] += estimate.lag()
			}
		}
	}
	for j, lag := range slices.Backward(activeLag) {
		if lag <= total.recent().arrivalsIn(inFlight) {
			return drain{idle: times[j], total: total[j+1:]}
		}
	}
	return drain{total: total}
}

// shrinks reports whether the total backlog has fallen from its peak by more than uneven commits explain.
func (d drain) shrinks() bool {
	if len(d.total) == 0 {
		return false
	}
	falling := d.total[d.total.peak():]
	return -falling.rise() >= max(MinGrowth, falling.arrivalsIn(inFlight))
}

// covers reports whether the member has been busy throughout a partition's wait. An idle member would
// have given the partition its turn.
func (d drain) covers(p Partition) bool {
	return len(p.Ends) > 0 && p.Ends.last().At.Sub(d.idle) >= p.Waited-Standing
}

// estimateAt returns the partition's positions at some times. Before its first known commit it made no
// progress, and before its first known log end offset, records arrived as they do now.
func (p Partition) estimateAt(times []time.Time) trend {
	ends := p.allEnds()
	rate := p.Ends.rate()
	if len(ends) == 0 {
		return nil
	}
	var t trend
	for _, at := range times {
		committed := p.committedAt(at)
		if committed < 0 {
			committed = p.firstCommitted()
		}
		end, isKnown := ends.interpolate(at)
		switch {
		case isKnown:
		case at.Before(ends[0].At) && rate != nil:
			end = ends[0].Offset - int64(*rate*ends[0].At.Sub(at).Seconds())
		default:
			end = ends.last().Offset
		}
		t = append(t, position{at: at, committed: committed, end: max(end, committed)})
	}
	return t
}

func (p Partition) firstCommitted() int64 {
	if len(p.Commits) == 0 {
		return p.Committed
	}
	return p.Commits[0].Offset
}
