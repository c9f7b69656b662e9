package aged

import (
	"context"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// TestCostOfFindingALeader logs the figures of docs/reference/benchmarks.md.
func TestCostOfFindingALeader(t *testing.T) {
	cluster.Full(t)
	nodes := 1
	if harness.Benchmarking() {
		nodes = 3
	}
	a := newAged(t, nodes)
	a.age(t, func() {})
	a.join(t, a.addGroup("recent", floodedLog))
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	in := inspect.New(harness.NewClient(t, a.cluster))
	find := func(g *groupTruth) time.Duration {
		began := time.Now()
		answer, err := in.Groups(ctx, g.name)
		if err != nil || answer.Data[0].Leader == nil || *answer.Data[0].Leader != g.leader {
			t.Fatalf("got %+v and %v, want the leader %s", answer, err, g.leader)
		}
		return time.Since(began)
	}
	for _, role := range []string{"recent", "ancient", "calm"} {
		peak := peakHeap()
		find(a.groups[role]) // also opens the connections
		heap := peak()
		var took []time.Duration
		for range 9 {
			took = append(took, find(a.groups[role]))
		}
		slices.Sort(took)
		median := took[len(took)/2]
		t.Logf("the %s group: %v (%v to %v), with %d MiB of extra heap", role, median, took[0], took[len(took)-1], heap>>20)
		if heap > 64<<20 {
			t.Errorf("the %s group took %d MiB of heap, want at most 64", role, heap>>20)
		}
		if harness.Benchmarking() && role == "recent" && median > 300*time.Millisecond {
			t.Errorf("got a median of %v, want at most 300ms", median)
		}
	}
}

// peakHeap samples the heap until the returned function is called, which returns the peak growth.
func peakHeap() func() uint64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	before, highest := stats.HeapAlloc, stats.HeapAlloc
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
			runtime.ReadMemStats(&stats)
			highest = max(highest, stats.HeapAlloc)
		}
	}()
	return func() uint64 {
		close(stop)
		<-stopped
		return highest - before
	}
}
