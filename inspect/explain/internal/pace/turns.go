package pace

import (
	"cmp"
	"slices"
	"time"
)

// MeasureTogether is [Measure] for the backlogs of one member. The Java client and librdkafka work
// through all fetched records of one partition before the next, so a partition may pause for minutes
// while its owner progresses. Such a partition is catching up while the sum shrinks. It is behind if the
// sum is, but only if it has paused before, because a stall makes the sum grow too.
func MeasureTogether(backlogs []Partition) []Result {
	results := make([]Result, len(backlogs))
	for i, p := range backlogs {
		results[i] = Measure(p)
	}
	isAdvancing := slices.ContainsFunc(results, func(r Result) bool { return r.State != Stalled })
	if !isAdvancing || waitAlike(backlogs) {
		return results
	}
	sum := sumOf(backlogs)
	total := Measure(sum)
	work := drainOf(backlogs)
	catchesUp := total.State != Behind && advancesOnTime(backlogs, sum.Gap) && work.shrinks()
	hasTurns := total.Handled != nil && slices.ContainsFunc(backlogs, Partition.takesTurns)
	if !catchesUp && !hasTurns {
		return results
	}
	advances, _ := sum.Commits.advances()
	recent := sum.trendOf(advances).recent()
	for i, p := range backlogs {
		r := &results[i]
		if len(recent) > 1 { // rates add up only over the same period
			own := p.estimateAt([]time.Time{recent[0].at, recent.last().at})
			r.Arriving, r.Handled = new(own.arriving()), new(own.handled())
		}
		isPaused := p.Waited-sum.Waited >= Standing
		switch {
		case catchesUp && isPaused && work.covers(p) && !p.isReplaying():
			r.State, r.AwaitsTurn = CatchingUp, true
		case !p.takesTurns():
		case total.State == Behind:
			r.State, r.Growth = Behind, total.Growth
		case r.State == Stalled:
			r.State = Unknown
		case total.State == CatchingUp:
			r.State = CatchingUp
		}
	}
	return results
}

// advancesOnTime reports whether any partition has advanced recently, given the usual gap between commits.
// A short wait does not show that, because a record may just have arrived in a quiet partition.
func advancesOnTime(partitions []Partition, gap time.Duration) bool {
	return slices.ContainsFunc(partitions, func(p Partition) bool {
		advances, _ := p.Commits.advances()
		if len(advances) == 0 || len(p.Ends) == 0 {
			return false
		}
		p.Gap = gap
		p.Waited = p.Ends.last().At.Sub(advances.last().At)
		return !p.isLate()
	})
}

// isReplaying reports whether a partition repeats records after a rewind.
func (p Partition) isReplaying() bool {
	rewind := p.rewind()
	return rewind != nil && p.Committed < rewind.From
}

// waitAlike reports whether partitions advanced at about the same time, so that none is left out.
func waitAlike(partitions []Partition) bool {
	byWait := func(a, b Partition) int { return cmp.Compare(a.Waited, b.Waited) }
	return slices.MaxFunc(partitions, byWait).Waited-slices.MinFunc(partitions, byWait).Waited < Standing
}

// takesTurns reports whether a partition repeats records after a rewind, or has recently skipped
// commits for a time that is comparable to its current wait.
func (p Partition) takesTurns() bool {
	const slowdown = 6 // how many times longer than an earlier pause the next may be
	if p.isReplaying() {
		return true
	}
	advances, _ := p.Commits.advances()
	shortest := p.Gap
	var longest time.Duration
	for i := len(advances) - 1; i > 0 && i >= len(advances)-2*recentGaps; i-- {
		since, _ := p.waitingSince(advances[i-1])
		longest = max(longest, advances[i].At.Sub(since))
		shortest = min(shortest, advances[i].At.Sub(advances[i-1].At))
	}
	return longest >= max(Standing, shortest*3/2, p.Waited/slowdown)
}

// committedAt returns the committed offset at a time, or -1 before the first known commit.
func (p Partition) committedAt(at time.Time) int64 {
	later, _ := p.Commits.search(at.Add(time.Nanosecond))
	if later == 0 {
		return -1
	}
	return p.Commits[later-1].Offset
}

// sumOf combines the latest commits of partitions. The sum waits only while all of them do.
func sumOf(partitions []Partition) Partition {
	sum := Partition{Waited: partitions[0].Waited}
	var times []time.Time
	for _, p := range partitions {
		sum.Committed += p.Committed
		sum.Gap = max(sum.Gap, p.Gap)
		sum.Waited = min(sum.Waited, p.Waited)
		sum.StallAfter = max(sum.StallAfter, p.StallAfter)
		for _, c := range p.Commits {
			times = append(times, c.At)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	times = latestSpaced(times)
	for _, at := range times {
		if total, isKnown := sumAt(partitions, at); isKnown {
			sum.Commits = append(sum.Commits, Point{at, total.committed})
			sum.EarlierEnds = append(sum.EarlierEnds, Point{at, total.end})
		}
	}
	return sum
}

func sumAt(partitions []Partition, at time.Time) (total position, isKnown bool) {
	for _, p := range partitions {
		committed := p.committedAt(at)
		end, hasEnd := p.allEnds().interpolate(at)
		if committed < 0 || !hasEnd {
			return position{}, false
		}
		total.committed += committed
		total.end += end
	}
	return total, true
}

// latestSpaced returns the last of some sorted times, further apart the older they are.
func latestSpaced(times []time.Time) []time.Time {
	var kept []time.Time
	for _, at := range slices.Backward(times) {
		age := times[len(times)-1].Sub(at)
		if len(kept) == 0 || kept[0].Sub(at) >= max(commitJitter, age/8) {
			kept = slices.Insert(kept, 0, at)
		}
		if len(kept) == 4*recentGaps {
			break
		}
	}
	return kept
}
