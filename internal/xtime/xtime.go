// Package xtime provides a sleep that can be canceled.
package xtime

import (
	"context"
	"time"
)

// Sleep waits for d, and returns false if ctx is canceled first.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// SleepOrStop waits for d or until stop is closed, and reports whether stop is still open.
func SleepOrStop(d time.Duration, stop <-chan struct{}) bool {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-stop:
		}
	}
	select {
	case <-stop:
		return false
	default:
		return true
	}
}
