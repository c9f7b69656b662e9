// Package growthtest checks that work grows linearly with input size, not quadratically. It counts
// operations instead of measuring time, so results do not depend on machine load.
package growthtest

import (
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// maxGrowth is the allowed growth in work for ten times the size, with slack for sorting.
	maxGrowth = 12
	// maxInUseGrowth is the same for retained memory. It is higher because a response may be in
	// flight in one run. minInUse is the noise floor, in bytes.
	maxInUseGrowth, minInUse = 25, 1 << 20
)

// Work holds the counters of one run. As a kgo hook, it also counts requests and bytes.
type Work struct {
	mu      sync.Mutex
	counts  map[string]float64
	prepare bool // baseline run: During skips its function
}

// Add adds n to the named counter.
func (w *Work) Add(what string, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[what] += float64(n)
}

const inUse = "bytes in use"

// During counts the memory that f allocates and retains. The counters are process-wide, so the
// calling test must not be parallel. Later code must not depend on f, which is skipped in the
// baseline run for statement counts.
func (w *Work) During(f func()) {
	if w.prepare {
		return
	}
	var before, after, left runtime.MemStats
	read := func(stats *runtime.MemStats) {
		runtime.GC()
		runtime.GC() // the second collection empties sync.Pools
		runtime.ReadMemStats(stats)
	}
	read(&before)
	f()
	runtime.ReadMemStats(&after)
	read(&left)
	w.Add("allocations", int(after.Mallocs-before.Mallocs))
	w.Add("bytes allocated", int(after.TotalAlloc-before.TotalAlloc))
	w.Add(inUse, max(minInUse, int(left.HeapAlloc)-int(before.HeapAlloc)))
}

// OnBrokerWrite implements [kgo.HookBrokerWrite].
func (w *Work) OnBrokerWrite(_ kgo.BrokerMetadata, _ int16, bytes int, _, _ time.Duration, _ error) {
	w.Add("requests", 1)
	w.Add("bytes sent", bytes)
}

// OnBrokerRead implements [kgo.HookBrokerRead].
func (w *Work) OnBrokerRead(_ kgo.BrokerMetadata, _ int16, bytes int, _, _ time.Duration, _ error) {
	w.Add("bytes received", bytes)
}

// TenTimes calls run with size quick and with ten times that size, and fails if any counter grows
// superlinearly. With GROUPKIT_FULL=1 it starts from size full, and also counts executed statements
// to detect loops that do not allocate.
func TenTimes(t *testing.T, quick, full int, run func(t *testing.T, size int, work *Work)) {
	t.Helper()
	if text := os.Getenv(sizeVariable); text != "" { // child process of compareStatements
		size, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		run(t, size, &Work{counts: map[string]float64{}, prepare: os.Getenv(prepareVariable) != ""})
		return
	}
	size := quick
	if os.Getenv("GROUPKIT_FULL") != "" {
		size = full
	}
	few, many := Work{counts: map[string]float64{}}, Work{counts: map[string]float64{}}
	run(t, size, &few)
	run(t, 10*size, &many)
	if t.Failed() {
		return
	}
	var names []string
	for what := range many.counts {
		names = append(names, what)
	}
	slices.Sort(names)
	for _, what := range names {
		a, b := few.counts[what], many.counts[what]
		t.Logf("%s: %.0f for %d, %.0f for %d", what, a, size, b, 10*size)
		allowed := float64(maxGrowth)
		if what == inUse {
			allowed = maxInUseGrowth
		}
		if b > allowed*a {
			t.Errorf("%s: grew %.1f times for ten times the size, want at most %.0f", what, b/a, allowed)
		}
	}
	if os.Getenv("GROUPKIT_FULL") != "" {
		compareStatements(t, size)
	}
}
