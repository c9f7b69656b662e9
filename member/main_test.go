package member

import (
	"testing"

	"github.com/groupkit/groupkit/internal/testutil/leaktest"
)

// No test may leak a goroutine, of this package or of kgo.
func TestMain(m *testing.M) { leaktest.VerifyTestMain(m) }
