package consume

import "cmp"

// A gate holds the reasons not to call a partition's handler. The zero value is open.
type gate struct {
	paused     bool  // by Pause
	pausedAll  bool  // by PauseAll
	evicted    int   // running calls that the watchdog canceled
	stopped    error // by StopPartition
	outOfRange error // with StopOnOutOfRange; also stops the run
}

func (g *gate) isOpen() bool { return !g.awaitsResume() && g.outOfRange == nil && g.evicted == 0 }

// awaitsResume reports whether the user has paused or stopped the partition.
func (g *gate) awaitsResume() bool { return g.isPaused() || g.stopped != nil }

func (g *gate) isPaused() bool { return g.paused || g.pausedAll }

// err returns why the partition is stopped, or nil.
func (g *gate) err() error { return cmp.Or(g.stopped, g.outOfRange) }

func (g *gate) pause() { g.paused = true }

func (g *gate) setPausedAll(on bool) { g.pausedAll = on }

func (g *gate) stop(cause error) { g.stopped = cause }

// resume ends a stop and a pause, but not that of PauseAll. It reports whether there was a stop.
func (g *gate) resume() (wasStopped bool) {
	wasStopped = g.stopped != nil
	g.paused, g.stopped = false, nil
	return wasStopped
}

// setOutOfRange records a gap in the log, or with nil that a Seek has left it.
func (g *gate) setOutOfRange(gap error) { g.outOfRange = gap }

func (g *gate) evict() { g.evicted++ }

// evictedReturned notes that an evicted call has returned, and reports whether it was the last.
func (g *gate) evictedReturned() (last bool) {
	g.evicted--
	return g.evicted == 0
}
