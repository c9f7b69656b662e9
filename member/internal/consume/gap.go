package consume

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/start"
)

// reportGapLocked returns the event of a gap. If stop is true, the partition's worker stops the run.
func (p *partition) reportGapLocked(g start.Gap, stop bool) events.Event {
	e := g.Event(p.id, stop)
	if stop {
		p.gate.setOutOfRange(e.Err)
		p.notify()
	}
	return e
}

// holdGap keeps the event of a gap while the partition's Start may still select another offset, and reports
// whether it did.
func (p *partition) holdGap(e events.Event) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open || p.tenure != nil && p.tenure.started {
		return false
	}
	p.offsets.holdGap(&e)
	return true
}

// emitHeldGap emits the event of holdGap, if any.
func (co *Consumer) emitHeldGap(p *partition) {
	p.mu.Lock()
	e := p.offsets.holdGap(nil)
	p.mu.Unlock()
	if e != nil {
		co.emit(*e)
	}
}

// isOutOfRange returns the gap at which the run has to stop, or nil.
func (p *partition) isOutOfRange() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.gate.outOfRange
}

// checkEmptied handles a log that was emptied before the expected offset was fetched. kgo continues at its
// new start, and reports nothing until a record arrives.
func (r *Run) checkEmptied(ctx context.Context, p *partition, expected int64, log kgox.Log) {
	if log.Start <= expected && (log.End >= expected || log.Start != log.End) {
		return
	}
	p.mu.Lock()
	consumed := p.offsets.position.Offset >= 0
	p.mu.Unlock()
	next := r.cfg.Starts.AfterEmptied(ctx, p.id, expected, log, consumed)
	if e, found := p.emptied(expected, log, next, r.cfg.StopOnOutOfRange); found {
		r.consumer.emit(e)
		r.cfg.Commits.Notify()
	}
}

// emptied continues the partition at next, unless stop is true or it was polled meanwhile.
func (p *partition) emptied(expected int64, log kgox.Log, next int64, stop bool) (e events.Event, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open || p.fetch.Next() != expected || p.gate.outOfRange != nil {
		return events.Event{}, false
	}
	if !stop {
		if p.fetch.SkipTo(next); next >= 0 {
			p.offsets.moveTo(kgo.EpochOffset{Epoch: -1, Offset: next})
		}
		p.fetch.RaiseEnd(log.End)
	}
	g := start.GapTo(log, expected)
	if g.Next = next; g.Deleted && next > expected {
		g.Records = next - expected
	}
	return p.reportGapLocked(g, stop), true
}
