package buffer

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// batchStats converts bytes of memory to bytes in a fetch. The Sizer's lock guards all but observe.
type batchStats struct {
	sent, memory atomic.Int64 // since expansion was set

	expansion float64 // memory per byte sent; 0 until enough records have arrived
	largest   int64   // recent batch, as sent
	largestAt time.Time
}

func (s *batchStats) observe(batch kgo.FetchBatchMetrics) {
	s.sent.Add(int64(batch.CompressedBytes + batchHeaderBytes))
	s.memory.Add(int64(batch.UncompressedBytes + batch.NumRecords*(recordBytes-wireOverhead)))
}

// update is called after a poll, with the size of its largest batch.
func (s *batchStats) update(largest int64) {
	if s.sent.Load() >= minPartitionFetchBytes {
		s.expansion = max(float64(s.memory.Swap(0))/float64(s.sent.Swap(0)), 1)
	}
	now := time.Now()
	if largest >= s.largest || now.Sub(s.largestAt) > batchMemory {
		s.largest, s.largestAt = largest, now
	}
}

func (s *batchStats) isKnown() bool { return s.expansion > 0 }

// limitFor returns the partition limit that brings about that much memory. It is a number of whole batches, because
// a broker sends the start of the batch that exceeds the limit, and again with the next fetch.
func (s *batchStats) limitFor(memory int64) int64 {
	limit := max(int64(float64(memory)/s.expansion), minPartitionFetchBytes)
	batch := s.largest + batchHeaderBytes
	return max(limit/batch, 1) * batch
}
