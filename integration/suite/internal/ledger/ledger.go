// Package ledger records when each record of a topic was written and handled, and computes how long
// records waited. Its types are safe for concurrent use.
package ledger

import (
	"slices"
	"sync"
	"time"
)

// Noticeable is how long a record must wait before its partition counts as unhandled. Records
// normally wait a few milliseconds.
const Noticeable = 200 * time.Millisecond

// Writes records when the brokers acknowledged each record.
type Writes struct {
	mu sync.Mutex
	at [][]time.Time // by partition and offset
}

// NewWrites returns an empty ledger for a topic.
func NewWrites(partitions int) *Writes { return &Writes{at: make([][]time.Time, partitions)} }

// Note records an acknowledgement.
func (w *Writes) Note(partition int32, offset int64, at time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.at[partition] = set(w.at[partition], offset, at)
}

// set stores a value at the index, and grows the list if needed.
func set[T any](list []T, index int64, value T) []T {
	if more := int(index) + 1 - len(list); more > 0 {
		list = append(list, make([]T, more)...)
	}
	list[index] = value
	return list
}

// Handlings records when the members of a group handled each record.
type Handlings struct {
	mu           sync.Mutex
	first        [][]time.Time // by partition and offset; zero if it was not handled
	redeliveries []time.Time   // the times of redeliveries
}

// NewHandlings returns an empty ledger for a group.
func NewHandlings(partitions int) *Handlings {
	return &Handlings{first: make([][]time.Time, partitions)}
}

// Note records a delivery or redelivery.
func (h *Handlings) Note(partition int32, offset int64, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if list := h.first[partition]; offset < int64(len(list)) && !list[offset].IsZero() {
		h.redeliveries = append(h.redeliveries, at)
		return
	}
	h.first[partition] = set(h.first[partition], offset, at)
}

// Missing counts the unhandled records that were written before the given time.
func (h *Handlings) Missing(w *Writes, before time.Time) (records int) {
	for partition, written := range w.list() {
		first := h.list(partition)
		for offset := range written {
			if !written[offset].IsZero() && written[offset].Before(before) && (offset >= len(first) || first[offset].IsZero()) {
				records++
			}
		}
	}
	return records
}

func (w *Writes) list() [][]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.at) // the inner lists only grow
}

func (h *Handlings) list(partition int) []time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.first[partition])
}

// A Span is a measured interval.
type Span struct{ From, To time.Time }

// A Cost is the cost of a disruption.
type Cost struct {
	Waited      time.Duration // time without a handler, summed over all partitions
	Redelivered int           // redelivered records
}

// Cost measures the group's cost within a span. A partition has no handler while one of its
// records waits, if that wait is longer than Noticeable.
func (h *Handlings) Cost(w *Writes, s Span) (f Cost) {
	for partition, written := range w.list() {
		f.Waited += waited(written, h.list(partition), s)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, at := range h.redeliveries {
		if !at.Before(s.From) && at.Before(s.To) {
			f.Redelivered++
		}
	}
	return f
}

// waited returns how long a partition had no handler within the span.
func waited(written, handled []time.Time, s Span) (total time.Duration) {
	counted := s.From // total covers everything before this time
	for offset, from := range written {
		if from.IsZero() {
			continue
		}
		to := s.To
		if offset < len(handled) && !handled[offset].IsZero() {
			to = handled[offset]
		}
		if to.Sub(from) <= Noticeable {
			continue
		}
		if from.Before(counted) {
			from = counted
		}
		if to.After(s.To) {
			to = s.To
		}
		if to.After(from) {
			total += to.Sub(from)
			counted = to
		}
	}
	return total
}

// Waits summarizes the time from the acknowledgement of records to their first handling.
type Waits struct {
	Records      int
	P99, Longest time.Duration
}

// Waits measures every record that was written within the span, however short its wait. An unhandled
// record has waited until the end of the span.
func (h *Handlings) Waits(w *Writes, s Span) Waits {
	return h.summarize(w, s.To, func(written, handled time.Time) (time.Duration, bool) {
		return handled.Sub(written), !written.Before(s.From)
	})
}

// WaitsSoFar measures every record that waited at any time within the span, including the backlog from
// before it. A record that is still waiting at the end of the span counts with its wait so far.
func (h *Handlings) WaitsSoFar(w *Writes, s Span) Waits {
	return h.summarize(w, s.To, func(written, handled time.Time) (time.Duration, bool) {
		return min(handled.Sub(written), s.To.Sub(written)), !handled.Before(s.From)
	})
}

// summarize calls measure for each record written before end. Unhandled records count as handled at end.
func (h *Handlings) summarize(w *Writes, end time.Time, measure func(written, handled time.Time) (wait time.Duration, counts bool)) Waits {
	var all []time.Duration
	for partition, written := range w.list() {
		handled := h.list(partition)
		for offset, from := range written {
			if from.IsZero() || !from.Before(end) {
				continue
			}
			to := end
			if offset < len(handled) && !handled[offset].IsZero() {
				to = handled[offset]
			}
			if wait, counts := measure(from, to); counts {
				all = append(all, max(0, wait)) // a consumer can be faster than the acknowledgement
			}
		}
	}
	if len(all) == 0 {
		return Waits{}
	}
	slices.Sort(all)
	return Waits{Records: len(all), P99: all[(len(all)*99+99)/100-1], Longest: all[len(all)-1]}
}
