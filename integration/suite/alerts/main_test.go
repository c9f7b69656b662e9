// Package alerts tests the alert rules with the exporter's metrics of real faults.
package alerts

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }
