package cluster

import (
	"context"
	"fmt"
	"io"
	"os"
	"testing"
	"time"
)

// holdVariable makes the test binary run as a child process of TestAbruptEnds.
const holdVariable = "GROUPKIT_TEST_HOLD"

// TestMain is also the entry point of the child processes that tests kill.
func TestMain(m *testing.M) {
	switch os.Getenv(holdVariable) {
	case "":
		Main(m)
	case "cluster":
		holdCluster()
	case "interruptible":
		holdInterruptible()
	}
	os.Exit(1)
}

// holdCluster starts a cluster, and panics when its standard input closes.
func holdCluster() {
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		panic("standard input was closed")
	}()
	if err := ourReaper.start(); err != nil {
		panic(err)
	}
	fmt.Println(ourReaper.process.Pid)
	if _, err := New(context.Background(), WithNodes(1)); err != nil {
		panic(err)
	}
	time.Sleep(5 * time.Minute)
}

// holdInterruptible prints a line before it waits for a signal, and another afterwards.
func holdInterruptible() {
	_ = interruptible(context.Background(), func(ctx context.Context) error {
		fmt.Println("begun")
		<-ctx.Done()
		fmt.Println("cleaned up")
		return nil
	})
	fmt.Println("not ended by the signal")
}
