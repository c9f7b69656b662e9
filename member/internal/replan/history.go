package replan

import (
	"sort"
	"time"
)

// samplesPerDelay limits the history of a retry topic, whose delay may be days.
const samplesPerDelay = 32

// A sample says that all offsets before end were written by a time.
type sample struct {
	at  time.Time
	end int64
}

// A history holds the samples of one partition, oldest first.
type history []sample

// add appends s, and drops the samples that window no longer needs. Records are due delay after they were written.
func (h history) add(s sample, delay time.Duration) history {
	for len(h) > 0 && h[len(h)-1].end > s.end { // the log was truncated or recreated
		h = h[:len(h)-1]
	}
	if len(h) == 0 || s.at.Sub(h[len(h)-1].at) >= max(time.Second, delay/samplesPerDelay) {
		h = append(h, s)
	}
	return h[max(h.before(s.at.Add(-delay-lagWindow)), 0):]
}

// before returns the index of the last sample that is not after t, or -1.
func (h history) before(t time.Time) int {
	firstAfter := sort.Search(len(h), func(i int) bool { return h[i].at.After(t) })
	return firstAfter - 1
}

// window returns an offset before which all records were written at least lagWindow before t, and the number of
// records per lagWindow from there to t. Both are 0 if the history is too short.
func (h history) window(t time.Time) (start, records int64) {
	first, last := h.before(t.Add(-lagWindow)), h.before(t)
	if first < 0 {
		return 0, 0
	}
	if from, to := h[first], h[last]; last > first {
		records = int64(float64(to.end-from.end) * lagWindow.Seconds() / to.at.Sub(from.at).Seconds())
	}
	return h[first].end, records
}
