package integration

import (
	"os"
	"testing"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/soak"
)

// TestMain is also the entry point of the child processes that tests kill or pause.
func TestMain(m *testing.M) {
	if os.Getenv(processVariable) != "" {
		runProcess()
		return
	}
	if os.Getenv(sinkVariable) != "" {
		runSink(os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5])
		return
	}
	soak.ProcessMain()
	cluster.Main(m)
}
