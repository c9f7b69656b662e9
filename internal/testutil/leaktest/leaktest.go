// Package leaktest checks that tests do not leak goroutines.
package leaktest

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

// VerifyTestMain runs a package's tests and exits, failing if they leaked a goroutine. It waits up
// to 30 seconds for goroutines to exit, because goleak's half second is too short on a busy
// machine.
func VerifyTestMain(m *testing.M) { goleak.VerifyTestMain(waiting{m}) }

// waiting runs the tests, and then waits for their goroutines to exit.
type waiting struct{ *testing.M }

// Run implements [goleak.TestingM].
func (w waiting) Run() int {
	code := w.M.Run()
	for deadline := time.Now().Add(30 * time.Second); goleak.Find() != nil && time.Now().Before(deadline); {
	}
	return code
}
