package backlogs

import (
	"testing"
	"time"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
	"github.com/groupkit/groupkit/internal/testutil/slowtest"
)

// besideABacklog returns a default member with a compressed backlog in many partitions, and a live topic.
func besideABacklog(l liveTopic) workload {
	w := compressedBacklog(each, 3*time.Second)
	w.bufferBytes = 64 * MiB
	w.buffers = 7
	w.busy = 240
	w.ratio = 13
	w.batchBytes = 128 * KiB
	w.liveTopics = []liveTopic{l}
	return w
}

func wantToKeepUp(t *testing.T, w workload) {
	t.Helper()
	if got := drain(t, w); got.LiveLag > time.Second || got.Buffered > 2 {
		t.Errorf("%v: got %+v, want a live lag of at most 1 s, and at most 2 buffers", w, got)
	}
}

func TestLiveTopicKeepsUpWithSmallResponses(t *testing.T) {
	slowtest.SkipIfShort(t)
	wantToKeepUp(t, besideABacklog(liveTopic{partitions: 6, leaders: 3, ratio: 1, batchBytes: 64 * KiB, rate: 5 * MB}))
}

func TestLiveTopicKeepsUpWithBatchesAboveItsShare(t *testing.T) {
	slowtest.SkipIfShort(t)
	wantToKeepUp(t, besideABacklog(liveTopic{partitions: 1, leaders: 1, ratio: 10, batchBytes: 512 * KiB, rate: 5 * MB, headroom: 5}))
}

func TestLiveTopicKeepsUpOnOneBrokerOfTwelve(t *testing.T) {
	slowtest.SkipIfShort(t)
	w := besideABacklog(liveTopic{partitions: 4, leaders: 1, ratio: 1, batchBytes: 64 * KiB, rate: 25 * MB, headroom: 2})
	w.brokers = 12
	w.roundTrip = 70 * time.Millisecond
	w.arrival = live
	w.buffers = 1
	w.busy = 12
	w.ratio = 1
	wantToKeepUp(t, w)
}

// Fetches that had grown with the empty buffer would bring five buffers of the burst.
func TestLiveTopicLeavesFetchesSmallBeforeACompressedBurst(t *testing.T) {
	w := besideABacklog(liveTopic{partitions: 48, leaders: 1, ratio: 1, batchBytes: 256 * KiB, rate: 10 * MB})
	w.brokers = 12
	w.arrival = inBurst
	w.busy = 24
	wantToKeepUp(t, w)
}

// Each response serves many partitions, whereas kgo moves its order by one.
func TestPartitionsTakeTurnsWithoutAFetchSession(t *testing.T) {
	w := compressedBacklog(each, 0)
	w.brokers = 1
	w.busy = 100
	w.buffers = 40
	w.quota = MB
	w.limits.partitionBytes = 16 * KiB
	withSession := drain(t, w)
	w.sessionless = 1
	if got := drain(t, w); got.LongestGap > withSession.LongestGap*3/2 || got.Blocked > 0 {
		t.Errorf("got %+v, want no blocked partition, and a gap like the %v with a session", got, withSession.LongestGap)
	}
}

func TestMixesKeepToTheBoundsOfMemoryAndLag(t *testing.T) {
	for i := range randomtest.Size(2, 12) {
		w := drawWorkload(mixInterval * (i + 1))
		got := drain(t, w)
		checkMemory(t, w, got)
		if got.Blocked > 0 {
			t.Errorf("%v: got %d blocked partitions, want none", w, got.Blocked)
		}
		hasFastLink := w.roundTrip <= 2*time.Millisecond && w.quota == 0
		if hasFastLink && got.LiveLag > toleratedLag {
			t.Errorf("%v: got a live lag of %v, want at most %v", w, got.LiveLag, toleratedLag)
		}
	}
}
