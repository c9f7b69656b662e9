// Package growthtest checks that ten times the size takes ten times the work, and not a hundred
// times. It counts work and never measures time, so that a busy machine changes nothing.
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
	// most is how many times as much work ten times the size may take. Sorting takes a little more
	// than ten.
	most = 12
	// mostInUse is the same for memory that stays in use. An answer may be on its way in one of the
	// runs, and leastInUse is what comes and goes whatever the size.
	mostInUse, leastInUse = 25, 1 << 20
)

// Work is what one run took. It counts the requests of clients that have it as a hook.
type Work struct {
	mu      sync.Mutex
	counts  map[string]float64
	prepare bool // During does nothing
}

// Add adds to what is compared.
func (w *Work) Add(what string, n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.counts[what] += float64(n)
}

const inUse = "bytes in use"

// During counts what is allocated while f runs, and what of it stays in use. No other test may run
// meanwhile, so tests that call it are not parallel. Nothing after it may rely on f: it is left out
// once, to find out which statements run without it.
func (w *Work) During(f func()) {
	if w.prepare {
		return
	}
	var before, after, left runtime.MemStats
	read := func(stats *runtime.MemStats) {
		runtime.GC()
		runtime.GC() // what pools had
		runtime.ReadMemStats(stats)
	}
	read(&before)
	f()
	runtime.ReadMemStats(&after)
	read(&left)
	w.Add("allocations", int(after.Mallocs-before.Mallocs))
	w.Add("bytes allocated", int(after.TotalAlloc-before.TotalAlloc))
	w.Add(inUse, max(leastInUse, int(left.HeapAlloc)-int(before.HeapAlloc)))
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

// TenTimes calls run with a size and with ten times that, and fails if some count grows more than
// that. With GROUPKIT_FULL=1 it begins with the size full instead of quick. It then also counts how
// often each statement runs, which shows loops that allocate nothing.
func TenTimes(t *testing.T, quick, full int, run func(t *testing.T, size int, work *Work)) {
	t.Helper()
	if text := os.Getenv(sizeVariable); text != "" { // this process counts statements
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
		allowed := float64(most)
		if what == inUse {
			allowed = mostInUse
		}
		if b > allowed*a {
			t.Errorf("%s: %.1f times as many for ten times the size, want at most %.0f", what, b/a, allowed)
		}
	}
	if os.Getenv("GROUPKIT_FULL") != "" {
		compareStatements(t, size)
	}
}
