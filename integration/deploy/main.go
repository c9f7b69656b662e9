// Command deploy measures the cost of a rolling deploy: how long partitions have no handler, and
// how many records are redelivered.
//
//	go run ./deploy [-setups "groupkit,kgo"]
//
// `make bench-deploy` runs it, and it prints the table of docs/reference/benchmarks.md. simulate/deploy_test.go
// measures the same in virtual time, for CI.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/groupkit/groupkit/integration/cluster"
)

// concurrentSetups is the number of setups measured concurrently. With more, the results would measure CPU
// contention on two cores.
const concurrentSetups = 2

func main() {
	if os.Getenv(memberVariable) != "" {
		if err := runMember(); err != nil {
			log.Fatal(err)
		}
		return
	}
	chosen := flag.String("setups", "", "comma-separated names of the setups to measure; all if empty")
	flag.Parse()
	log.SetFlags(log.Ltime)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, *chosen); err != nil {
		log.Fatal(err)
	}
}

func compare(ctx context.Context, names string) (err error) {
	setups, err := choose(names)
	if err != nil {
		return err
	}
	if err := buildJava(ctx, setups); err != nil {
		return err
	}
	c, err := cluster.New(ctx)
	if err != nil {
		return err
	}
	defer func() {
		if closed := c.Close(); err == nil {
			err = closed
		}
	}()
	// Adjacent setups go into different trials, because two Java setups take too long to start
	// together.
	trials := make([][]setup, (len(setups)+concurrentSetups-1)/concurrentSetups)
	for i, s := range setups {
		trials[i%len(trials)] = append(trials[i%len(trials)], s)
	}
	results := make([]result, len(setups))
	for n, some := range trials {
		measured, err := try(ctx, c, some)
		if err != nil {
			return err
		}
		for i, r := range measured {
			results[n+i*len(trials)] = r
		}
	}
	fmt.Print(table(results))
	return nil
}
