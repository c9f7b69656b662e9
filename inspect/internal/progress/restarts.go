package progress

import "time"

// crashLoopDepartures is how many departures make a crash loop. Two could be deployments.
const crashLoopDepartures = 3

// departures has the last times at which a backlog's owner went away, oldest first.
type departures [crashLoopDepartures]time.Time

func (d *departures) add(at time.Time) {
	copy(d[:], d[1:])
	d[len(d)-1] = at
}

// isLoop reports whether enough owners went away after a record became due.
func (d *departures) isLoop(due time.Time) bool { return d[0].After(due) }

// haveCeased reports whether the next restart of a crash loop is overdue. It allows for a backoff that
// doubles, and for restarts that polls miss.
func (d *departures) haveCeased(now time.Time) bool {
	first, last := d[0], d[len(d)-1]
	return !first.IsZero() && now.Sub(last) > max(2*last.Sub(first), time.Minute)
}
