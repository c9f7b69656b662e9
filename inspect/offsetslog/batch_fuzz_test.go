package offsetslog

import (
	"bytes"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The batches are the input up to an incomplete batch, and their bounds and record counts are those that kmsg reads.
func FuzzBatches(f *testing.F) {
	batch := kmsg.RecordBatch{FirstOffset: 7, Magic: 2, NumRecords: 3, Records: []byte("records")}
	batch.Length = int32(len(batch.AppendTo(nil)) - batchHead)
	two := batch.AppendTo(batch.AppendTo(nil))
	f.Add(two)
	f.Add(two[:len(two)-1])
	f.Fuzz(func(t *testing.T, raw []byte) {
		rest := raw
		for _, batch := range slices.Collect(Batches(raw)) {
			if len(batch) == 0 || !bytes.HasPrefix(rest, batch) {
				t.Fatalf("got the batch %x, want the start of %x", batch, rest)
			}
			records := RecordsIn(batch)
			var twin kmsg.RecordBatch
			if err := twin.ReadFrom(rest); err == nil && twin.Magic == 2 && twin.Length >= batchRecords+4-batchHead {
				if size := int(twin.Length) + batchHead; len(batch) != size || records != twin.NumRecords {
					t.Fatalf("got %d records in %d bytes, want kmsg's %d in %d", records, len(batch), twin.NumRecords, size)
				}
			}
			rest = rest[len(batch):]
		}
		if new(kmsg.RecordBatch).ReadFrom(rest) == nil {
			t.Errorf("got no batch for the last %d bytes, which hold a complete one", len(rest))
		}
	})
}
