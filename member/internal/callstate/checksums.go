package callstate

import (
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kgo"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksums show whether user code has overwritten the bytes that it shares with the member. Copies would double the
// memory of a call. There is one for each record, or 0 if it has not been taken.
type Checksums []uint32

// Append adds the checksums of records as they are now.
func (sums Checksums) Append(records []*kgo.Record) Checksums {
	for _, r := range records {
		sums = append(sums, checksumOf(r))
	}
	return sums
}

// Verify takes the missing checksums of records, and returns an error if another has changed.
func (sums Checksums) Verify(records []*kgo.Record) error {
	for i, r := range records {
		sum := checksumOf(r)
		if sums[i] == 0 {
			sums[i] = sum
		} else if sums[i] != sum {
			return fmt.Errorf("the record at offset %d of %s[%d] is needed again, but its bytes were overwritten: "+
				"clone a key, value or header value before you decode or change it in place", r.Offset, r.Topic, r.Partition)
		}
	}
	return nil
}

// checksumOf never returns 0.
func checksumOf(r *kgo.Record) uint32 {
	sum := crc32.Update(0, castagnoli, r.Value)
	if len(r.Key) > 0 {
		sum = crc32.Update(sum, castagnoli, r.Key)
	}
	for _, h := range r.Headers {
		sum = crc32.Update(sum, castagnoli, h.Value)
	}
	return max(sum, 1)
}
