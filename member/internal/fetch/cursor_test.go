package fetch

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/start"
)

// fetchingAt10 returns the state of a partition that expects offset 10 of a log that ends at 20.
func fetchingAt10() (f *Cursor, refetch chan struct{}) {
	refetch = make(chan struct{}, 1)
	f = new(NewCursor())
	f.rewinds = refetch
	f.Expect(10)
	f.SetEnd(20)
	return f, refetch
}

func trimmed(f *Cursor) { f.Trim(kgo.EpochOffset{Offset: 10}) }
func rewound(f *Cursor) { trimmed(f); f.takeTrim() }

func TestCursorReportsMissingOffsetsOnlyIfRecordsWereLost(t *testing.T) {
	poll := func(logStart, from, to, end int64) kgo.FetchPartition {
		p := polled(from, to)
		p.LogStartOffset, p.HighWatermark = logStart, end
		return p
	}
	loss := func(to int64) kgo.FetchPartition {
		return kgo.FetchPartition{Err: &kgo.ErrDataLoss{ConsumedTo: 15, ResetTo: to}}
	}
	for name, c := range map[string]struct {
		before   func(*Cursor)
		polled   kgo.FetchPartition
		gap      start.Gap
		expected int64
		rewinds  bool
	}{
		"contiguous":               {polled: poll(0, 10, 12, 20), expected: 12},
		"empty":                    {polled: poll(15, 0, 0, 20), expected: 10},
		"compacted":                {polled: poll(10, 13, 15, 20), expected: 15},
		"deleted after the fetch":  {polled: poll(12, 10, 15, 20), expected: 15},
		"fetched again":            {polled: poll(0, 8, 10, 10), expected: 10},
		"a stale high watermark":   {polled: poll(0, 10, 12, 9), expected: 12},
		"unknown start":            {before: func(f *Cursor) { *f = NewCursor() }, polled: poll(13, 13, 15, 20), expected: 15},
		"dropped until the rewind": {before: trimmed, polled: poll(13, 13, 15, 20), expected: 10},
		"deleted":                  {polled: poll(13, 14, 15, 20), gap: start.Gap{From: 10, Records: 3, Next: 14, Deleted: true}, expected: 15},
		"deleted from offset 0":    {before: func(f *Cursor) { f.Expect(0) }, polled: poll(3, 3, 5, 20), gap: start.Gap{Records: 3, Next: 3, Deleted: true}, expected: 5},
		"deleted after a rewind":   {before: rewound, polled: poll(13, 13, 15, 20), gap: start.Gap{From: 10, Records: 3, Next: 13, Deleted: true}, expected: 15},
		"kgo skipped to the end":   {before: rewound, polled: poll(13, 19, 20, 20), gap: start.Gap{From: 10, Records: 3, Next: 13, Deleted: true}, expected: 13, rewinds: true},
		"the log is shorter":       {polled: poll(0, 0, 4, 6), gap: start.Gap{From: 6, Records: 4}, expected: 4},
		"kgo found a truncation":   {polled: loss(7), gap: start.Gap{From: 7, Records: 8, Next: 7}, expected: 7},
		"truncated below the trim": {before: trimmed, polled: loss(7), gap: start.Gap{From: 7, Records: 8, Next: 7}, expected: 7, rewinds: true},
		"truncated at the trim":    {before: trimmed, polled: loss(10), gap: start.Gap{From: 10, Records: 5, Next: 10}, expected: 10},
		"truncated above the trim": {before: trimmed, polled: loss(12), gap: start.Gap{From: 12, Records: 3, Next: 12}, expected: 10},
	} {
		f, refetch := fetchingAt10()
		if c.before != nil {
			c.before(f)
		}
		gap, found := f.Follow(&c.polled)
		gap.Cause = nil
		if gap != c.gap || found != (c.gap != start.Gap{}) {
			t.Errorf("%s: got the gap %+v (%t), want %+v", name, gap, found, c.gap)
		}
		if rewinds := len(refetch) > 0; f.expected != c.expected || rewinds != c.rewinds || (rewinds && *f.takeTrim() != kgo.EpochOffset{Epoch: -1, Offset: c.expected}) {
			t.Errorf("%s: got next offset %d and rewind %t, want %d and %t", name, f.expected, rewinds, c.expected, c.rewinds)
		}
	}
}

