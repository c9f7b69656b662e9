// Package stores tests consumers and leaders that keep state, most of them in PostgreSQL.
package stores

import (
	"os"
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
)

// TestMain is also the entry point of the sink processes that tests kill.
func TestMain(m *testing.M) {
	if os.Getenv(sinkVariable) != "" {
		runSink(os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5])
		return
	}
	cluster.Main(m)
}
