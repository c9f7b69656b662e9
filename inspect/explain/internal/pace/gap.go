package pace

import (
	"slices"
	"time"
)

// recentGaps is how many gaps between commits show the usual one.
const recentGaps = 8

// UsualGap returns the time within which the group usually commits waiting records, and the number of
// gaps that show it. Both are 0 if that is unknown.
//
// It takes the second longest of the gaps before the last advance: rebalances add short gaps, and one
// outage must not excuse the next. On a quiet topic the gaps are the producer's, so the time that
// records actually waited limits the result.
func (p Partition) UsualGap() (gap time.Duration, count int) {
	advances, _ := p.Commits.advances()
	if len(advances) == 0 {
		return 0, 0
	}
	last, _ := p.Commits.search(advances.last().At)
	var gaps, waits []time.Duration
	for i := last; i > 0 && len(gaps) < recentGaps; i-- {
		previous, next := p.Commits[i-1], p.Commits[i]
		gaps = append(gaps, next.At.Sub(previous.At))
		if since, isKnown := p.waitingSince(previous); isKnown && next.Offset > previous.Offset {
			waits = append(waits, max(next.At.Sub(since), time.Second))
		}
	}
	if len(gaps) == 1 && len(waits) == 1 {
		return waits[0], 1
	}
	if len(gaps) < 2 {
		return 0, 0
	}
	slices.Sort(gaps)
	gap = gaps[len(gaps)-2]
	if len(waits) >= 2 {
		gap = min(gap, 2*slices.Max(waits))
	}
	return gap, len(gaps)
}

// waitingSince returns the earliest time after a commit at which a record can have been waiting.
func (p Partition) waitingSince(commit Point) (since time.Time, isKnown bool) {
	end, isKnown := p.endAt(commit.At)
	if end-commit.Offset > 1 { // one offset may be a transaction marker
		return commit.At, isKnown
	}
	return p.allEnds().staysUntil(Point{commit.At, end}), isKnown
}
