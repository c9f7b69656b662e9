package buffer

import (
	"math"
	"time"
)

const (
	// gaugeMemory is about how much of a handler's time its speed is measured over.
	gaugeMemory = 2 * time.Second
	// gaugeShares likewise limits the bytes, so that a fast handler that slows down is noticed.
	gaugeShares = 4

	// fetchMargin is how much later than the last fetch the next one may arrive, before the handler runs out of records.
	fetchMargin = 20 * time.Millisecond
	// callsPerFetch keeps most calls full, although the last one of each fetch gets only the remainder.
	callsPerFetch = 2
)

// A supply says whether a partition needs its next fetch.
type supply uint8

const (
	caughtUp supply = iota // the broker had no further records
	low                    // it has a backlog, and its queue is at most half full
	stocked                // it has a backlog, and a longer queue

	supplies
)

// An Arrival describes the records that a poll has returned for a partition.
type Arrival struct {
	HasBacklog bool  // the broker has further records
	Call       int64 // the memory of a full handler call, if the handler pays for each call
}

// A gauge measures how fast a partition's records are finished, and how long it waits for more.
type gauge struct {
	last   Arrival
	supply supply

	finished int64         // bytes
	busy     time.Duration // while records were unfinished
	busyAt   time.Time     // the end of that time

	wait      time.Duration // the last one, from a low supply to the next arrival
	waitingAt time.Time
	paused    bool // since the last arrival, so the wait may include a fetch without the partition
}

// advance counts the time since the last call, if the partition had unfinished records.
func (g *gauge) advance(now time.Time, wasBusy bool) {
	if wasBusy {
		g.busy += now.Sub(g.busyAt)
	}
	g.busyAt = now
}

func (g *gauge) arrive(now time.Time, arrival Arrival) {
	if g.supply == low && !g.paused {
		g.wait = now.Sub(g.waitingAt)
	}
	g.last = arrival
	g.waitingAt = now
	g.paused = false
}

func (g *gauge) finish(now time.Time, bytes, share int64) {
	if g.busy > gaugeMemory || g.finished > gaugeShares*share {
		g.busy /= 2
		g.finished /= 2
	}
	g.advance(now, true)
	g.finished += bytes
}

// speed returns bytes per second, or 0 until records are finished.
func (g *gauge) speed() float64 { return float64(g.finished) / max(g.busy, time.Microsecond).Seconds() }

// fetchBytes returns how much each fetch has to bring to keep the handler busy.
func (g *gauge) fetchBytes() int64 {
	cycle := g.wait + fetchMargin
	handled := min(g.speed()*cycle.Seconds(), math.MaxInt32)
	return max(int64(handled), callsPerFetch*g.last.Call)
}
