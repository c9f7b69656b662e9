package consume

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/fetch"
	"github.com/groupkit/groupkit/member/internal/meter"
	"github.com/groupkit/groupkit/member/internal/retry"
	"github.com/groupkit/groupkit/member/internal/start"
)

// Verify implements fetch.Partition.
func (p *partition) Verify(polled *kgo.FetchPartition, topicID [16]byte) (e events.Event, found bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.offsets.takeWithheld() && len(polled.Records) == 0 { // see fetch.Withheld
		polled.Err = nil
		polled.HighWatermark = p.fetch.End()
	}
	if len(polled.Records) > 0 && topicID != [16]byte{} {
		p.offsets.setTopicID(cmp.Or(p.offsets.topicID, topicID))
		if topicID != p.offsets.topicID { // the partition was assigned with outdated metadata
			polled.Records = nil
			polled.Err = kerr.UnknownTopicID
		}
	}
	if p.phase != open || p.gate.outOfRange != nil {
		return events.Event{}, false
	}
	gap, found := p.fetch.Follow(polled)
	if !found {
		return events.Event{}, false
	}
	return p.reportGapLocked(gap, p.stopOnGap), true
}

// Enqueue implements fetch.Partition.
func (p *partition) Enqueue(polled *kgo.FetchPartition, from *buffer.Response) (pause bool) {
	if p.replays {
		retry.RestoreReplayed(polled.Records)
	}
	if p.retries != nil {
		p.retries.Restore(polled, &p.arrivals)
	}
	return p.add(*polled, from)
}

// WithCursor implements fetch.Partition.
func (p *partition) WithCursor(f func(*fetch.Cursor, fetch.State)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	unresolved := p.offsets.unresolved
	f(&p.fetch, fetch.State{
		Open:          p.phase == open,
		Queued:        p.hasRecordsLocked(),
		AtStart:       p.polled == 0 && p.seeks.count == 0 && p.gate.outOfRange == nil,
		OffsetUnread:  p.watched.stage == blocked.AwaitingOffset,
		CommitMissing: unresolved != nil && unresolved.offset == kgo.NewOffset().AtCommitted(),
		TopicID:       p.offsets.topicID,
		CallTime:      p.callTimeLocked(),
	})
}

// callTimeLocked returns fetch.State.CallTime.
func (p *partition) callTimeLocked() time.Duration {
	if c := p.orderedCallLocked(); c == nil || c.Style.PacesItself() {
		return 0
	}
	return p.sizer.took
}

// reportGapLocked returns the event of a gap. If stop is true, the partition's worker stops the run.
func (p *partition) reportGapLocked(g start.Gap, stop bool) events.Event {
	e := g.Event(p.id, stop)
	if stop {
		p.gate.setOutOfRange(e.Err)
		p.notify()
	}
	return e
}

// meterArrivalsLocked passes the partition's totals to its meter.
func (p *partition) meterArrivalsLocked(now time.Time) {
	if p.meter != nil {
		p.meter.Arrived(now, meter.Arrivals{End: p.fetch.End(), Polled: p.polled, Kept: p.kept})
	}
}
