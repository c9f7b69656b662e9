package cluster

import (
	"os"
	"testing"
)

// FullVariable enables all tests. `make full` sets it.
const FullVariable = "GROUPKIT_FULL"

// Full skips a test unless FullVariable is set. Use it for slow tests, and for tests of older Kafka
// versions and other clients. integration/test.sh lists the skipped tests.
func Full(t testing.TB) {
	t.Helper()
	if os.Getenv(FullVariable) == "" {
		t.Skip("runs in `make full`")
	}
}
