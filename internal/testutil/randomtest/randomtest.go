// Package randomtest generates cases for randomized tests: a fixed set under go test, and new cases
// for a given time under `make fuzz`.
//
// Each case has its own seed, and a failure logs the command that repeats it. Three environment
// variables select the cases:
//
//   - GROUPKIT_SEED runs only the case with that seed.
//   - GROUPKIT_FUZZTIME, a duration, runs new cases for that long in each test, and at least as
//     many as go test does. With GROUPKIT_SEED, the cases start at that seed.
//   - GROUPKIT_SEEDS runs that number of new cases, which likewise start at GROUPKIT_SEED.
package randomtest

import (
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	seedVariable  = "GROUPKIT_SEED"
	countVariable = "GROUPKIT_SEEDS"
	timeVariable  = "GROUPKIT_FUZZTIME"
)

// choice describes which cases to run.
type choice struct {
	first    uint64        // seed of the first case; later cases count up
	least    int           // minimum number of cases
	duration time.Duration // minimum running time
	counted  bool          // the environment sets the number of cases
}

func choose(n int) (choice, error) {
	c := choice{first: 1, least: n}
	seed, seeded := os.LookupEnv(seedVariable)
	if seeded {
		var err error
		if c.first, err = strconv.ParseUint(seed, 10, 64); err != nil {
			return c, fmt.Errorf("%s is %q; use a non-negative integer", seedVariable, seed)
		}
	}
	duration, timed := os.LookupEnv(timeVariable)
	if timed {
		var err error
		if c.duration, err = time.ParseDuration(duration); err != nil || c.duration <= 0 {
			return c, fmt.Errorf("%s is %q; use a positive duration, such as 30s", timeVariable, duration)
		}
	}
	count, counted := os.LookupEnv(countVariable)
	if counted {
		var err error
		if c.least, err = strconv.Atoi(count); err != nil || c.least <= 0 {
			return c, fmt.Errorf("%s is %q; use a positive integer", countVariable, count)
		}
		c.counted = true
	}
	explores := timed || counted
	switch {
	case explores && !seeded:
		c.first = rand.Uint64N(1e12)
	case seeded && !explores:
		c.least, c.counted = 1, true
	}
	return c, nil
}

// Cases yields a random source for each of n cases, unless the environment overrides n. The first
// failing case stops the test. In timed mode Cases calls t.Parallel, so call it only once per test.
func Cases(t *testing.T, n int) iter.Seq[*rand.Rand] {
	t.Helper()
	c, err := choose(n)
	if err != nil {
		t.Fatal(err)
	}
	caller, _, _, _ := runtime.Caller(1)
	if c.duration > 0 {
		t.Parallel()
	}
	return func(yield func(*rand.Rand) bool) {
		seed, passed := c.first, false
		defer func() { // also if the case panics or calls FailNow
			if !passed {
				fmt.Fprintf(t.Output(), "repeat this case: %s=%d go test %s%s -run '%s'\n", seedVariable, seed, tags(), packageOf(caller), pattern(t.Name()))
			}
		}()
		ran := 0
		for began := time.Now(); ran < c.least || time.Since(began) < c.duration; ran++ {
			seed, passed = c.first+uint64(ran), false
			more := yield(rand.New(rand.NewPCG(seed, 0)))
			if t.Failed() {
				t.FailNow()
			}
			passed = true
			if !more {
				break
			}
		}
		passed = true
		if c.duration > 0 || c.counted {
			fmt.Fprintf(t.Output(), "%s: %d cases from seed %d\n", t.Name(), ran, c.first)
		}
	}
}

// Size returns sample under -short, as in `make test`, and otherwise full. `make extended` finds the test
// functions that call Size, and runs them again at their full size.
func Size(sample, full int) int {
	if testing.Short() {
		return sample
	}
	return full
}

// Showed fails t if a situation occurred fewer than least times, so that a test cannot pass because
// its random cases have become trivial. The check is skipped if the environment sets their number.
func Showed(t *testing.T, what string, times, least int) {
	t.Helper()
	c, err := choose(1)
	tooRare := err == nil && !c.counted && times < least
	if err != nil || tooRare {
		t.Errorf("the cases produced %s %d times, want at least %d: adjust the generator", what, times, least)
	}
}

// Shared returns a random source, seeded from r, that is safe for concurrent use.
func Shared(r *rand.Rand) *rand.Rand {
	return rand.New(&sharedSource{source: rand.NewPCG(r.Uint64(), r.Uint64())})
}

type sharedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *sharedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}

// tags returns the -tags flag that this test was built with, or "".
func tags() string {
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if s.Key == "-tags" && s.Value != "" {
				return "-tags " + s.Value + " "
			}
		}
	}
	return ""
}

// packageOf returns the import path of the package that a function is in.
func packageOf(pc uintptr) string {
	name := runtime.FuncForPC(pc).Name() // such as example.com/a/b_test.TestC.func1
	slash := strings.LastIndexByte(name, '/') + 1
	last, _, _ := strings.Cut(name[slash:], ".")
	return name[:slash] + strings.TrimSuffix(last, "_test")
}

// pattern returns the -run pattern that selects exactly the named test.
func pattern(name string) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}
