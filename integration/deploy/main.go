// Command deploy measures what a deploy costs: how long partitions have no handler, and how many
// records are handled twice, while the members of a group are replaced one after the other.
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

// together is how many setups are measured at the same time. With more, records wait for one of two
// processors, and that would be measured.
const together = 2

func main() {
	if os.Getenv(memberVariable) != "" {
		if err := runMember(); err != nil {
			log.Fatal(err)
		}
		return
	}
	chosen := flag.String("setups", "", "names of the setups to measure, with commas between them; all if empty")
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
	// Neighbours go into different trials, because two setups in Java take too long to start together.
	trials := make([][]setup, (len(setups)+together-1)/together)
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
