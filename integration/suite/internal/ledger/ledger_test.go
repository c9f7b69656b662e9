package ledger

import (
	"testing"
	"time"
)

// at converts milliseconds to a time.
func at(ms int) time.Time { return time.UnixMilli(int64(ms)) }

func TestAPartitionHasNoHandlerWhileARecordWaits(t *testing.T) {
	const none = -1
	for name, test := range map[string]struct {
		written, handled []int
		want             int // milliseconds from 1000 to 9000
	}{
		"handled at once":               {[]int{2000, 3000}, []int{2005, 3200}, 0},
		"one waits":                     {[]int{2000, 3000}, []int{2500, 3005}, 500},
		"several wait at the same time": {[]int{2000, 2100, 2200}, []int{4000, 4001, 4002}, 2002},
		"waits apart":                   {[]int{2000, 5000}, []int{2300, 5400}, 700},
		"written before the span":       {[]int{500}, []int{1400}, 400},
		"handled after it":              {[]int{8000}, []int{12000}, 1000},
		"never handled":                 {[]int{7000, 7100}, []int{none, none}, 2000},
		"no records":                    {nil, nil, 0},
		"all of it before the span":     {[]int{100}, []int{900}, 0},
		"handled in another order":      {[]int{2000, 2100, 2200}, []int{2900, 2110, 2700}, 900},
	} {
		t.Run(name, func(t *testing.T) {
			w, h := NewWrites(1), NewHandlings(1)
			for offset := range test.written {
				w.Note(0, int64(offset), at(test.written[offset]))
				if test.handled[offset] != none {
					h.Note(0, int64(offset), at(test.handled[offset]))
				}
			}
			got := h.Cost(w, Span{at(1000), at(9000)})
			if want := time.Duration(test.want) * time.Millisecond; got.Waited != want {
				t.Errorf("got %s without a handler, want %s", got.Waited, want)
			}
			if got.Redelivered != 0 {
				t.Errorf("got %d redelivered records, want none", got.Redelivered)
			}
		})
	}
}

func TestRedeliveriesCountAtTheTimeOfRedelivery(t *testing.T) {
	w, h := NewWrites(2), NewHandlings(2)
	for partition := range int32(2) {
		w.Note(partition, 0, at(2000))
		h.Note(partition, 0, at(2001))
	}
	w.Note(1, 1, at(2000))
	for _, again := range []int{500, 3000, 4000, 9000} {
		h.Note(0, 0, at(again))
	}
	if got := h.Cost(w, Span{at(1000), at(9000)}).Redelivered; got != 2 {
		t.Errorf("got %d redelivered records within the span, want 2", got)
	}
	for before, want := range map[int]int{2000: 0, 2001: 1} {
		if got := h.Missing(w, at(before)); got != want {
			t.Errorf("got %d unhandled records before %d, want %d", got, before, want)
		}
	}
}

func TestWaitsCoverEveryRecordWrittenWithinTheSpan(t *testing.T) {
	w, h := NewWrites(2), NewHandlings(2)
	for offset := range 199 {
		w.Note(0, int64(offset), at(2000))
		h.Note(0, int64(offset), at(2000+offset+1))
	}
	for offset, times := range [][2]int{{999, 60000}, {8000, 30000}, {9000, 60000}} {
		w.Note(1, int64(offset), at(times[0]))
		h.Note(1, int64(offset), at(times[1]))
	}
	want := Waits{Records: 200, P99: 198 * time.Millisecond, Longest: 22 * time.Second}
	if got := h.Waits(w, Span{at(1000), at(9000)}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestWaitsSoFarIncludeTheBacklogAndEndWithTheSpan(t *testing.T) {
	const none = -1
	for name, test := range map[string]struct{ written, handled, want int }{ // the span is from 1000 to 9000
		"handled before the span": {100, 900, none},
		"backlog":                 {100, 1500, 1400},
		"within the span":         {2000, 2300, 300},
		"handled after the span":  {8000, 30000, 1000},
		"never handled":           {500, none, 8500},
		"written after the span":  {9000, 9500, none},
	} {
		w, h := NewWrites(1), NewHandlings(1)
		w.Note(0, 0, at(test.written))
		if test.handled != none {
			h.Note(0, 0, at(test.handled))
		}
		var want Waits
		if wait := time.Duration(test.want) * time.Millisecond; test.want != none {
			want = Waits{Records: 1, P99: wait, Longest: wait}
		}
		if got := h.WaitsSoFar(w, Span{at(1000), at(9000)}); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}
