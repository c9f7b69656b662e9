package faults

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/groupkit/groupkit/member/internal/xsync"
)

const (
	// attemptGrace is how long attempts must fail before that is reported.
	attemptGrace = 30 * time.Second
	// maxGap is the longest time between two failures that counts as a recurrence.
	maxGap = 10 * time.Minute
)

// A Board holds the current fault of each source. It is safe for concurrent use, and the zero value is ready to use.
type Board struct {
	// Log, if set, receives the faults that the board itself detects.
	Log func(message string, err error)

	entering [sourceCount]atomic.Pointer[window] // which new calls join

	mu      sync.Mutex
	faults  [sourceCount]fault
	overdue [sourceCount][]*window
}

type fault struct {
	err     error
	expires time.Time // zero if it lasts until it is cleared

	failingSince time.Time      // for Attempt
	logs         xsync.Throttle // for Attempt
	occurred     time.Time      // for Recur
}

// Set replaces the source's fault. A nil error clears it.
func (b *Board) Set(source Source, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults[source] = fault{err: err}
}

// Retrying clears the source's fault unless another follows within a minute, or within twice the time that the
// source last took to fail.
func (b *Board) Retrying(source Source, tookToFail time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults[source].expires = expiry(tookToFail)
}

func expiry(tookToFail time.Duration) time.Time {
	return time.Now().Add(max(time.Minute, 2*tookToFail))
}

// Recur records a failure that is cleared as by Retrying, given the time since the previous failure.
func (b *Board) Recur(source Source, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	gap := time.Since(b.faults[source].occurred)
	if gap > maxGap {
		gap = 0
	}
	expires := expiry(gap)
	if earlier := b.faults[source].expires; earlier.After(expires) { // failures may come in bursts
		expires = earlier
	}
	b.faults[source] = fault{err: err, expires: expires, occurred: time.Now()}
}

// Attempt records the result of an attempt at something, such as "renew offsets". A failure counts from when the
// attempt began, because it may have included retries.
func (b *Board) Attempt(source Source, action string, began time.Time, err error) {
	if err == nil {
		b.Set(source, nil)
		return
	}
	err = fmt.Errorf("cannot %s: %w", action, err)
	if b.attemptFailed(source, began, err) {
		b.log("a background request keeps failing", err)
	}
}

func (b *Board) attemptFailed(source Source, began time.Time, err error) (mustLog bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f := &b.faults[source]
	if f.failingSince.IsZero() {
		f.failingSince = began
	}
	if time.Since(f.failingSince) < attemptGrace {
		return false
	}
	f.err = err
	return f.logs.Allow(err)
}

func (b *Board) log(message string, err error) {
	if b.Log != nil {
		b.Log(message, err)
	}
}

// Err returns all current faults, or nil.
func (b *Board) Err() (err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for source := range sourceCount {
		if f := b.faults[source]; f.expires.IsZero() || time.Now().Before(f.expires) {
			err = Append(err, f.err)
		}
		err = Append(err, b.hangLocked(source))
	}
	return err
}

// Blocking returns the faults that can keep the member from joining or consuming, or nil.
func (b *Board) Blocking() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	err := Append(b.faults[ClientLeft].err, b.faults[Assignment].err)
	for source := range sourceCount {
		if source != Lead { // it has its own goroutine
			err = Append(err, b.hangLocked(source))
		}
	}
	return err
}

// Append joins two errors in one line. If one is nil, it returns the other unchanged.
func Append(first, second error) error {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	return fmt.Errorf("%w; also, %w", first, second)
}
