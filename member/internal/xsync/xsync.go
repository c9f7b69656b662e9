package xsync

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// A Mutex is a lock that may be held during a request or a callback. The clock of testing/synctest
// advances while a goroutine waits for it. With a sync.Mutex it would not, so the response would
// never arrive. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock implements [sync.Locker].
func (l *Mutex) Lock() {
	l.once.Do(func() { l.held = make(chan struct{}, 1) })
	l.held <- struct{}{}
}

// LockContext is like Lock, but returns false without the lock if ctx is canceled first.
func (l *Mutex) LockContext(ctx context.Context) bool {
	l.once.Do(func() { l.held = make(chan struct{}, 1) })
	select {
	case l.held <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// TryLock takes the lock if it is free, and reports whether it did.
func (l *Mutex) TryLock() bool {
	l.once.Do(func() { l.held = make(chan struct{}, 1) })
	select {
	case l.held <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock implements [sync.Locker].
func (l *Mutex) Unlock() { <-l.held }

// Signal wakes the goroutine that receives from c, whose capacity is 1.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Closed reports whether c is closed. Nothing may be sent on c.
func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// AwaitClosed waits until c is closed or ctx is canceled, and reports whether c is closed. Nothing may be sent on c.
func AwaitClosed(ctx context.Context, c <-chan struct{}) bool {
	select {
	case <-c:
	case <-ctx.Done():
	}
	return Closed(c)
}

// Backoff returns the delay after a failed attempt, counted from 1. It doubles from 100 ms to 10 s,
// with ±20% jitter.
func Backoff(attempt int) time.Duration {
	delay := 10 * time.Second
	if attempt < 8 { // 100 ms × 2⁷ exceeds the maximum
		delay = min(delay, 100*time.Millisecond<<max(attempt-1, 0))
	}
	return time.Duration(float64(delay) * (0.8 + 0.4*rand.Float64()))
}

const (
	// RepeatInterval is how often a persistent problem is reported.
	RepeatInterval = 5 * time.Minute
	// changeInterval is the minimum time between reports of alternating errors.
	changeInterval = 15 * time.Second
)

// A Throttle limits how often a recurring error is reported. The zero value allows the next report.
// It is not safe for concurrent use.
type Throttle struct {
	text string // of the last reported error
	at   time.Time
}

// Allow reports whether to report err now.
func (t *Throttle) Allow(err error) bool {
	now := time.Now()
	text := fmt.Sprint(err)
	since := now.Sub(t.at)
	if !t.at.IsZero() && since < RepeatInterval && (text == t.text || since < changeInterval) {
		return false
	}
	t.text, t.at = text, now
	return true
}
