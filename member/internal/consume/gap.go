package consume

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/start"
)

// reportGapLocked returns the event of a gap. If stop is true, the partition's worker stops the run.
func (p *partition) reportGapLocked(g start.Gap, stop bool) events.Event {
	e := g.Event(p.id, stop)
	if stop {
		p.outOfRange = e.Err
		p.notify()
	}
	return e
}

// isOutOfRange returns the gap at which the run has to stop, or nil.
func (p *partition) isOutOfRange() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.outOfRange
}

// findGap returns the event for offsets that are missing between the previous poll and this one.
func (p *partition) findGap(polled *kgo.FetchPartition, stop bool) (e events.Event, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open || p.outOfRange != nil {
		return events.Event{}, false
	}
	if lost, ok := errors.AsType[*kgo.ErrDataLoss](polled.Err); ok {
		if p.trimmedAt == nil {
			p.expected = lost.ResetTo
		} else if lost.ResetTo < p.expected {
			p.rewindLocked(lost.ResetTo)
		}
		return p.reportGapLocked(start.Gap{From: lost.ResetTo, Records: lost.ConsumedTo - lost.ResetTo, Next: lost.ResetTo, Cause: lost}, stop), true
	}
	if len(polled.Records) == 0 || p.trimmedAt != nil {
		return events.Event{}, false
	}
	from, first, rewound := p.expected, polled.Records[0].Offset, p.rewound
	p.rewound = false
	p.expected = polled.Records[len(polled.Records)-1].Offset + 1
	if first < from && polled.HighWatermark < from {
		return p.reportGapLocked(start.Gap{From: polled.HighWatermark, Records: from - polled.HighWatermark, Next: first}, stop), true
	}
	// Offsets are also missing if the log was compacted, or a transaction aborted.
	if from < 0 || first <= from || polled.LogStartOffset <= from {
		return events.Event{}, false
	}
	if rewound && first > polled.LogStartOffset {
		first = polled.LogStartOffset
		p.rewindLocked(first)
	}
	return p.reportGapLocked(start.Gap{From: from, Records: polled.LogStartOffset - from, Next: first, Deleted: true}, stop), true
}

// checkEmptied handles a log that was emptied before the expected offset was fetched. kgo continues at its
// new start, and reports nothing until a record arrives.
func (r *Run) checkEmptied(ctx context.Context, p *partition, expected int64, log kgox.Log) {
	if log.Start <= expected && (log.End >= expected || log.Start != log.End) {
		return
	}
	p.mu.Lock()
	consumed := p.position.Offset >= 0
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
	if p.phase != open || p.expected != expected || p.outOfRange != nil {
		return events.Event{}, false
	}
	if !stop {
		if p.expected = next; next >= 0 {
			if p.position.Epoch, p.position.Offset = -1, next; p.rewound {
				p.rewindLocked(next)
			}
		}
		p.highest = max(p.highest, log.End)
	}
	g := start.GapTo(log, expected)
	if g.Next = next; g.Deleted && next > expected {
		g.Records = next - expected
	}
	return p.reportGapLocked(g, stop), true
}
