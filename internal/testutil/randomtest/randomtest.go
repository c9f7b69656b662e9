// Package randomtest gives random tests their cases: the same few in every run of go test,
// and new ones for as long as `make fuzz` asks.
//
// Each case has a seed of its own, so that one case can be repeated alone: if it fails, the
// log has the command. Two variables of the environment choose the cases:
//
//   - GROUPKIT_SEED runs the one case with this seed.
//   - GROUPKIT_FUZZTIME, a duration, runs new cases for this long in each test, and not fewer
//     than go test runs. With GROUPKIT_SEED the cases begin at that seed.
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
	seedVariable = "GROUPKIT_SEED"
	timeVariable = "GROUPKIT_FUZZTIME"
)

// choice is which cases run.
type choice struct {
	first uint64        // the seed of the first case; each further one has the next number
	least int           // run at least so many cases
	long  time.Duration // and go on for so long
	alone bool          // a single case is repeated
}

func choose(n int) (choice, error) {
	c := choice{first: 1, least: n}
	seed, seeded := os.LookupEnv(seedVariable)
	if seeded {
		var err error
		if c.first, err = strconv.ParseUint(seed, 10, 64); err != nil {
			return c, fmt.Errorf("%s is %q; give a whole number from 0 on", seedVariable, seed)
		}
	}
	long, timed := os.LookupEnv(timeVariable)
	if timed {
		var err error
		if c.long, err = time.ParseDuration(long); err != nil || c.long <= 0 {
			return c, fmt.Errorf("%s is %q; give a duration, such as 30s", timeVariable, long)
		}
	}
	switch {
	case timed && !seeded:
		c.first = rand.Uint64N(1e12)
	case seeded && !timed:
		c.least, c.alone = 1, true
	}
	return c, nil
}

// Cases returns a source of random numbers for each case of t: n cases, unless the
// environment says otherwise. The first case that fails ends t. If cases run for a time, t
// runs in parallel with other tests, so range over Cases once in a test.
func Cases(t *testing.T, n int) iter.Seq[*rand.Rand] {
	t.Helper()
	c, err := choose(n)
	if err != nil {
		t.Fatal(err)
	}
	caller, _, _, _ := runtime.Caller(1)
	if c.long > 0 {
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
		for began := time.Now(); ran < c.least || time.Since(began) < c.long; ran++ {
			seed, passed = c.first+uint64(ran), false
			more := yield(rand.New(rand.NewPCG(seed, 0)))
			if t.Failed() {
				t.FailNow()
			}
			if passed = true; !more {
				break
			}
		}
		if passed = true; c.long > 0 {
			fmt.Fprintf(t.Output(), "%s: %d cases from seed %d on\n", t.Name(), ran, c.first)
		}
	}
}

// Showed fails t if its cases showed something fewer than least times, so that a test cannot
// pass because its random cases have become too simple. A single case that is repeated need
// not show anything.
func Showed(t *testing.T, what string, times, least int) {
	t.Helper()
	if c, err := choose(1); err != nil || !c.alone && times < least {
		t.Errorf("the cases showed %s %d times; change how they are made, so that it is %d times or more", what, times, least)
	}
}

// Shared returns a source of random numbers for several goroutines, seeded by a case's own.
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

// tags returns the option with the build tags of this test, if it has any.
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

// pattern returns what -run needs to select just the test of this name.
func pattern(name string) string {
	parts := strings.Split(name, "/")
	for i, part := range parts {
		parts[i] = "^" + regexp.QuoteMeta(part) + "$"
	}
	return strings.Join(parts, "/")
}
