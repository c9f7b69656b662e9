package inspect_test

import (
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/leaktest"
)

// Nothing may outlive the tests: whoever starts a goroutine waits for it.
func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }
