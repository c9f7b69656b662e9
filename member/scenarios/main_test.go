// Package scenarios tests package member through its public API.
package scenarios

import (
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/leaktest"
)

// TestMain fails if any goroutine outlives the tests.
func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }
