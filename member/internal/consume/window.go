package consume

import (
	"hash/maphash"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/buffer"
)

// A window holds the records that ByKey has taken from a partition's queue, from the oldest unhandled one
// to the newest. Entries have consecutive numbers. The partition's lock guards it.
type window struct {
	most    int // Config.MaxAhead
	first   int64
	entries []entry          // numbered from first
	open    int              // unhandled entries
	last    map[uint64]int64 // the newest entry of each key hash that has an unhandled one
	ready   []int64          // entries that may start now, ascending
	seed    maphash.Seed
	custom  bool // keys come from Config.OrderKey; see orderkey.go
	alone   bool // the newest entry's key is unknown

	newest int64 // the highest handled entry
	failed int64 // the lowest entry that will not be handled before the partition closes; see drain.go

	lanes []*lane // as many as were ever needed at once
	idle  []*lane
	late  int // lanes still running for dropped records; nothing starts meanwhile

	holder          int64 // the entry that blocked the others at the last check
	since, reported time.Time
}

// An entry is a record in a window.
type entry struct {
	record []*kgo.Record   // of length 1; nil once it is handled
	next   kgo.EpochOffset // the position once this and all earlier entries are handled
	memory *buffer.Allocation
	lane   *lane // nil while it waits
	key    orderKey
	after  int64 // the next entry with the same key, or 0
}

func newWindow(most int) *window {
	return &window{most: most, first: 1, failed: noFailedGap, last: make(map[uint64]int64), seed: maphash.MakeSeed()}
}

func (w *window) isEmpty() bool { return w == nil || len(w.entries) == 0 }

func (w *window) isFull() bool { return len(w.entries) >= w.most }

func (w *window) at(number int64) *entry { return &w.entries[number-w.first] }

// clear drops all entries.
func (w *window) clear() {
	if w == nil {
		return
	}
	w.first += int64(len(w.entries))
	w.entries, w.ready, w.open = nil, nil, 0
	clear(w.last)
	for _, l := range w.lanes {
		if l.number > 0 {
			l.number, l.late = 0, true
			w.late++
		}
	}
}

// add appends a record, and reports whether it may start at once.
func (w *window) add(e entry) bool {
	number := w.first + int64(len(w.entries))
	w.open++
	if !w.custom {
		e.key = w.keyOf(e.record[0].Key)
	}
	if w.alone = e.key.unknown; e.key.present {
		if before, waits := w.last[e.key.hash]; waits {
			w.at(before).after = number
			w.last[e.key.hash] = number
			w.entries = append(w.entries, e)
			return false
		}
		w.last[e.key.hash] = number
	}
	w.entries = append(w.entries, e)
	w.makeReady(number)
	return true
}

func (w *window) makeReady(number int64) {
	i, _ := slices.BinarySearch(w.ready, number)
	w.ready = slices.Insert(w.ready, i, number)
}

// position advances a position past the leading handled entries, including the progress of calls in flight.
func (w *window) position(position kgo.EpochOffset) kgo.EpochOffset {
	for i := range w.entries {
		e := &w.entries[i]
		if e.record != nil && (e.lane == nil || e.lane.call == nil || e.lane.call.acknowledged() == 0) {
			break
		}
		position = e.next
	}
	return position
}

// ahead returns the number of handled records after the oldest unhandled one.
func (w *window) ahead() int { return len(w.entries) - w.open }
