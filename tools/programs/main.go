// Programs runs the random programs of member/released/random against the checkout and against the latest
// release, and fails if a user would be worse off after the upgrade.
//
//	make compare-releases SEED=5001 SEEDS=500
//
// Each seed generates a consumer program, and an unreliable destination that the program writes to. They run
// in virtual time. The comparison fails at once if the checkout loses or reorders a record. The other measures, which
// measures.go lists, are judged by their totals: over all programs, and over those of each handler style.
//
// The table in the output has the release's totals and their growth, such as 7096+12. The programs that have become
// worst are printed above it, but fail nothing by themselves. To run one program, and see its writes:
//
//	make quick PKG=./member/released/random RUN=TestProgram ARGS='-v -seed 5017 -log'
//
// # Limits
//
// A total may grow by 5%, or 25% for one style, plus a slack for each measure. The slacks are such that a measure's
// totals are within these limits in 19 of 20 comparisons of the release with itself, with one run of each program.
// Only ended and run-errors have no slack, because each one is a member that has stopped.
//
// If a total exceeds its limit, the programs that differ run up to 48 times with each version, and their means count.
// The total fails if it still exceeds the limit, and its growth is over five standard errors. So an outcome that is a
// matter of luck with both versions fails nothing, whereas new harm in half of the runs does. The first runs must show
// that harm, so use more seeds if it may affect only a few programs.
//
// There is no list of exceptions. If a change has an accepted price, give its figures in the changelog. If that price
// exceeds a limit, make that change's commit the baseline in scripts/latest-release.sh.
//
// If the default seeds miss a regression, add a test with absolute bounds to member/released.
package main

import (
	"context"
	"flag"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"syscall"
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
	return comparison{subject: subject, release: release, workers: c.workers, out: os.Stdout}.check(ctx, c.seed, c.seeds)
}
