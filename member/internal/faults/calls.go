package faults

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// callWindow is how long new calls join the same Calls.
	callWindow = 5 * time.Second
	// hangTimeout is how long after its window a call counts as hung. Together they stay below a minute.
	hangTimeout = 50 * time.Second
)

// A window counts the running calls of a source that began at about the same time. Some sources are called for each
// record, so a timer per call would cost too much, and so would one counter for all processors.
type window [16]Calls

func (w *window) haveReturned() bool {
	for i := range w {
		if w[i].running.Load() > 0 {
			return false
		}
	}
	return true
}

// Calls counts running calls.
type Calls struct {
	running atomic.Int64
	_       [56]byte // fills a cache line
}

// Exit ends a call.
func (c *Calls) Exit() { c.running.Add(-1) }

// Enter begins a call of user code, which is a fault from about a minute later until Exit.
func (b *Board) Enter(source Source) *Calls { return b.EnterFor(source, 0) }

// EnterFor is like Enter, but faster if the goroutines of several partitions call it for each record.
func (b *Board) EnterFor(source Source, partition int32) *Calls {
	w := b.entering[source].Load()
	if w == nil {
		w = b.openWindow(source)
	}
	calls := &w[uint(partition)%uint(len(w))]
	calls.running.Add(1)
	return calls
}

// openWindow may run concurrently for one source. Each result is checked on its own.
func (b *Board) openWindow(source Source) *window {
	calls := new(window)
	b.entering[source].Store(calls)
	time.AfterFunc(callWindow, func() {
		b.entering[source].CompareAndSwap(calls, nil)
		time.AfterFunc(hangTimeout, func() { b.check(source, calls) })
	})
	return calls
}

func (b *Board) check(source Source, calls *window) {
	b.mu.Lock()
	wasHung := b.hangLocked(source) != nil
	b.overdue[source] = append(b.overdue[source], calls)
	err := b.hangLocked(source)
	b.mu.Unlock()
	if err != nil && !wasHung {
		b.log("a callback hangs", err)
	}
}

// hangLocked returns an error if an overdue call of the source is still running.
func (b *Board) hangLocked(source Source) error {
	b.overdue[source] = slices.DeleteFunc(b.overdue[source], (*window).haveReturned)
	if len(b.overdue[source]) == 0 {
		return nil
	}
	return errors.New(hangs[source])
}
