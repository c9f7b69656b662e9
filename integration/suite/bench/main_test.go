package bench

import (
	"os"
	"testing"
)

// TestMain is also the entry point of the Go side of BenchmarkByKeyVersusParallelConsumer.
func TestMain(m *testing.M) {
	if os.Getenv(byKeyVariable) != "" {
		handleByKey()
		return
	}
	m.Run()
}
