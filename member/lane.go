package member

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/handling"
)

// A lane is where records of a partition are handled one call after the other. Each partition has
// one. With ByKey it only starts others, one for each record that is handled at the time.
//
// The partition's lock guards all but the first two fields.
type lane struct {
	of      *partition
	hasSlot bool // the next call has its slot already; only the lane's goroutine looks at it

	call      *call
	progress  time.Time // when a handler last made progress, or was first needed; later than now during a pause
	waits     error     // why the handler cannot be called yet, see errors of the watchdog; nil if it can
	unwritten error     // why dead letters, or results of the handler, wait to be acknowledged; nil if none do
	stalled   error     // what the watchdog reported, for as long as it holds
	taken     int       // how often Seek had moved the partition when the lane took its records
	number    int64     // of the lane's record, see window; 0 if it has none
	late      bool      // the record was dropped, and its handler may still run
}

// lanesLocked returns all lanes of the partition.
func (p *partition) lanesLocked() iter.Seq[*lane] {
	return func(yield func(*lane) bool) {
		if !yield(&p.lane) || p.keys == nil {
			return
		}
		for _, l := range p.keys.lanes {
			if !yield(l) {
				return
			}
		}
	}
}

// underWay returns the calls under way.
func (p *partition) underWay() (calls []*call) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.lanesLocked() {
		if l.call != nil {
			calls = append(calls, l.call)
		}
	}
	return calls
}

// underWay returns the call under way; nil if there is none.
func (l *lane) underWay() *call {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	return l.call
}

// endCalls ends the contexts of the calls under way.
func (p *partition) endCalls(why error) {
	for _, c := range p.underWay() {
		c.end(why)
	}
}

// interrupt asks the calls in flight to stop soon, unless closing the partition has decided that.
func (p *partition) interrupt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.lanesLocked() {
		if l.call != nil && !p.closing {
			l.call.askToStop()
		}
	}
}

// begin makes the context of a call, unless none is to be made.
func (l *lane) begin(r *run, records []*kgo.Record, lease *lease) *call {
	c := &call{Call: handling.Call{Records: len(records)}, lease: lease, run: r, lane: l, records: records, began: time.Now()}
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	c.owed = l.isOwedLocked() && r.ctx.Err() == nil
	if !p.mayHandleLocked() || l.taken != p.seeks || (p.closing || r.isHalted()) && !c.owed {
		return nil
	}
	c.Context, c.cancel = context.WithCancelCause(r.ctx)
	l.call = c
	l.progressLocked()
	return c
}

// finish ends a call, and reports whether the partition had been released because of it.
func (l *lane) finish(c *call) (released bool) {
	p := l.of
	p.mu.Lock()
	defer p.mu.Unlock()
	l.call = nil
	l.progressLocked()
	c.cancel(nil)
	if c.released {
		p.released--
	}
	return c.released && p.released == 0
}

// stalledLocked returns why a lane of the partition stalls; nil if none does.
func (p *partition) stalledLocked() error {
	for l := range p.lanesLocked() {
		if l.stalled != nil {
			return l.stalled
		}
	}
	return nil
}

// appendLanes appends the lanes of the partition.
func (p *partition) appendLanes(to []*lane) []*lane {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.AppendSeq(to, p.lanesLocked())
}

// waitingLocked returns the oldest records that the lane could handle or handles.
func (l *lane) waitingLocked() []*kgo.Record {
	p := l.of
	switch {
	case p.keys != nil && l.number > 0:
		return p.keys.at(l.number).record
	case p.keys != nil && (l != &p.lane || p.keys.late > 0):
		return nil
	case p.keys != nil && len(p.keys.ready) > 0:
		return p.keys.at(p.keys.ready[0]).record
	case len(p.queue) == 0 || p.keys != nil && p.keys.isFull():
		return nil
	}
	return p.queue[0].records
}
