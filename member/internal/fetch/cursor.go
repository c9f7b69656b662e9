package fetch

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/start"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A Cursor is where kgo fetches a partition. The partition's lock guards it. Unknown offsets are -1.
type Cursor struct {
	rewinds chan<- struct{} // the Fetcher's

	paused    bool             // because the queue is full or the partition is stopped
	trimmedAt *kgo.EpochOffset // the first record that was dropped, until kgo is rewound to it
	rewound   bool             // kgo was rewound, and no record has arrived since
	expected  int64            // the next offset to be polled
	resumeAt  kgo.EpochOffset  // after the last polled record, or the last trim; outdated unless it is at expected
	highest   int64            // the last known high watermark
}

// NewCursor returns the cursor of a partition whose offsets are unknown.
func NewCursor() Cursor {
	return Cursor{expected: -1, highest: -1, resumeAt: kgo.EpochOffset{Epoch: -1, Offset: -1}}
}

// Next returns the next offset to be polled.
func (c *Cursor) Next() int64 { return c.expected }

// End returns the last known high watermark.
func (c *Cursor) End() int64 { return c.highest }

// IsPaused reports whether fetching is paused.
func (c *Cursor) IsPaused() bool { return c.paused }

// IsTrimmed reports whether polled records have to be dropped, because kgo is yet to be rewound.
func (c *Cursor) IsTrimmed() bool { return c.trimmedAt != nil }

// HasBacklog reports whether the log is known to have records that were not polled.
func (c *Cursor) HasBacklog() bool { return c.expected < c.highest }

// IsFollowing reports whether kgo is fetching from a known offset.
func (c *Cursor) IsFollowing() bool { return !c.paused && !c.IsTrimmed() && c.expected >= 0 }

// SetPaused reports whether it changed the state.
func (c *Cursor) SetPaused(paused bool) (changed bool) {
	changed = c.paused != paused
	c.paused = paused
	return changed
}

// Expect sets the offset at which kgo starts.
func (c *Cursor) Expect(offset int64) { c.expected = offset }

// SetEnd records a current high watermark, which is lower than the last if the log lost records.
func (c *Cursor) SetEnd(end int64) { c.highest = end }

// RaiseEnd records a high watermark that may be older than the last.
func (c *Cursor) RaiseEnd(end int64) { c.highest = max(c.highest, end) }

// MoveTo forgets everything about the previous offset, and ends a pause unless the partition is stopped.
func (c *Cursor) MoveTo(offset int64, stopped bool) {
	c.expected = offset
	c.paused = stopped
	c.trimmedAt = nil
	c.rewound = false
}

// Trim notes that the records from next on were dropped.
func (c *Cursor) Trim(next kgo.EpochOffset) {
	c.trimmedAt = &next
	c.resumeAt = next
	c.expected = next.Offset
}

// takeTrim returns the offset to which the caller must rewind kgo, or nil.
func (c *Cursor) takeTrim() *kgo.EpochOffset {
	at := c.trimmedAt
	if at != nil {
		c.trimmedAt = nil
		c.rewound = true
	}
	return at
}

// rewind has kgo fetch from offset again. After a rewind kgo treats an offset that is out of range as it does
// at the start, and may skip records by kgo.ConsumeResetOffset.
func (c *Cursor) rewind(offset int64) {
	c.Trim(kgo.EpochOffset{Epoch: -1, Offset: offset})
	xsync.Signal(c.rewinds)
}

// mayAwaitCheck reports whether kgo may still have to check for truncation after a leader change.
func (c *Cursor) mayAwaitCheck(leaderEpoch int32) bool {
	hasEpoch := c.resumeAt.Offset == c.expected && c.resumeAt.Epoch >= 0
	return hasEpoch && c.resumeAt.Epoch != leaderEpoch
}

// restart returns the offset that the caller must set to restart kgo's fetches without moving the partition.
// That cancels a pending check for truncation.
func (c *Cursor) restart() kgo.EpochOffset {
	if c.resumeAt.Offset != c.expected { // after a seek
		return kgo.EpochOffset{Epoch: -1, Offset: c.expected}
	}
	c.rewound = true
	return c.resumeAt
}

// SkipTo continues at next, which may be unknown, after the log was emptied.
func (c *Cursor) SkipTo(next int64) {
	c.expected = next
	if next >= 0 && c.rewound {
		c.rewind(next)
	}
}

// Follow advances past a poll, and returns the offsets that are missing between the previous poll and it.
func (c *Cursor) Follow(polled *kgo.FetchPartition) (gap start.Gap, found bool) {
	if lost, ok := errors.AsType[*kgo.ErrDataLoss](polled.Err); ok {
		if !c.IsTrimmed() {
			c.expected = lost.ResetTo
		} else if lost.ResetTo < c.expected {
			c.rewind(lost.ResetTo)
		}
		return start.Gap{From: lost.ResetTo, Records: lost.ConsumedTo - lost.ResetTo, Next: lost.ResetTo, Cause: lost}, true
	}
	if len(polled.Records) == 0 || c.IsTrimmed() {
		return gap, false
	}
	from := c.expected
	first := polled.Records[0].Offset
	rewound := c.rewound
	c.rewound = false
	last := polled.Records[len(polled.Records)-1]
	c.expected = last.Offset + 1
	c.resumeAt = kgo.EpochOffset{Epoch: last.LeaderEpoch, Offset: c.expected}
	if first < from && polled.HighWatermark < from {
		return start.Gap{From: polled.HighWatermark, Records: from - polled.HighWatermark, Next: first}, true
	}
	// Offsets are also missing if the log was compacted, or a transaction aborted.
	if from < 0 || first <= from || polled.LogStartOffset <= from {
		return gap, false
	}
	if rewound && first > polled.LogStartOffset {
		first = polled.LogStartOffset
		c.rewind(first)
	}
	return start.Gap{From: from, Records: polled.LogStartOffset - from, Next: first, Deleted: true}, true
}
