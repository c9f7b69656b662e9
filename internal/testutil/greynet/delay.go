package greynet

import (
	"sync"
	"time"

	"github.com/groupkit/groupkit/internal/xtime"
)

// A Gate stalls traffic for a while. The zero value is open.
type Gate struct {
	mu       sync.Mutex
	until    time.Time
	released chan struct{} // closed when a delay ends early
}

// Hold delays all delivery for d. It does not shorten an earlier delay.
func (g *Gate) Hold(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if until := time.Now().Add(d); until.After(g.until) {
		g.until = until
	}
}

// Holds reports whether delivery is delayed.
func (g *Gate) Holds() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Now().Before(g.until)
}

// Release ends the delay.
func (g *Gate) Release() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.until = time.Time{}
	if g.released != nil {
		close(g.released)
		g.released = nil
	}
}

// Wait blocks until the gate is open. It returns false if gone is closed first.
func (g *Gate) Wait(gone <-chan struct{}) bool {
	for {
		g.mu.Lock()
		held := time.Until(g.until)
		if held > 0 && g.released == nil {
			g.released = make(chan struct{})
		}
		released := g.released
		g.mu.Unlock()
		if held <= 0 {
			return xtime.SleepOrStop(0, gone)
		}
		select {
		case <-time.After(held):
		case <-released:
		case <-gone:
			return false
		}
	}
}

// A wire is one direction of a link, with its bandwidth.
type wire struct {
	mu        sync.Mutex
	bandwidth int       // bytes per second, or 0 for no limit
	free      time.Time // when the reserved turns end
}

// turnsPerSecond is how often a wire switches between connections, so that a small response does not wait for the
// whole of a large one.
const turnsPerSecond = 20

func (w *wire) setBandwidth(bytesPerSecond int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.bandwidth = bytesPerSecond
}

// transmit blocks until size bytes have passed. It returns false if gone is closed first.
func (w *wire) transmit(size int, gone <-chan struct{}) bool {
	for part, ok := 0, true; size > 0; size -= part {
		if part, ok = w.turn(size, gone); !ok {
			return false
		}
	}
	return true
}

// turn blocks until the first part of size bytes has passed. It returns false if gone is closed first.
func (w *wire) turn(size int, gone <-chan struct{}) (part int, ok bool) {
	w.mu.Lock()
	if w.bandwidth == 0 {
		w.mu.Unlock()
		return size, true
	}
	part = min(size, 1+w.bandwidth/turnsPerSecond)
	wait := max(0, time.Until(w.free)) + time.Duration(part)*time.Second/time.Duration(w.bandwidth)
	w.free = time.Now().Add(wait)
	w.mu.Unlock()
	return part, xtime.SleepOrStop(wait, gone)
}
