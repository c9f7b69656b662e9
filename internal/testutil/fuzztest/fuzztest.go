// Package fuzztest holds the checks that fuzz targets share.
package fuzztest

import (
	"flag"
	"runtime/metrics"
	"testing"
	"time"
)

const (
	// fixedBytes allows for buffers, and for small allocations that the runtime counts late.
	fixedBytes = 8 << 20
	// bytesPerByte allows for a growing slice of large structs that are encoded in a few bytes each.
	bytesPerByte = 1000
	// longest is below the fuzzing engine's own limit of 10 s, which a run of 10 s ends before reaching.
	longest = 4 * time.Second
)

// Bounded calls parse, and fails t if it allocates out of proportion to the size of its input in
// bytes. It counts the whole process, so t must not be parallel.
//
// While fuzzing, it also fails an input that hangs. Seeds in ordinary test runs have no time limit.
func Bounded(t *testing.T, size int, parse func()) {
	t.Helper()
	if worker := flag.Lookup("test.fuzzworker"); worker != nil && worker.Value.String() == "true" {
		// The engine saves the input of a worker that dies.
		defer time.AfterFunc(longest, func() { panic("the input took more than " + longest.String()) }).Stop()
	}
	before := allocated()
	parse()
	if got, most := allocated()-before, fixedBytes+bytesPerByte*uint64(size); got > most {
		t.Fatalf("%d bytes of input allocated %d bytes, want at most %d", size, got, most)
	}
}

func allocated() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
