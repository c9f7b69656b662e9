package offsetslog

import (
	"encoding/binary"
	"iter"
)

// What the answer to a fetch holds, as it lies there (DefaultRecordBatch in
// Kafka): the first offset in 8 bytes, the length of all that follows in 4, and
// more, of which the magic number and the number of records are read here. Older
// formats begin alike.
const (
	batchHead    = 12
	batchMagic   = 16
	batchRecords = 57
)

// Batches splits fetched data into record batches, so that only one is decompressed at a time. An
// incomplete trailing batch is yielded last, and fails to decode as truncated.
func Batches(raw []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(raw) > 0 {
			end := len(raw)
			if len(raw) > batchHead {
				length := int64(int32(binary.BigEndian.Uint32(raw[8:]))) + batchHead
				if length > batchHead && length < int64(len(raw)) {
					end = int(length)
				}
			}
			if !yield(raw[:end]) {
				return
			}
			raw = raw[end:]
		}
	}
}

// RecordsIn returns the record count in a batch's header, or 0 for an older message format or a
// truncated header.
func RecordsIn(batch []byte) int32 {
	if len(batch) < batchRecords+4 || batch[batchMagic] < 2 {
		return 0
	}
	return int32(binary.BigEndian.Uint32(batch[batchRecords:]))
}
