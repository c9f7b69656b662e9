// Package clocktest simulates setting the wall clock, outside synctest bubbles, whose times have no monotonic reading.
package clocktest

import (
	"testing"
	"time"
	"unsafe"
)

// Step shifts only the wall clock reading of at. The monotonic one is the second word of a time.Time.
func Step(t *testing.T, at time.Time, shift time.Duration) time.Time {
	t.Helper()
	shifted := at.Add(shift)
	(*[2]int64)(unsafe.Pointer(&shifted))[1] -= int64(shift)
	if monotonic, wall := shifted.Sub(at), shifted.Round(0).Sub(at.Round(0)); monotonic != 0 || wall != shift {
		t.Fatalf("got shifts of %s and %s, want 0s and %s; the layout of time.Time has changed", monotonic, wall, shift)
	}
	return shifted
}
