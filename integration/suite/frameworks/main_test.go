// Package frameworks tests groups and dead-letter records shared with Spring, Connect and Streams.
package frameworks

import (
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

func TestMain(m *testing.M) { cluster.Main(m) }
