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
	soak.ProcessMain()
	cluster.Main(m)
}
