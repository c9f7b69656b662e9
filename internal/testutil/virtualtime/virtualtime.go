// Package virtualtime runs tests with Kafka clients in a testing/synctest bubble. Its clock
// advances when all goroutines are blocked, so hours take milliseconds and results do not depend on
// machine load.
package virtualtime

import (
	"os"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// requireVariable turns a skip for the missing tag into a failure. scripts/gotest.sh sets it.
const requireVariable = "GROUPKIT_REQUIRE_SYNCTESTS"

// Require ends the test if it was built without the synctests tag, because a sync.Mutex in kgo could
// then stop the clock forever. groupkit's own tests are skipped, so that a plain `go test` passes in
// a clone. Tests of other modules fail, or their authors might never notice that they do not run.
//
// [Test] calls Require. Call it directly if a test depends on the results of subtests or child
// processes that run in virtual time.
func Require(t testing.TB) {
	t.Helper()
	if clientsYield {
		return
	}
	const advice = "this test runs in virtual time, for which franz-go has to be built with the tag synctests: run `go test -tags synctests`"
	if isOwnTest() && os.Getenv(requireVariable) == "" {
		t.Skip(advice)
	}
	t.Fatal(advice)
}

// isOwnTest reports whether this binary tests a package of groupkit's repository.
func isOwnTest() bool {
	build, ok := debug.ReadBuildInfo()
	return ok && strings.HasPrefix(build.Path, "github.com/groupkit/groupkit/")
}

// Test runs f in a bubble; see [synctest.Test] and [Require].
func Test(t *testing.T, f func(t *testing.T)) {
	t.Helper()
	Require(t)
	if err := initGlobalLock(); err != nil {
		t.Fatalf("preparing franz-go for virtual time: %v", err)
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
