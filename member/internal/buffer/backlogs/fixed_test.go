package backlogs

import (
	"testing"
	"time"
)

func compressedBacklog(s style, perBuffer time.Duration) workload {
	return workload{
		brokers: 3, roundTrip: 2 * time.Millisecond, bufferBytes: 8 * MiB, buffers: 10, arrival: atStart, busy: 6, quiet: true,
		recordBytes: 16 * KiB, batchBytes: 16 * KiB, ratio: 8, style: s, maxBatch: 10, perBuffer: perBuffer, spread: 1,
	}
}

func TestBacklogIsFetchedOnceAtTheHandlersSpeed(t *testing.T) {
	fast := compressedBacklog(each, 200*time.Millisecond) // a pause would leave it idle
	fast.brokers = 1
	for _, w := range []workload{
		compressedBacklog(each, 3*time.Second),
		fast,
		compressedBacklog(sink, 3*time.Second),
		compressedBacklog(maxBatch, 3*time.Second),
	} {
		w.buffers = 20 // the first fetches are large, and waste about three
		got := drain(t, w)
		limit := time.Duration(w.buffers)*w.perBuffer*11/10 + time.Second // for the rewind after the first fetches
		if got.Fetched > 1.3 || got.Drain > limit {
			t.Errorf("%v: got %+v, want at most 1.3 times the bytes and %v", w, got, limit)
		}
	}
}

func TestBacklogOfAFastHandlerGetsLargeFetches(t *testing.T) {
	w := compressedBacklog(each, 0)
	if got := drain(t, w); got.Fetches > 8*w.brokers {
		t.Errorf("got %d fetches, want at most 8 for each of %d brokers", got.Fetches, w.brokers)
	}
}

// A fetch would serve only one partition whose batch exceeds a small first limit.
func TestBacklogInManyPartitionsStartsAtOnce(t *testing.T) {
	w := compressedBacklog(each, 0)
	w.busy = 30
	w.buffers = 2
	w.batchBytes = 512 * KiB
	if got := drain(t, w); got.Fetches > w.busy/2 {
		t.Errorf("got %d fetches for %d partitions, want at most half as many", got.Fetches, w.busy)
	}
}

func TestBacklogOfABatchHandlerComesInWholeFetches(t *testing.T) {
	w := compressedBacklog(batch, time.Second)
	if got, want := drain(t, w).LargestCall, 7*MiB/w.recordBytes; got < want {
		t.Errorf("got calls of up to %d records, want at least %d", got, want)
	}
}
