package simulate

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"testing"
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(run(m))
}

func run(m *testing.M) int {
	if runtime.GOOS != "linux" {
		fmt.Println("skipped, because the simulations run only on Linux")
		return 0
	}
	folder := os.Getenv("GROUPKIT_SIMULATE") // test.sh sets it
	if folder == "" {
		fmt.Fprintln(os.Stderr, "these tests need Kafka's coordinator: run `make simulate`, or `simulate/test.sh -run NAME`")
		return 1
	}
	var err error
	if coordinators, err = startJVM(folder, os.Getenv("GROUPKIT_COORDINATORS")); err != nil {
		fmt.Fprintln(os.Stderr, "cannot start the coordinator JVM:", err)
		return 1
	}
	code := m.Run()
	if err := coordinators.close(); err != nil {
		fmt.Fprintln(os.Stderr, "the coordinator JVM failed:", err)
		return 1
	}
	return code
}
