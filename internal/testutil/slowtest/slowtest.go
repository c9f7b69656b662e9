// Package slowtest moves slow tests from `make test` to `make extended`.
package slowtest

import "testing"

// SkipIfShort skips t under -short, as in `make test`. `make extended` finds the test functions that call
// SkipIfShort, and runs them.
func SkipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("runs without -short, as in `make extended`")
	}
}
