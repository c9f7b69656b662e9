package consume

import (
	"time"

	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/commit"
	"github.com/groupkit/groupkit/member/internal/meter"
)

// LoadNote returns the partition's note for commit.Config.Note.
func LoadNote(p commit.Partition, sizing memberbytes.Sizing) string {
	return p.(*partition).meter.Notes(time.Now(), sizing)
}

// InheritLoad implements commit.Config.Stored.
func InheritLoad(p commit.Partition, metadata string) { p.(*partition).meter.Inherit(metadata) }

// meterArrivalsLocked passes the partition's totals to its meter.
func (p *partition) meterArrivalsLocked(now time.Time) {
	if p.meter != nil {
		p.meter.Arrived(now, meter.Arrivals{End: p.fetch.End(), Polled: p.polled, Kept: p.kept})
	}
}

// endTiming is called when the handler has returned err.
func (c *call) endTiming(err error) {
	result := meter.Result{Handled: len(c.Records), Single: c.Single.Load()}
	if err != nil || c.yielded {
		result.Handled = c.result.Handled
	}
	result.Failed, result.Interrupted = err != nil, err != nil && c.Interrupted.Load()
	c.timing.End(time.Now(), result)
}
