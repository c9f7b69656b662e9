//go:build synctests

package virtualtime

import "testing"

// Without initGlobalLock, the second bubble crashes the process with franz-go 1.22.6.
func TestGlobalLockWorksInSeveralBubbles(t *testing.T) {
	for range 2 {
		Test(t, func(t *testing.T) {
			if err := closeDuringOffsetFetch(); err != nil {
				t.Fatal(err)
			}
		})
	}
}
