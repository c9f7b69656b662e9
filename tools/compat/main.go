// Compat runs the tests that a release had for its public packages and groupctl against the code that
// is checked out. It takes them from git history, and changes no file in the checkout.
//
//	make compat PKG='./member ./inspect/...' RUN=TestStall
//
// Each test runs in its own process, so that a panic or a hang fails only that test, and in the release's
// directory, so that it reads the release's testdata. The default timeout is two minutes.
//
// If a test fails, restore the released behavior. skips.txt lists the exceptions, and says when you may add
// one. If some of the old test code no longer compiles, only the tests that use that code fail. To skip such
// a test, its entry must have the kind "internals".
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

type config struct {
	root     string // absolute path of the checkout
	revision string
	packages []string // patterns; empty selects all
	tests    *regexp.Regexp
	timeout  time.Duration
	workers  int
}

func main() {
	log.SetFlags(0)
	c := config{tests: new(regexp.Regexp)}
	flag.StringVar(&c.revision, "release", "", "tag or commit of the release")
	flag.TextVar(c.tests, "run", regexp.MustCompile(""), "regular expression that selects top-level tests")
	flag.DurationVar(&c.timeout, "timeout", 2*time.Minute, "timeout of each test")
	flag.IntVar(&c.workers, "workers", runtime.GOMAXPROCS(0), "number of tests that run at a time")
	flag.Parse()
	c.packages = flag.Args()
	root, err := filepath.Abs("..")
	if err != nil {
		log.Fatal(err)
	}
	c.root = root
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := check(ctx, c, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// check writes the progress and the output of failed tests to out. Its error names each failure.
func check(ctx context.Context, c config, out io.Writer) error {
	scratch, err := os.MkdirTemp("", "compat-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	old, err := extract(ctx, c.root, c.revision, filepath.Join(scratch, "release"))
	if err != nil {
		return err
	}
	skips, err := readSkips(c.root, old)
	if err != nil {
		return err
	}
	selected, err := selectPackages(old.packages(), c.packages)
	if err != nil {
		return err
	}
	var failures []error
	matched := false
	for _, pkg := range selected {
		tests := slices.DeleteFunc(old.tests(pkg), func(name string) bool { return !c.tests.MatchString(name) })
		if len(tests) == 0 {
			continue
		}
		matched = true
		binary, err := build(ctx, c.root, scratch, old, pkg)
		if err == nil {
			s := suite{pkg: pkg, binary: binary, dir: filepath.Join(old.dir, pkg), skips: skips[pkg], timeout: c.timeout}
			err = s.run(ctx, tests, c.workers, out)
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		failures = append(failures, err)
	}
	if !matched {
		return fmt.Errorf("no test of %s in the selected packages matches %q", c.revision, c.tests)
	}
	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("\n%w\nRestore the released behavior, or update %s", err, skipFile)
	}
	return nil
}

// selectPackages accepts directories and patterns that end in "...".
func selectPackages(all, patterns []string) ([]string, error) {
	if len(patterns) == 0 {
		return all, nil
	}
	var selected []string
	for _, pattern := range patterns {
		prefix, recursive := strings.CutSuffix(filepath.Clean(pattern), "...")
		before := len(selected)
		for _, pkg := range all {
			below := recursive && strings.HasPrefix(pkg+"/", prefix)
			if below || pkg == prefix {
				selected = append(selected, pkg)
			}
		}
		if len(selected) == before {
			return nil, fmt.Errorf("no released package matches %s: choose from %s", pattern, strings.Join(all, ", "))
		}
	}
	slices.Sort(selected)
	return slices.Compact(selected), nil
}
