// Package capture collects the events, records and logs that a test observes. Its types are safe for
// concurrent use, and their zero values are empty.
package capture

import (
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Events is a list of events in the order of their arrival.
type Events[E any] struct {
	mu   sync.Mutex
	list []E
}

// Add appends an event. Use it as an OnEvent callback.
func (e *Events[E]) Add(event E) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.list = append(e.list, event)
}

// All returns a copy of the list.
func (e *Events[E]) All() []E { return e.Where(func(E) bool { return true }) }

// Where returns the events that match, or nil. matches must not use e.
func (e *Events[E]) Where(matches func(E) bool) (found []E) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, event := range e.list {
		if matches(event) {
			found = append(found, event)
		}
	}
	return found
}

// Last returns the last event of a list, or the zero value.
func Last[E any](events []E) (last E) {
	if len(events) == 0 {
		return last
	}
	return events[len(events)-1]
}

// A Counter counts how often each key occurred.
type Counter[K comparable] struct {
	mu     sync.Mutex
	counts map[K]int
}

// Add counts a key, and returns its new count.
func (c *Counter[K]) Add(key K) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts == nil {
		c.counts = make(map[K]int)
	}
	c.counts[key]++
	return c.counts[key]
}

// Count returns how often a key occurred.
func (c *Counter[K]) Count(key K) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts[key]
}

// Distinct returns the number of different keys.
func (c *Counter[K]) Distinct() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.counts)
}

// Counts returns a copy of all counts. It is never nil.
func (c *Counter[K]) Counts() map[K]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts := make(map[K]int, len(c.counts))
	maps.Copy(counts, c.counts)
	return counts
}

// A Position identifies a record in its topic.
type Position struct {
	Partition int32
	Offset    int64
}

// Records counts how often each record of one topic was handled.
type Records struct {
	deliveries Counter[Position]
	distinct   Counter[int32] // by partition
}

// Add counts one delivery of each record.
func (r *Records) Add(records ...*kgo.Record) {
	for _, record := range records {
		count := r.deliveries.Add(Position{record.Partition, record.Offset})
		if count == 1 {
			r.distinct.Add(record.Partition)
		}
	}
}

// Count returns how often a record was handled.
func (r *Records) Count(partition int32, offset int64) int {
	return r.deliveries.Count(Position{partition, offset})
}

// Counts returns a copy of all counts.
func (r *Records) Counts() map[Position]int { return r.deliveries.Counts() }

// Distinct returns the number of different records.
func (r *Records) Distinct() int { return r.deliveries.Distinct() }

// DistinctIn returns the number of different records of a partition.
func (r *Records) DistinctIn(partition int32) int { return r.distinct.Count(partition) }
