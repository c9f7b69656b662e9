// Programs runs the random programs of member/released/random against the checkout and against the latest
// release, and fails if a user would be worse off after the upgrade.
//
//	make compare-releases SEED=5001 SEEDS=500
//
// Each seed generates a consumer program, and an unreliable destination that the program writes to. They run
// in virtual time. The comparison fails if a record is lost or reordered, or if a measurement of measures.go is
// worse with the checkout in all of ten runs. Programs whose CPU time has grown over five times are printed,
// but do not fail. To run one program, and see its writes:
//
//	make quick PKG=./member/released/random RUN=TestProgram ARGS='-v -seed 5017 -log'
//
// If a difference is intended, list it in known.go, with the changelog sentence that announces it and the most
// by which each measurement may grow. Also list a fix there if the release fails the programs that show it.
// Never raise a tolerance to let a change pass.
//
// If the default seeds miss a regression, add a program that shows it to member/released/random/fixed_test.go,
// and raise the default of SEEDS in the Makefile to include that program.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"

	"golang.org/x/sync/errgroup"
)

type config struct {
	release string
	seed    int
	seeds   int
	workers int
}

func main() {
	log.SetFlags(0)
	var c config
	flag.StringVar(&c.release, "release", "", "the commit or tag of the release")
	flag.IntVar(&c.seed, "seed", 1, "the first seed")
	flag.IntVar(&c.seeds, "seeds", 100, "the number of seeds")
	flag.IntVar(&c.workers, "workers", runtime.GOMAXPROCS(0), "the number of programs that run at a time")
	flag.Parse()
	if c.release == "" || c.seed < 0 || c.seeds < 1 || c.workers < 1 {
		log.Fatal("set -release, and use positive numbers for -seed, -seeds and -workers")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := check(ctx, c); err != nil {
		log.Fatal(err)
	}
}

func check(ctx context.Context, c config) error {
	root, err := filepath.Abs("..")
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "programs-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	subject, err := build(ctx, root, scratch, checkout)
	if err != nil {
		return err
	}
	release, err := build(ctx, root, scratch, c.release)
	if err != nil {
		return err
	}

	comparisons := make([]comparison, c.seeds)
	var workers errgroup.Group
	workers.SetLimit(c.workers)
	for i := range comparisons {
		workers.Go(func() error {
			comparisons[i] = compare(c.seed+i, subject, release)
			if ctx.Err() == nil {
				fmt.Print(comparisons[i])
			}
			return ctx.Err()
		})
	}
	if err := workers.Wait(); err != nil {
		return err
	}
	return summarize(comparisons)
}

// summarize prints the totals, and returns an error unless the upgrade is safe.
func summarize(comparisons []comparison) error {
	counts := make(map[verdict]int)
	for _, c := range comparisons {
		counts[c.verdict()]++
	}
	fmt.Printf("%d programs: %d worse, %d with known differences, %d better, %d failed\n",
		len(comparisons), counts[worse], counts[knownWorse], counts[better], counts[failed])
	if counts[worse]+counts[failed] > 0 {
		return errors.New("restore the released behavior, or list an intended change in tools/programs/known.go")
	}
	return nil
}
