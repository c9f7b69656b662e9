// Package explain tests the verdicts of `group explain` on real faults.
package explain

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }
