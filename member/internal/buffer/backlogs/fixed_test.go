package backlogs

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

func compressedBacklog(s style, perBuffer time.Duration) workload {
	return workload{
		brokers: 3, roundTrip: 2 * time.Millisecond, bufferBytes: 8 * MiB, buffers: 10, arrival: atStart, change: steady, busy: 6, quiet: true,
		recordBytes: 16 * KiB, batchBytes: 16 * KiB, ratio: 8, style: s, maxBatch: 10, perBuffer: perBuffer, spread: 1, leaderEpoch: currentEpoch,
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
		w.buffers = 20
		got := drain(t, w)
		limit := time.Duration(w.buffers)*w.perBuffer*11/10 + time.Second // for a fetch that the broker holds
		if got.Fetched > 1.3 || got.Drain > limit {
			t.Errorf("%v: got %+v, want at most 1.3 times the bytes and %v", w, got, limit)
		}
	}
}

// fetchesOfFastHandlers returns the fetches for a backlog, if those of all brokers together bring 5/8 of a buffer.
func fetchesOfFastHandlers(w workload) int {
	const growing = 4 // from a 128th of the buffer, fourfold each
	const last = 2    // a partial one, and one that the broker holds
	return w.brokers * (growing + w.buffers*8/5 + last)
}

func TestBacklogOfAFastHandlerGetsLargeFetches(t *testing.T) {
	w := compressedBacklog(each, 0)
	if got, want := drain(t, w).Fetches, fetchesOfFastHandlers(w); got > want {
		t.Errorf("got %d fetches, want at most %d", got, want)
	}
}

// A fetch would serve only one partition whose batch exceeds a small first limit.
func TestBacklogInManyPartitionsStartsAtOnce(t *testing.T) {
	w := compressedBacklog(each, 0)
	w.busy = 240
	w.bufferBytes = 64 * MiB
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

func TestBacklogStaysWithinThreeBuffers(t *testing.T) {
	slowtest.SkipIfShort(t)
	for name, change := range map[string]func(*workload){
		"12 brokers":        func(w *workload) { w.brokers = 12 },
		"a burst":           func(w *workload) { w.arrival = inBurst },
		"assigned later":    func(w *workload) { w.arrival, w.brokers = assigned, 12 },
		"handlers hang":     func(w *workload) { w.change = hangs },
		"compression rises": func(w *workload) { w.change = compressionRises },
		"tiny records":      func(w *workload) { *w = w.withTinyRecords() },
		"a sink":            func(w *workload) { w.style = sink },
		"whole fetches":     func(w *workload) { w.style, w.bufferBytes = batch, 64*MiB },
	} {
		t.Run(name, func(t *testing.T) {
			w := compressedBacklog(each, time.Second)
			w.busy = 24
			w.ratio = 20
			change(&w)
			checkMemory(t, w, drain(t, w))
		})
	}
}

// Go's heap grows to twice its live size, so 256 MiB hold about one and a half default buffers. That needs a
// renewal of the fetch sessions, or the first partitions fill the buffer and the other handlers stay idle.
func TestBacklogOfADefaultMemberFitsASmallPod(t *testing.T) {
	slowtest.SkipIfShort(t)
	for _, epoch := range []int32{currentEpoch, currentEpoch - 1, noEpoch} {
		w := compressedBacklog(each, time.Second)
		w.bufferBytes = 64 * MiB
		w.buffers = 4
		w.busy = 240
		w.ratio = 15
		w.leaderEpoch = epoch
		const limit = 5 * time.Second
		if got := drain(t, w); got.Buffered > 1.5 || got.Drain > limit || got.QuietWait > time.Second/2 {
			t.Errorf("%v: got %+v, want at most 1.5 buffers, a drain of %v and a quiet wait of 0.5 s", w, got, limit)
		}
	}
}

// A renewal closes the fetch connections, which cannot be replaced at a connection limit or with outdated credentials.
func TestBacklogKeepsConnectionsThatCannotBeReplaced(t *testing.T) {
	w := compressedBacklog(each, 3*time.Second)
	w.arrival = inBurst
	w.bufferBytes = 64 * MiB
	w.buffers = 1
	w.busy = 60
	limit := w.perBuffer + time.Second
	for _, w.refusing = range []int{1, w.brokers} {
		if got := drain(t, w); got.FailedDials == 0 || got.Drain > limit {
			t.Errorf("%d brokers refuse: got %+v, want a failed dial and a drain of at most %v", w.refusing, got, limit)
		}
	}
}

// Each response has one batch, so a partition waits 20 s for its turn.
func TestBacklogOfOversizedBatchesBlocksOnlyAStuckPartition(t *testing.T) {
	slowtest.SkipIfShort(t)
	for want, stuck := range []bool{false, true} {
		w := compressedBacklog(each, 10*time.Second)
		w.brokers = 1
		w.roundTrip = 200 * time.Millisecond
		w.busy = 100
		w.bufferBytes = 4 * MiB
		w.buffers = 12
		w.batchBytes = 128 * KiB
		w.ratio = 1
		w.quiet = false
		w.hung, w.stuck = stuck, stuck
		if got := drain(t, w); got.Blocked != want {
			t.Errorf("stuck %t: got %+v, want %d blocked partitions", stuck, got, want)
		}
	}
}
