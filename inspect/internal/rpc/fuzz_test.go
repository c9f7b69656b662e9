package rpc

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/internal/testutil/fuzztest"
)

// commitBatch returns a batch of three commits from offset 7, without its checksum.
func commitBatch(f *testing.F, codec kgo.CompressionCodec) []byte {
	batch := kmsg.RecordBatch{FirstOffset: 7, Magic: 2, LastOffsetDelta: 2, NumRecords: 3, ProducerID: -1}
	for i := range batch.NumRecords {
		key, value := kmsg.OffsetCommitKey{Version: 1, Group: "g", Topic: "t", Partition: i}, kmsg.OffsetCommitValue{Version: 3, Offset: 100}
		record := kmsg.Record{OffsetDelta: i, Key: key.AppendTo(nil), Value: value.AppendTo(nil), Headers: []kmsg.Header{{Key: "h"}}}
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		batch.Records = record.AppendTo(batch.Records)
	}
	compressor, err := kgo.DefaultCompressor(codec)
	if err != nil {
		f.Fatal(err)
	}
	if compressor != nil {
		records, kind := compressor.Compress(new(bytes.Buffer), batch.Records)
		batch.Records, batch.Attributes = records, int16(kind)
	}
	batch.Length = int32(len(batch.AppendTo(nil)) - 12)
	return batch.AppendTo(nil)
}

// withChecksum returns a copy of batch with a valid checksum, so that its records are decoded.
func withChecksum(batch []byte) []byte {
	const magic, checksum, checked = 16, 17, 21
	batch = bytes.Clone(batch)
	if len(batch) > checked && batch[magic] == 2 {
		binary.BigEndian.PutUint32(batch[checksum:], crc32.Checksum(batch[checked:], crc32.MakeTable(crc32.Castagnoli)))
	}
	return batch
}

// LogReader relies on these rules to make progress and to keep its budget.
func FuzzRecordsOf(f *testing.F) {
	const maxInflated = 64 << 10
	inflater, err := newInflater(maxInflated)
	if err != nil {
		f.Fatal(err)
	}
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		batch := commitBatch(f, codec)
		if records, next, err := RecordsOf(withChecksum(batch), 0, 8, inflater); len(records) != 2 || next != 10 || err != nil {
			f.Fatalf("got %d records up to %d, %v from the seed %x, want 2 up to 10", len(records), next, err, batch)
		}
		f.Add(batch, uint32(8))
	}
	f.Fuzz(func(t *testing.T, raw []byte, from uint32) {
		at := int64(from)
		for batch := range offsetslog.Batches(raw) {
			var records []*kgo.Record
			var next int64
			fuzztest.Bounded(t, len(batch)+maxInflated, func() { records, next, err = RecordsOf(withChecksum(batch), 0, at, inflater) })
			if err != nil {
				return
			}
			if announced := int(offsetslog.RecordsIn(batch)); announced > 0 && len(records) > announced {
				t.Fatalf("got %d records, want at most the %d in the header", len(records), announced)
			}
			for _, r := range records {
				if r.Offset < at {
					t.Fatalf("got offset %d, want at least %d", r.Offset, at)
				}
				at = r.Offset + 1
			}
			if next < at {
				t.Fatalf("got the next offset %d, want at least %d", next, at)
			}
			at = next
		}
	})
}
