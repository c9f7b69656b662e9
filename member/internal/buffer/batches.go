package buffer

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A volume is the size of some records, in a response and after decoding.
type volume struct{ sent, memory int64 }

// volumeOf takes the number of headers per record, which kgo does not report.
func volumeOf(batch kgo.FetchBatchMetrics, headers int) volume {
	const batchHeader = 61
	overhead := recordBytes - wireOverhead + headers*headerBytes
	return volume{
		sent:   int64(batch.CompressedBytes + batchHeader),
		memory: int64(batch.UncompressedBytes + batch.NumRecords*overhead),
	}
}

func (v *volume) add(other volume) {
	v.sent += other.sent
	v.memory += other.memory
}

// expansion returns the memory per byte sent, at least 1.
func (v volume) expansion() float64 { return max(float64(v.memory)/float64(max(v.sent, 1)), 1) }

// batchStats describes the batches of recent polls, for the partition limit. The Sizer's lock guards it.
type batchStats struct {
	sample    volume      // since expansion was set
	expansion float64     // 0 until enough records have arrived
	largest   peak[int64] // batch, as sent
}

// update is called after a poll, with the size of its largest batch.
func (s *batchStats) update(largest int64) {
	if s.sample.sent >= minPartitionFetchBytes {
		s.expansion = s.sample.expansion()
		s.sample = volume{}
	}
	s.largest.note(time.Now(), largest, batchMemory)
}

func (s *batchStats) isKnown() bool { return s.expansion > 0 }

// size returns the bytes that a limit needs for one batch.
func (s *batchStats) size() int64 { return s.largest.get() + batchHeaderBytes }

// limitFor returns the partition limit that brings about that much memory. It is a number of whole batches, because
// a broker sends the start of the batch that exceeds the limit, and again with the next fetch.
func (s *batchStats) limitFor(memory int64) int64 {
	limit := int64(float64(max(memory, minPartitionFetchBytes)) / s.expansion)
	limit = clamp(minPartitionFetchBytes, limit, 2*limit) // a cut-off batch would waste much of a small one
	return max(limit/s.size(), 1) * s.size()
}
