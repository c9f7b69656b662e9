package simulate

import (
	"fmt"
	"hash"
	"hash/fnv"
	"io"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/virtualtime"
)

// A Setup is the initial state of a scenario. The zero value is one broker and the topic "t" with 4 partitions.
type Setup struct {
	Brokers int               // broker 0 is the initial coordinator
	Topics  map[string]int32  // partition counts
	Config  map[string]string // broker config, such as group.max.size
	Seed    uint64

	// Last is the number of log lines that a failure prints. If it is 0, every line is logged immediately.
	Last int
}

// coordinators is the process that TestMain starts.
var coordinators *jvm

// simulate runs a scenario in virtual time, on a cluster with Kafka's coordinators. It fails if two members lead a
// group, or handle a partition, at the same time.
func simulate(t *testing.T, setup Setup, scenario func(t *T, c *Cluster)) {
	t.Helper()
	setup.Brokers = max(setup.Brokers, 1)
	if setup.Topics == nil {
		setup.Topics = map[string]int32{"t": 4}
	}
	runtime.GC() // seeded runs disable the collector, which would change the scheduling
	from := realTime()
	cryptotest.SetGlobalRandom(t, setup.Seed) // for topic IDs and KIP-848 member IDs
	virtualtime.Test(t, func(real *testing.T) {
		seedRuntime(setup.Seed)
		t := &T{T: real, all: fnv.New64a(), began: time.Now(), last: setup.Last}
		c := newCluster(t, coordinators, setup)
		real.Cleanup(func() {
			virtual, took := time.Since(t.began), realTime()-from
			t.Logf("simulated %s in %s, %.0f times faster", virtual.Round(time.Second), took.Round(time.Millisecond), virtual.Seconds()/took.Seconds())
		})
		real.Cleanup(c.close)
		real.Cleanup(c.heal)
		scenario(t, c)
	})
}

// A T is the testing.T of a scenario. It prefixes log lines with the virtual time.
type T struct {
	*testing.T
	began time.Time
	last  int

	mu     sync.Mutex
	failed bool
	lines  []string
	all    hash.Hash // of all lines
}

// Logf logs a line with the virtual time.
func (t *T) Logf(format string, args ...any) {
	line := fmt.Sprintf("%10s  %s\n", time.Since(t.began).Round(time.Millisecond), fmt.Sprintf(format, args...))
	if t.last == 0 {
		io.WriteString(t.Output(), line)
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	io.WriteString(t.all, line)
	if len(t.lines) == 2*t.last {
		t.lines = append(t.lines[:0], t.lines[t.last:]...)
	}
	t.lines = append(t.lines, line)
}

// Errorf fails the scenario, and logs the failure with the virtual time.
func (t *T) Errorf(format string, args ...any) {
	t.mu.Lock()
	before := t.failed
	t.failed = true
	if !before {
		io.WriteString(t.Output(), strings.Join(t.lines[max(0, len(t.lines)-t.last):], ""))
	}
	t.mu.Unlock()
	t.Fail()
	if t.last == 0 || !before {
		fmt.Fprintf(t.Output(), "%10s  WRONG: %s\n", time.Since(t.began).Round(time.Millisecond), fmt.Sprintf(format, args...))
	}
}

// Error is Errorf with the operands of Println.
func (t *T) Error(args ...any) {
	line := fmt.Sprintln(args...)
	t.Errorf("%s", line[:len(line)-1])
}
