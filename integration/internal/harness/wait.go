package harness

import (
	"testing"
	"time"
)

// Patience is the deadline for every wait. It is generous because the machine may be slow; a
// passing test never reaches it.
const Patience = 5 * time.Minute

// Eventually polls cond, and fails the test if it is not true within Patience. cond also returns
// the observed state, for the failure message.
func Eventually(t *testing.T, what string, cond func() (ok bool, seen string)) {
	t.Helper()
	deadline := time.Now().Add(Patience)
	for {
		ok, seen := cond()
		if ok {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("timed out after %s waiting until %s; last state: %s", Patience, what, seen)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
