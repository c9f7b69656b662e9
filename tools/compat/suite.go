package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"time"
)

// maxOutput limits the bytes printed per failed test, because a goroutine dump can have megabytes.
const maxOutput = 8 << 10

// A suite is the compiled tests of one package.
type suite struct {
	pkg     string
	binary  string
	dir     string // working directory of the tests
	skips   []skip
	timeout time.Duration
}

func (s *suite) run(ctx context.Context, tests []string, workers int, out io.Writer) error {
	began := time.Now()
	outputs := make([]string, len(tests))
	errs := make([]error, len(tests))
	slots := make(chan struct{}, max(workers, 1))
	var running sync.WaitGroup
	for i, test := range tests {
		slots <- struct{}{}
		running.Go(func() {
			outputs[i], errs[i] = s.check(ctx, test)
			<-slots
		})
	}
	running.Wait()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	failed := 0
	for i, err := range errs {
		if err != nil {
			failed++
			fmt.Fprintf(out, "=== %v\n%.*s\n", err, maxOutput, outputs[i])
		}
	}
	fmt.Fprintf(out, "%s: %d tests, %d failed, %d skip entries (%v)\n", s.pkg, len(tests), failed, len(s.skips), time.Since(began).Round(time.Second))
	return errors.Join(errs...)
}

// check verifies that the parts of a test that are in the skip list fail, and that the rest passes.
func (s *suite) check(ctx context.Context, test string) (output string, err error) {
	var skipped []string
	for _, entry := range s.skips {
		if entry.test() != test {
			continue
		}
		skipped = append(skipped, exactly(entry.name))
		if entry.sometimes {
			continue
		}
		output, err := s.execute(ctx, entry.name, nil)
		if err == nil {
			return "", fmt.Errorf("%s %s has a stale skip entry: it does not fail", s.pkg, entry.name)
		}
		if entry.kind != internals && strings.Contains(output, disabledPrefix) {
			return output, fmt.Errorf("%s %s no longer compiles, which only a skip entry of the kind internals excuses", s.pkg, entry.name)
		}
	}
	return s.execute(ctx, test, skipped)
}

func (s *suite) execute(ctx context.Context, name string, skipped []string) (string, error) {
	// The binary's own timeout prints the goroutines, but does not cover TestMain.
	ctx, cancel := context.WithTimeout(ctx, 2*s.timeout)
	defer cancel()
	command := exec.CommandContext(ctx, s.binary, "-test.run="+exactly(name), "-test.skip="+strings.Join(skipped, "|"),
		"-test.timeout="+s.timeout.String(), "-test.cpu=1", "-test.paniconexit0")
	command.Dir = s.dir
	command.WaitDelay = s.timeout // a child process may keep the output open
	output, err := command.CombinedOutput()
	switch {
	case err == nil:
		return "", nil
	case ctx.Err() != nil || strings.Contains(string(output), "panic: test timed out"):
		return string(output), fmt.Errorf("%s %s hung for %v", s.pkg, name, s.timeout)
	default:
		return string(output), fmt.Errorf("%s %s failed: %w", s.pkg, name, err)
	}
}

// exactly returns the -run pattern that selects only the named test or subtest.
func exactly(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}
