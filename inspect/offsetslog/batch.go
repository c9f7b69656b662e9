package offsetslog

import (
	"encoding/binary"
	"iter"
)

// Byte offsets in a record batch (Kafka's DefaultRecordBatch). It starts with
// an 8-byte base offset and a 4-byte length. Older message formats have the
// same layout up to the magic byte.
const (
	batchHead    = 12
	batchMagic   = 16
	batchRecords = 57
)

// Batches splits the raw bytes of a fetch response into record batches, so that the caller can
// decompress them one at a time. It omits an incomplete last batch, with which a broker ends a full
// response. The next fetch returns that batch again.
//
// Low-level: most programs use [Read] or inspect.Inspector.OffsetsLog.
func Batches(raw []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(raw) > batchHead {
			size := batchHead + int64(int32(binary.BigEndian.Uint32(raw[8:])))
			if size > int64(len(raw)) {
				return
			}
			if size <= batchHead { // corrupt, which the decoder reports
				size = int64(len(raw))
			}
			if !yield(raw[:size]) {
				return
			}
			raw = raw[size:]
		}
	}
}

// RecordsIn returns the record count in a batch's header, or 0 for an older message format or a
// truncated header.
//
// Low-level: most programs use [Read] or inspect.Inspector.OffsetsLog.
func RecordsIn(batch []byte) int32 {
	if len(batch) < batchRecords+4 || batch[batchMagic] < 2 {
		return 0
	}
	return int32(binary.BigEndian.Uint32(batch[batchRecords:]))
}
