// Package fuzztest holds the checks that fuzz targets share.
//
// It has no check of time, because the fuzzing engine itself fails an input that takes 10 seconds.
package fuzztest

import (
	"runtime/metrics"
	"testing"
)

const (
	// fixedBytes allows for buffers, and for small allocations that the runtime counts late.
	fixedBytes = 8 << 20
	// bytesPerByte allows for a growing slice of large structs that are encoded in a few bytes each.
	bytesPerByte = 1000
)

// Bounded calls parse, and fails t if it allocates out of proportion to the size of its input in
// bytes. It counts the whole process, so t must not be parallel.
func Bounded(t *testing.T, size int, parse func()) {
	t.Helper()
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
