package pace

import "time"

// similarRates is the factor up to which a part of a period counts as typical of it.
const similarRates = 1.25

// rates returns the recent rates, given the positions of the commits. A rate is nil if it was not measured.
//
// Rates are most precise from one commit to another. But the commits of one burst show only how fast the
// consumer can be, so the period then includes the time around them.
//
// The period can begin before the first poll only if the offsets log is readable and the records' timestamps are
// accurate. If bursts are further apart than the period, the rates vary from run to run, and a group that is too slow
// can seem to be catching up until about five bursts have arrived.
func (p Partition) rates(t trend) (arriving, handled *float64) {
	// A single commit may cover any length of time.
	hasPeriod := len(t) > 1 || (len(t) == 1 && p.hasCaughtUpSince(t[0]))
	if !hasPeriod {
		return p.Ends.rate(), p.handledOfBurst(t)
	}
	window := rateWindow
	if len(p.Ends) > 0 && t.recent().pausesBefore(p.Ends.last().At) {
		window = max(window, p.Ends.last().At.Sub(p.Ends[0].At))
	}
	recent := t.covering(window)
	whole := p.observedAround(recent)
	switch {
	case recent.span() >= window:
		return recent.rates()
	case whole.span() < minRateSpan:
		return nil, nil
	case recent.isSpreadOver(whole) && areSimilar(recent.arriving(), whole.arriving()):
		return recent.rates()
	case whole[0].at.Before(recent[0].at): // the first commit may include records that were handled long before
		limit := max(recent.handled(), whole.arriving())
		return new(whole.arriving()), new(min(whole.handled(), limit))
	}
	return whole.rates()
}

func (t trend) rates() (arriving, handled *float64) { return new(t.arriving()), new(t.handled()) }

// pausesBefore reports whether the arrivals or the commits have paused between the start of t and a time. The rates of t
// then depend on how many bursts it happens to include.
func (t trend) pausesBefore(now time.Time) bool {
	const pause = rateWindow / 3
	last := t[0]
	for _, next := range t {
		if next.at.Sub(last.at) > pause {
			return true
		}
		if next.end > last.end {
			last = next
		}
	}
	return now.Sub(last.at) > pause
}

func areSimilar(a, b float64) bool { return max(a, b) <= similarRates*min(a, b) }

// isSpreadOver reports whether the commits in t cover most of a longer period.
func (t trend) isSpreadOver(whole trend) bool {
	if len(t) < 2 {
		return false
	}
	meanGap := t.span() / time.Duration(len(t)-1)
	covered := t.span() + 2*meanGap // even regular commits leave up to one gap at each end
	return similarRates*covered.Seconds() >= whole.span().Seconds()
}

// handledOfBurst returns the rate at which the group committed while polls saw a single burst arrive. It is
// nil for other traffic, or if the group has an older backlog. A current group is otherwise assumed to handle
// records as fast as they arrive, but the rate of one burst may be far more than it can handle.
func (p Partition) handledOfBurst(t trend) *float64 {
	isCurrent := p.hasOnlyNewRecords() || t.steadyState() == Current
	if !isCurrent || !p.Ends.hasOneBurst() {
		return nil
	}
	polled := trend{p.firstPoll(p.Committed), p.lastPoll()}
	return new(min(polled.handled(), polled.arriving()))
}

// hasOneBurst reports whether the offsets rise in one stretch, and otherwise nearly stop for longer than random
// arrivals at their mean rate would.
func (s Series) hasOneBurst() bool {
	const (
		pauseShare        = 0.25 // of the mean rate
		unlikelyShortfall = 6    // offsets
	)
	rate := s.rate()
	if rate == nil {
		return false
	}
	var paused time.Duration
	bursts, wasPaused := 0, true
	for i := 1; i < len(s); i++ {
		interval := s[i].At.Sub(s[i-1].At)
		isPaused := perSecond(s[i].Offset-s[i-1].Offset, interval) < *rate*pauseShare
		if isPaused {
			paused += interval
		} else if wasPaused {
			bursts++
		}
		wasPaused = isPaused
	}
	return bursts == 1 && *rate*paused.Seconds() >= unlikelyShortfall
}

// hasCaughtUpSince reports whether the group has committed every record that arrived after a position,
// and there were such records.
func (p Partition) hasCaughtUpSince(from position) bool {
	hasAdvanced := p.Committed > from.committed
	isAtEnd := len(p.Ends) > 0 && p.Committed >= p.Ends.last().Offset-1 // one offset may be a marker
	return hasAdvanced && isAtEnd
}

// observedAround extends t to the first and the last poll.
func (p Partition) observedAround(t trend) trend {
	if len(p.Ends) == 0 {
		return t
	}
	if t[0].at.After(p.Ends[0].At) {
		return trend{p.firstPoll(t[0].committed), p.lastPoll()}
	}
	return trend{t[0], p.lastPoll()}
}

// firstPoll returns the position at the first poll. A later commit bounds an offset that is unknown or was rewound.
func (p Partition) firstPoll(laterCommit int64) position {
	end := p.Ends[0]
	committed := end.Offset
	if p.CommittedAtFirstPoll != nil {
		committed = *p.CommittedAtFirstPoll
	}
	return position{at: end.At, committed: min(committed, laterCommit), end: end.Offset}
}

func (p Partition) lastPoll() position {
	end := p.Ends.last()
	return position{at: end.At, committed: p.Committed, end: end.Offset}
}
