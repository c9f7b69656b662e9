package meter

import (
	"sync/atomic"
	"time"
)

// A Call is a running handler call. It consists of steps if the handler takes one record at a time.
type Call struct {
	// Due is the number of handled records at which to call Next. It belongs to the goroutine that does.
	Due int

	partition *Partition
	ended     atomic.Bool // Next may follow End if the handler has left a goroutine running
	timed     atomic.Bool // the current step is in Meter.flight

	// Meter.mu guards the current step.
	handled  int // before it
	began    float64
	inFlight int       // when it began, including itself
	partial  bool      // then many running calls were not timed
	admitted []float64 // by slot count: since when it has a slot, if calls queue for them; -1 before
	shared   []float64 // Meter.shared when it began
}

// Begin notes that a handler call begins.
func (p *Partition) Begin(now time.Time) *Call {
	p.meter.running.Add(1)
	c := &Call{partition: p}
	c.Next(now, 0)
	return c
}

// Next ends a step after the call has handled the given number of records in all, and begins another.
func (c *Call) Next(now time.Time, handled int) {
	m := c.partition.meter
	c.Due = handled + int(c.partition.stride.Load())
	since := now.Sub(m.epoch)
	timing := int64(since) >= m.resume.Load()
	if !timing && !c.timed.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.advance(since.Seconds())
	if c.timed.Swap(timing) {
		m.leave(c, Result{Handled: handled, Single: true})
	}
	if c.ended.Load() {
		c.timed.Store(false)
	} else if timing {
		m.enter(c, handled)
	}
}

// A Result is the outcome of a call.
type Result struct {
	Handled     int  // records
	Single      bool // the handler takes one record at a time
	Failed      bool
	Interrupted bool // it was cut short, through no fault of the handler
}

// Defer ends the call, because the handler has passed its work to sink. If sink is nil, the work cannot be
// timed, and the partition reports no cost from now on.
func (c *Call) Defer(now time.Time, r Result, sink *Sink) {
	if sink == nil {
		c.partition.unmeasured.Store(true)
	} else {
		c.partition.sink.Store(sink)
	}
	c.End(now, r)
}

// End ends the call, unless it has ended.
func (c *Call) End(now time.Time, r Result) {
	m := c.partition.meter
	if c.ended.Swap(true) {
		return
	}
	defer m.running.Add(-1)
	if !c.timed.Load() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.advance(now.Sub(m.epoch).Seconds())
	if c.timed.Swap(false) {
		m.leave(c, r)
	}
}
