package consume

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/start"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// A fetchState is where kgo fetches a partition. Unknown offsets are -1.
type fetchState struct {
	refetch chan<- struct{} // the consumer's

	paused    bool             // because the queue is full or the partition is stopped
	trimmedAt *kgo.EpochOffset // the first record that was dropped, until kgo is rewound to it
	rewound   bool             // kgo was rewound, and no record has arrived since
	expected  int64            // the next offset to be polled
	highest   int64            // the last known high watermark
}

func newFetchState(refetch chan<- struct{}) fetchState {
	return fetchState{refetch: refetch, expected: -1, highest: -1}
}

// isTrimmed reports whether polled records have to be dropped, because kgo is yet to be rewound.
func (f *fetchState) isTrimmed() bool { return f.trimmedAt != nil }

// hasBacklog reports whether the log is known to have records that were not polled.
func (f *fetchState) hasBacklog() bool { return f.expected < f.highest }

// isFollowing reports whether kgo is fetching from a known offset.
func (f *fetchState) isFollowing() bool { return !f.paused && !f.isTrimmed() && f.expected >= 0 }

// setPaused reports whether it changed the state.
func (f *fetchState) setPaused(paused bool) (changed bool) {
	changed, f.paused = f.paused != paused, paused
	return changed
}

func (f *fetchState) expect(offset int64) { f.expected = offset }

// setEnd records a current high watermark, which is lower than the last if the log lost records.
func (f *fetchState) setEnd(end int64) { f.highest = end }

// raiseEnd records a high watermark that may be older than the last.
func (f *fetchState) raiseEnd(end int64) { f.highest = max(f.highest, end) }

// seek forgets everything about the previous offset, and ends a pause unless the partition is stopped.
func (f *fetchState) seek(offset int64, stopped bool) {
	f.expected, f.paused, f.trimmedAt, f.rewound = offset, stopped, nil, false
}

// trim notes that the records from next on were dropped.
func (f *fetchState) trim(next kgo.EpochOffset) { f.trimmedAt, f.expected = &next, next.Offset }

// takeTrim returns the offset to which the caller must rewind kgo, or nil.
func (f *fetchState) takeTrim() (at *kgo.EpochOffset) {
	if at, f.trimmedAt = f.trimmedAt, nil; at != nil {
		f.rewound = true
	}
	return at
}

// rewind has kgo fetch from offset again. After a rewind kgo treats an offset that is out of range as it does
// at the start, and may skip records by kgo.ConsumeResetOffset.
func (f *fetchState) rewind(offset int64) {
	f.trim(kgo.EpochOffset{Epoch: -1, Offset: offset})
	xsync.Signal(f.refetch)
}

// rewindInPlace asks for a rewind that drops nothing, and reports whether it did. It needs a backlog, because
// kgo cannot detect truncation until the next record, and records since the last rewind, because kgo ignores
// a repeated offset.
func (f *fetchState) rewindInPlace() bool {
	if !f.hasBacklog() || f.isTrimmed() || f.rewound {
		return false
	}
	f.trim(kgo.EpochOffset{Epoch: -1, Offset: f.expected})
	return true
}

// skipTo continues at next, which may be unknown, after the log was emptied.
func (f *fetchState) skipTo(next int64) {
	if f.expected = next; next >= 0 && f.rewound {
		f.rewind(next)
	}
}

// follow advances past a poll, and returns the offsets that are missing between the previous poll and it.
func (f *fetchState) follow(polled *kgo.FetchPartition) (gap start.Gap, found bool) {
	if lost, ok := errors.AsType[*kgo.ErrDataLoss](polled.Err); ok {
		if !f.isTrimmed() {
			f.expected = lost.ResetTo
		} else if lost.ResetTo < f.expected {
			f.rewind(lost.ResetTo)
		}
		return start.Gap{From: lost.ResetTo, Records: lost.ConsumedTo - lost.ResetTo, Next: lost.ResetTo, Cause: lost}, true
	}
	if len(polled.Records) == 0 || f.isTrimmed() {
		return gap, false
	}
	from, first, rewound := f.expected, polled.Records[0].Offset, f.rewound
	f.rewound = false
	f.expected = polled.Records[len(polled.Records)-1].Offset + 1
	if first < from && polled.HighWatermark < from {
		return start.Gap{From: polled.HighWatermark, Records: from - polled.HighWatermark, Next: first}, true
	}
	// Offsets are also missing if the log was compacted, or a transaction aborted.
	if from < 0 || first <= from || polled.LogStartOffset <= from {
		return gap, false
	}
	if rewound && first > polled.LogStartOffset {
		first = polled.LogStartOffset
		f.rewind(first)
	}
	return start.Gap{From: from, Records: polled.LogStartOffset - from, Next: first, Deleted: true}, true
}
