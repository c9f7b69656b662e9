package buffer

import (
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestFetchSizesFollowTheLoad(t *testing.T) {
	const KiB, MiB = 1 << 10, 1 << 20
	initial, grown := fetchSizes{8 * MiB, MiB}, fetchSizes{8 * MiB, 128 * KiB}
	for name, c := range map[string]struct {
		load    Load
		userSet bool
		want    fetchSizes
	}{
		"live traffic":                {load: Load{read: KiB, decoded: 2 * KiB}, want: grown},
		"a backlog that is handled":   {load: Load{read: 8 * MiB, decoded: 9 * MiB}, want: fetchSizes{32 * MiB, 128 * KiB}},
		"small records":               {load: Load{read: 8 * MiB, decoded: 32 * MiB}, want: fetchSizes{10 * MiB, 128 * KiB}},
		"compression":                 {load: Load{read: 8 * MiB, decoded: 80 * MiB}, want: grown},
		"a slow link":                 {load: Load{read: 8 * MiB, decoded: 9 * MiB, slow: true}, want: grown},
		"handlers fall behind":        {load: Load{read: 8 * MiB, decoded: 10 * MiB, queued: 40 * MiB}, want: fetchSizes{8 * MiB, 64 * KiB}},
		"a batch has to fit":          {load: Load{read: 8 * MiB, decoded: 9 * MiB, queued: 70 * MiB, largestBatch: 100 * KiB}, want: fetchSizes{8 * MiB, 100*KiB + batchHeaderBytes}},
		"a batch is far too large":    {load: Load{read: 500 * KiB, queued: 70 * MiB, largestBatch: 500 * KiB}, want: fetchSizes{8 * MiB, 64 * KiB}},
		"one partition has a backlog": {load: Load{read: 64 * KiB, queued: 40 * MiB}, want: fetchSizes{8 * MiB, 128 * KiB}},
		"the user's total":            {load: Load{read: 8 * MiB, decoded: 9 * MiB}, userSet: true, want: initial},
		"the user's partition size":   {load: Load{queued: 40 * MiB}, userSet: true, want: initial},
	} {
		s := Sizer{initial: initial, current: fetchSizes{8 * MiB, 64 * KiB}, wasLarge: true, setsTotal: !c.userSet, setsPartition: !c.userSet}
		c.load.buffer, c.load.share = 64*MiB, 128*KiB
		if got := s.next(c.load); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestAFetchThatTimesOutResetsTheSizes(t *testing.T) {
	var got fetchSizes
	s := Sizer{buffer: New(64), initial: fetchSizes{8, 1}, current: fetchSizes{32, 1}, update: func(total, partition int32) { got = fetchSizes{total, partition} }}
	s.ObserveResponse(20, 10*time.Second, os.ErrDeadlineExceeded)
	if got != s.initial {
		t.Errorf("got the sizes %+v, want %+v", got, s.initial)
	}
}

// A response may hold only small batches, because the limit cut off the large ones after them.
func TestThePartitionLimitFitsRecentBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const share, large = 128 << 10, 100 << 10
		var s Sizer
		for i, step := range []struct {
			after       time.Duration
			batch, want int64
		}{{0, large, large}, {time.Second, 200, large}, {time.Second, 10 * share, large}, {batchMemory, 200, 200}} {
			time.Sleep(step.after)
			if got := s.fitBatches(Load{share: share, largestBatch: step.batch}) - batchHeaderBytes; got != step.want {
				t.Errorf("response %d: the limit fits %d bytes, want %d", i, got, step.want)
			}
		}
	})
}

func TestFetchSessionsAreRenewedOnceForABacklogInManyPartitions(t *testing.T) {
	const MiB = 1 << 20
	for name, c := range map[string]struct {
		load Load
		want int
	}{
		"many partitions":  {Load{share: MiB / 8, read: 8 * MiB, queued: 20 * MiB}, 1},
		"handlers keep up": {Load{share: MiB / 8, read: 8 * MiB}, 0},
		"few are behind":   {Load{share: MiB / 8, read: 3 * MiB, queued: 20 * MiB}, 0},
		"large shares":     {Load{share: 5 * MiB, read: 8 * MiB, queued: 20 * MiB}, 0},
	} {
		initial := fetchSizes{8 * MiB, MiB}
		s := Sizer{buffer: New(64 * MiB), initial: initial, current: initial, applied: initial, setsTotal: true, setsPartition: true, update: func(_, _ int32) {}}
		c.load.buffer, c.load.decoded = 64*MiB, c.load.read
		got := 0
		for range 10 {
			if s.Resize(c.load) {
				got++
			}
		}
		if got != c.want {
			t.Errorf("%s: got %d renewals, want %d", name, got, c.want)
		}
	}
}
