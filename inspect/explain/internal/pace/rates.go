package pace

import "time"

// similarRates is the factor up to which a part of a period counts as typical of it.
const similarRates = 1.25

// rates returns the recent rates, given the positions of the commits. A rate is nil if it was not measured.
//
// Rates are most precise from one commit to another. But the commits of one burst show only how fast the
// consumer can be, so the period then includes the time around them.
func (p Partition) rates(t trend) (arriving, handled *float64) {
	// A single commit may cover any length of time.
	hasPeriod := len(t) > 1 || (len(t) == 1 && p.hasCaughtUpSince(t[0]))
	if !hasPeriod {
		return p.Ends.rate(), p.handledOfBurst()
	}
	recent := t.recent()
	whole := p.observedAround(recent)
	isSpread := recent.isSpreadOver(whole)
	switch {
	case recent.span() >= rateWindow:
		return recent.rates()
	case whole.span() < minRateSpan:
		return nil, nil
	case isSpread && areSimilar(recent.arriving(), whole.arriving()):
		return recent.rates()
	case isSpread && p.committedAt(whole[0].at) < 0: // whole may lack the records of the first commit
		return new(whole.arriving()), new(max(recent.handled(), whole.handled()))
	}
	return whole.rates()
}

func (t trend) rates() (arriving, handled *float64) { return new(t.arriving()), new(t.handled()) }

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

// handledOfBurst returns the rate at which the group has committed a burst that polls saw arrive, or nil if
// there is none. Only with even traffic does a lack of old records show that the group is as fast as the producer.
func (p Partition) handledOfBurst() *float64 {
	if !p.hasOnlyNewRecords() || !p.Ends.hasBurst() {
		return nil
	}
	return Series{p.Ends[0], {p.Ends.last().At, p.Committed}}.rate()
}

// hasBurst reports whether the offsets pause for longer than random arrivals at their mean rate would.
func (s Series) hasBurst() bool {
	const unlikelyShortfall = 6 // offsets
	var paused time.Duration
	for i := 1; i < len(s); i++ {
		if s[i].Offset == s[i-1].Offset {
			paused += s[i].At.Sub(s[i-1].At)
		}
	}
	rate := s.rate()
	return rate != nil && *rate*paused.Seconds() >= unlikelyShortfall
}

// hasCaughtUpSince reports whether the group has committed every record that arrived after a position,
// and there were such records.
func (p Partition) hasCaughtUpSince(from position) bool {
	return len(p.Ends) > 0 && p.Committed > from.committed && p.Committed >= p.Ends.last().Offset-1 // one offset may be a marker
}

// observedAround extends t to the first and the last poll.
func (p Partition) observedAround(t trend) trend {
	if len(p.Ends) == 0 {
		return t
	}
	first, last := p.Ends[0], p.Ends.last()
	now := position{at: last.At, committed: p.Committed, end: last.Offset}
	if !t[0].at.After(first.At) {
		return trend{t[0], now}
	}
	committed := p.committedAt(first.At)
	if committed < 0 || committed > t[0].committed { // it is unknown, or was rewound
		committed = min(t[0].committed, first.Offset)
	}
	return trend{{at: first.At, committed: committed, end: first.Offset}, now}
}
