// Package virtualtime runs tests with Kafka clients in a testing/synctest bubble. Its clock
// advances when all goroutines are blocked, so hours take milliseconds and results do not depend on
// machine load.
package virtualtime

import (
	"testing"
	"testing/synctest"
	"time"
)

// Test runs f in a bubble; see [synctest.Test]. It fails immediately without the synctests build
// tag, because a sync.Mutex in kgo could then stop the clock forever. advice is the command to
// suggest in that failure.
func Test(t *testing.T, advice string, f func(t *testing.T)) {
	t.Helper()
	if !clientsYield {
		t.Fatalf("this test runs in virtual time, for which franz-go has to be built with the tag synctests: run %s", advice)
	}
	synctest.Test(t, func(t *testing.T) {
		// This cleanup runs last. The clock stops when the test ends, so goroutines of closed
		// clients need time to run out their timeouts first.
		t.Cleanup(func() { time.Sleep(shutdownGrace) })
		f(t)
	})
}

// shutdownGrace exceeds every timeout of a closed client or broker.
const shutdownGrace = 5 * time.Minute
