// Package virtualtime runs tests that have a Kafka client in a bubble of testing/synctest:
// its clock goes on as soon as everybody waits, so that hours take milliseconds and a busy
// machine changes nothing.
package virtualtime

import (
	"testing"
	"testing/synctest"
	"time"
)

// Test runs f in a bubble, see [synctest.Test]. It ends the test at once if the clients were
// built without the tag synctests, because a sync.Mutex of theirs could stop the clock for
// good. Advice is the command that has the tag.
func Test(t *testing.T, advice string, f func(t *testing.T)) {
	t.Helper()
	if !clientsYield {
		t.Fatalf("this test runs in virtual time, for which franz-go has to be built with the tag synctests: run %s", advice)
	}
	synctest.Test(t, func(t *testing.T) {
		// The last cleanup to run: the clock stands still once the test has ended, and a
		// goroutine of a closed client that still waits for a timeout would never end.
		t.Cleanup(func() { time.Sleep(goodbye) })
		f(t)
	})
}

// goodbye is longer than anything that a closed client or broker waits for.
const goodbye = 5 * time.Minute
