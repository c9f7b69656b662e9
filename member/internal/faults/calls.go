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

// Calls counts the running calls of a source that began at about the same time. Some sources are called for each
// record, so a timer per call would cost too much.
type Calls struct{ running atomic.Int64 }

// Exit ends a call.
func (c *Calls) Exit() { c.running.Add(-1) }

func (c *Calls) haveReturned() bool { return c.running.Load() == 0 }

// Enter begins a call of user code, which is a fault from about a minute later until Exit.
func (b *Board) Enter(source Source) *Calls {
	calls := b.entering[source].Load()
	if calls == nil {
		calls = b.openWindow(source)
	}
	calls.running.Add(1)
	return calls
}

// openWindow may run concurrently for one source. Each result is checked on its own.
func (b *Board) openWindow(source Source) *Calls {
	calls := new(Calls)
	b.entering[source].Store(calls)
	time.AfterFunc(callWindow, func() {
		b.entering[source].CompareAndSwap(calls, nil)
		time.AfterFunc(hangTimeout, func() { b.check(source, calls) })
	})
	return calls
}

func (b *Board) check(source Source, calls *Calls) {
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
	b.overdue[source] = slices.DeleteFunc(b.overdue[source], (*Calls).haveReturned)
	if len(b.overdue[source]) == 0 {
		return nil
	}
	return errors.New(hangs[source])
}
