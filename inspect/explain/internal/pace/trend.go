package pace

import (
	"math"
	"slices"
	"time"
)

const (
	// MinGrowth is the least change of lag, in offsets, that counts.
	MinGrowth = 10
	// LastingGrowth is how long lag must grow to rule out a short burst.
	LastingGrowth = 25 * time.Second
	// longestLull is how long a growing lag may shrink between two bursts.
	longestLull = 2 * time.Minute
	// minCommits is how many commits show a trend.
	minCommits = 3
	// rateWindow is the shortest period for a recent rate, if the history allows.
	rateWindow = 30 * time.Second
	// minRateSpan is the shortest period for any rate.
	minRateSpan = time.Second
	// inFlight is how many seconds' records a consumer that has caught up may leave uncommitted.
	inFlight = 2 * time.Second
)

// A position is where a commit left the group.
type position struct {
	at             time.Time
	committed, end int64
	quiet          time.Duration // until the next record arrived, if that is known
}

func (p position) lag() int64 { return p.end - p.committed }

// A trend has successive positions without a rewind.
type trend []position

func (t trend) last() position      { return t[len(t)-1] }
func (t trend) span() time.Duration { return t.last().at.Sub(t[0].at) }
func (t trend) rise() int64         { return t.last().lag() - t[0].lag() }
func (t trend) arriving() float64   { return perSecond(t.last().end-t[0].end, t.span()) }
func (t trend) handled() float64    { return perSecond(t.last().committed-t[0].committed, t.span()) }

// arrivalsIn returns how many offsets usually arrive in d, and at least one, which may be a marker.
func (t trend) arrivalsIn(d time.Duration) int64 { return max(int64(t.arriving()*d.Seconds()), 1) }

// recent returns the shortest end of t that shows a rate.
func (t trend) recent() trend { return t.covering(rateWindow) }

// covering returns the shortest end of t that spans a period, or else all of t.
func (t trend) covering(period time.Duration) trend {
	for i := len(t) - minCommits; i > 0; i-- {
		if t[i:].span() >= period {
			return t[i:]
		}
	}
	return t
}

// sinceCaughtUp returns the positions after the last one without a backlog.
func (t trend) sinceCaughtUp() trend {
	for i, p := range slices.Backward(t) {
		if p.lag() <= t.arrivalsIn(inFlight) {
			return t[i+1:]
		}
	}
	return t
}

// fromTrough returns the positions from the last one with the least lag.
func (t trend) fromTrough() trend {
	trough := 0
	for i, p := range t {
		if p.lag() <= t[trough].lag() {
			trough = i
		}
	}
	return t[trough:]
}

// peak returns the index of the first position with the most lag.
func (t trend) peak() int {
	peak := 0
	for i, p := range t {
		if p.lag() > t[peak].lag() {
			peak = i
		}
	}
	return peak
}

func (t trend) meanLag() float64 {
	var sum float64
	for _, p := range t {
		sum += float64(p.lag())
	}
	return sum / float64(len(t))
}

// oscillates reports whether the rise from the first position to the last hardly shows in the mean lag.
// With even growth, the two halves differ by half of the rise.
func (t trend) oscillates() bool {
	spaced := t.spaced()
	middle := len(spaced) / 2
	return spaced[middle:].meanLag()-spaced[:middle].meanLag() < float64(t.rise())/4
}

// spaced omits positions in quick succession. Polling yields one for every commit, and these would
// outweigh the few earlier ones.
func (t trend) spaced() trend {
	const maxSteps = 32
	kept := trend{t[0]}
	for _, p := range t[1:] {
		if p.at.Sub(kept.last().at) >= t.span()/maxSteps {
			kept = append(kept, p)
		}
	}
	return kept
}

// largestFall returns the most lag that the group has worked off.
func (t trend) largestFall() int64 {
	var highest, fall int64
	for _, p := range t {
		highest = max(highest, p.lag())
		fall = max(fall, highest-p.lag())
	}
	return fall
}

// burstSize estimates the records in one burst, from the pauses between arrivals.
func (t trend) burstSize() int64 {
	var pause time.Duration
	for _, p := range t {
		pause = max(pause, p.quiet)
	}
	return t.arrivalsIn(min(pause, longestLull))
}

// noise returns the change of lag that uneven commits and random arrivals can explain.
func (t trend) noise() int64 {
	jitter := min(max(t.span()/5, time.Second), commitJitter)
	// A delayed group replays the randomness of the records that were already waiting.
	arrived := t.arrivalsIn(t.span())
	deviation := math.Sqrt(float64(arrived + min(arrived, t[0].lag())))
	return max(MinGrowth, t.arrivalsIn(jitter), int64(3*deviation))
}

// Growth describes a rise of the lag that commits leave behind.
type Growth struct {
	Span time.Duration
	// IsConfirmed means that the growth was measured for [LastingGrowth], and continues.
	IsConfirmed bool

	arriving, handled float64
}

// growth reports whether the lag grows by more than the bursts that the group has absorbed before.
func (t trend) growth() (Growth, bool) {
	backlog := t.sinceCaughtUp()
	rising := backlog.fromTrough()
	peak := rising.peak()
	climb, lull := rising[:min(peak+1, len(rising))], rising[peak:]
	if len(climb) < minCommits || rising.rise() < rising.noise() || rising.oscillates() {
		return Growth{}, false
	}
	g := Growth{Span: rising.span(), arriving: rising.arriving(), handled: rising.recent().handled()}
	gained := climb.rise()
	if len(backlog) < len(t) {
		gained = climb.last().lag()
	}
	absorbed := t[:len(t)-len(lull)].largestFall()
	isUsualBurst := gained <= max(absorbed*3/2, climb.burstSize()*5/4)
	hasSpedUp := g.handled >= g.arriving

	// Only a group whose lag has fallen before can be between two bursts.
	isFalling := -lull.rise() >= lull.noise()
	mayBeLull := absorbed >= MinGrowth && lull.span() <= min(climb.span(), longestLull)
	isOver := isFalling && !mayBeLull

	// A brief growth counts only if nothing is known about the time before it.
	isLasting := climb.span() >= LastingGrowth
	isBrief := !isLasting && t.span() >= LastingGrowth

	g.IsConfirmed = isLasting && !isFalling
	return g, !isUsualBurst && !hasSpedUp && !isOver && !isBrief
}

// steadyState returns the state of a partition whose lag was not seen to grow.
func (t trend) steadyState() State {
	backlog := t.sinceCaughtUp()
	switch {
	case len(t) == 0:
		return Unknown
	case len(backlog) == 0:
		return Current
	case len(backlog) < minCommits:
		return Unknown
	}
	recent := backlog.recent()
	switch {
	case recent.handled() < recent.arriving()*(1-rateTolerance):
		return Unknown
	case t.last().lag() <= t.arrivalsIn(Standing):
		return Current
	case recent.handled() > recent.arriving()*(1+rateTolerance):
		return CatchingUp
	}
	return Delayed
}
