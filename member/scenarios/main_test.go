// Package scenarios tests package member through its public API. It is for the behavior of a group: membership,
// assignment, Lead and offsets. What a handler can rely on belongs in package released.
package scenarios

import (
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/leaktest"
)

// TestMain fails if any goroutine outlives the tests.
func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }
