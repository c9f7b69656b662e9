package main

import (
	"slices"
	"sync"
	"time"
)

// noticeable is how long a record must wait before its partition counts as unhandled. Records
// normally wait a few milliseconds.
const noticeable = 200 * time.Millisecond

// writes records when the brokers acknowledged each record.
type writes struct {
	mu sync.Mutex
	at [][]time.Time // by partition and offset
}

func newWrites(partitions int) *writes { return &writes{at: make([][]time.Time, partitions)} }

func (w *writes) note(partition int32, offset int64, at time.Time) {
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

// handlings records when the members of a group handled each record.
type handlings struct {
	mu           sync.Mutex
	first        [][]time.Time // by partition and offset; zero if it was not handled
	redeliveries []time.Time   // the times of redeliveries
}

func newHandlings(partitions int) *handlings {
	return &handlings{first: make([][]time.Time, partitions)}
}

func (h *handlings) note(partition int32, offset int64, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if list := h.first[partition]; offset < int64(len(list)) && !list[offset].IsZero() {
		h.redeliveries = append(h.redeliveries, at)
		return
	}
	h.first[partition] = set(h.first[partition], offset, at)
}

// missing counts the unhandled records that were written before the given time.
func (h *handlings) missing(w *writes, before time.Time) (records int) {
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

func (w *writes) list() [][]time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.at) // the inner lists only grow
}

func (h *handlings) list(partition int) []time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.first[partition])
}

// A span is a measured interval.
type span struct{ from, to time.Time }

// A cost is the cost of a disruption.
type cost struct {
	Waited      time.Duration // time without a handler, summed over all partitions
	Redelivered int           // redelivered records
}

// cost measures the group's cost within a span. A partition has no handler while one of its
// records waits, if that wait is longer than noticeable.
func (h *handlings) cost(w *writes, s span) (f cost) {
	for partition, written := range w.list() {
		f.Waited += waited(written, h.list(partition), s)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, at := range h.redeliveries {
		if !at.Before(s.from) && at.Before(s.to) {
			f.Redelivered++
		}
	}
	return f
}

// waited returns how long a partition had no handler within the span.
func waited(written, handled []time.Time, s span) (total time.Duration) {
	counted := s.from // total covers everything before this time
	for offset, from := range written {
		if from.IsZero() {
			continue
		}
		to := s.to
		if offset < len(handled) && !handled[offset].IsZero() {
			to = handled[offset]
		}
		if to.Sub(from) <= noticeable {
			continue
		}
		if from.Before(counted) {
			from = counted
		}
		if to.After(s.to) {
			to = s.to
		}
		if to.After(from) {
			total += to.Sub(from)
			counted = to
		}
	}
	return total
}

// waits summarizes the time from the acknowledgement of records to their first handling.
type waits struct {
	Records      int
	P99, Longest time.Duration
}

// waits measures every record that was written within the span, however short its wait. An unhandled
// record has waited until the end of the span.
func (h *handlings) waits(w *writes, s span) waits {
	var all []time.Duration
	for partition, written := range w.list() {
		handled := h.list(partition)
		for offset, from := range written {
			if from.Before(s.from) || !from.Before(s.to) {
				continue
			}
			to := s.to
			if offset < len(handled) && !handled[offset].IsZero() {
				to = handled[offset]
			}
			all = append(all, max(0, to.Sub(from))) // a consumer can be faster than the acknowledgement
		}
	}
	if len(all) == 0 {
		return waits{}
	}
	slices.Sort(all)
	return waits{Records: len(all), P99: all[(len(all)*99+99)/100-1], Longest: all[len(all)-1]}
}