func TestCursorIsFetchedOrRewound(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*Cursor)
		following bool
		rewindTo  int64 // or 0
	}{
		"a backlog":                {func(*Cursor) {}, true, 0},
		"at the end":               {func(f *Cursor) { f.SetEnd(10) }, true, 0},
		"at offset 0":              {func(f *Cursor) { f.Expect(0) }, true, 0},
		"an older end":             {func(f *Cursor) { f.RaiseEnd(10) }, true, 0},
		"new":                      {func(f *Cursor) { *f = NewCursor() }, false, 0},
		"paused":                   {func(f *Cursor) { f.SetPaused(true) }, false, 0},
		"trimmed":                  {trimmed, false, 10},
		"rewound":                  {rewound, true, 0},
		"records since the rewind": {func(f *Cursor) { rewound(f); f.Follow(new(polled(10, 11))) }, true, 0},
		"a seek after a trim":      {func(f *Cursor) { rewound(f); trimmed(f); f.SetPaused(true); f.MoveTo(3, false) }, true, 0},
		"a seek while stopped":     {func(f *Cursor) { f.MoveTo(3, true) }, false, 0},
		"emptied":                  {func(f *Cursor) { f.SkipTo(20) }, true, 0},
		"emptied after a rewind":   {func(f *Cursor) { rewound(f); f.SkipTo(20) }, false, 20},
		"emptied to offset 0":      {func(f *Cursor) { rewound(f); f.SkipTo(0) }, false, 0},
		"emptied to an unknown":    {func(f *Cursor) { rewound(f); f.SkipTo(-1) }, false, 0},
	} {
		f, _ := fetchingAt10()
		c.change(f)
		other := *f
		var rewindTo int64
		if at := other.takeTrim(); at != nil {
			rewindTo = at.Offset
		}
		if following := f.IsFollowing(); following != c.following || rewindTo != c.rewindTo {
			t.Errorf("%s: got following %t and a rewind to %d, want %t and %d", name, following, rewindTo, c.following, c.rewindTo)
		}
	}
}

func TestCursorHasABacklogUntilTheHighestKnownEnd(t *testing.T) {
	f, _ := fetchingAt10()
	f.RaiseEnd(10)
	afterOlderEnd := f.HasBacklog()
	f.SetEnd(10)
	if !afterOlderEnd || f.HasBacklog() {
		t.Errorf("got a backlog after an older end: %t, and at the current end: %t; want true and false", afterOlderEnd, f.HasBacklog())
	}
}

// kgo is told about each change once.
func TestCursorReportsPauseChanges(t *testing.T) {
	f := NewCursor()
	for i, c := range []struct{ paused, changed bool }{{false, false}, {true, true}, {true, false}, {false, true}} {
		if got := f.SetPaused(c.paused); got != c.changed {
			t.Errorf("step %d: got changed %t, want %t", i, got, c.changed)
		}
	}
}

func TestCursorRestartsUnlessTheLeaderEpochHasChanged(t *testing.T) {
	for name, c := range map[string]struct {
		resumeAt kgo.EpochOffset
		want     kgo.EpochOffset
		ok       bool
	}{
		"the same epoch":   {kgo.EpochOffset{Epoch: 3, Offset: 10}, kgo.EpochOffset{Epoch: 3, Offset: 10}, true},
		"an unknown epoch": {kgo.EpochOffset{Epoch: -1, Offset: 10}, kgo.EpochOffset{Epoch: -1, Offset: 10}, true},
		"after a seek":     {kgo.EpochOffset{Epoch: 2, Offset: 15}, kgo.EpochOffset{Epoch: -1, Offset: 10}, true},
		"an earlier epoch": {resumeAt: kgo.EpochOffset{Epoch: 2, Offset: 10}},
		"the first epoch":  {resumeAt: kgo.EpochOffset{Epoch: 0, Offset: 10}},
	} {
		f, _ := fetchingAt10()
		f.resumeAt = c.resumeAt
		var got kgo.EpochOffset
		ok := !f.mayAwaitCheck(3)
		if ok {
			got = f.restart()
		}
		if got != c.want || ok != c.ok {
			t.Errorf("%s: got %+v and %t, want %+v and %t", name, got, ok, c.want, c.ok)
		}
	}
}
