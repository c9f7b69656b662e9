package consume

import "time"

// skipLogInterval is how long a logged Seek keeps its partition's similar ones out of the log.
const skipLogInterval = time.Minute

// A skipThrottle limits how often the forward seeks of one partition are logged. The zero value allows the next.
type skipThrottle struct {
	loggedAt time.Time
	distance int64 // of the last logged seek, in offsets
	unlogged int   // seeks since then
}

// allow reports whether to log a seek over the given number of offsets, and how many were not logged before it.
func (t *skipThrottle) allow(now time.Time, distance int64) (unlogged int, allowed bool) {
	isRecent := now.Sub(t.loggedAt) < skipLogInterval
	isFarther := distance/2 >= t.distance // skipping one bad record must not hide the loss of thousands
	if isRecent && !isFarther {
		t.unlogged++
		return 0, false
	}
	unlogged = t.unlogged
	*t = skipThrottle{loggedAt: now, distance: distance}
	return unlogged, true
}

// logSkip logs a Seek past unhandled records. It is no warning, because programs that restore stored offsets seek
// forward on purpose. from is -1 if the position was unknown.
func (co *Consumer) logSkip(p *partition, from, to int64) {
	if from < 0 || to <= from {
		return
	}
	p.mu.Lock()
	unlogged, allowed := p.seeks.skips.allow(time.Now(), to-from)
	p.mu.Unlock()
	if allowed {
		co.cfg.Logger.Info("Seek skipped unhandled records", "group", co.cfg.Retry.Group, "topic", p.id.Topic, "partition", p.id.Partition,
			"fromOffset", from, "toOffset", to, "unloggedSeeks", unlogged)
	}
}
