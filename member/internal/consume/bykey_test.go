package consume

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// In any completion order, records of one key are sequential, the position is the oldest unhandled record,
// and no record starts more than MaxAhead past it.
func TestRandomRecordsByKey(t *testing.T) {
	for r := range randomtest.Cases(t, 300) {
		handleByKey(t, r)
	}
}

func handleByKey(t *testing.T, random *rand.Rand) {
	ahead, keys, end := 1+random.IntN(20), 1+random.IntN(8), int64(1+random.IntN(200))
	p := newQueue(1 << 40)
	p.keys = newKeyScheduler(p.partition, &Options{MaxAhead: ahead})
	var records []*kgo.Record
	handled := make([]bool, end)
	var busy []*executor
	oldest := func() (at int64) {
		for at < end && handled[at] {
			at++
		}
		return at
	}
	for added := int64(0); oldest() < end; {
		switch random.IntN(5) {
		case 0: // a poll
			polled := kgo.FetchPartition{}
			for range min(1+random.Int64N(10), end-added) {
				r := &kgo.Record{Offset: added}
				if key := random.IntN(keys + 1); key > 0 {
					r.Key = []byte{byte(key)}
				}
				records, polled.Records = append(records, r), append(polled.Records, r)
				added++
			}
			p.push(polled)
		case 1, 2: // an executor takes a record
			ex := p.keys.take(nil)
			if ex == nil {
				continue
			}
			busy = append(busy, ex)
			if e, _ := ex.checkStall(time.Now(), time.Hour, time.Time{}); e.Kind != "" {
				t.Fatalf("got %v for a record that was just taken, want no stall", e.Err)
			}
			r := ex.waitingLocked()[0]
			if at := oldest(); r.Offset >= at+int64(ahead) {
				t.Fatalf("got offset %d while %d is unhandled, want fewer than %d ahead", r.Offset, at, ahead)
			}
			for _, before := range records[:r.Offset] {
				if r.Key != nil && string(before.Key) == string(r.Key) && !handled[before.Offset] {
					t.Fatalf("got offset %d, want it to wait for %d, which has the same key", r.Offset, before.Offset)
				}
			}
		default: // a call ends
			if len(busy) == 0 {
				continue
			}
			i := random.IntN(len(busy))
			ex := busy[i]
			busy = append(busy[:i], busy[i+1:]...)
			if random.IntN(4) > 0 {
				handled[ex.waitingLocked()[0].Offset] = true
				ex.chain.Handle(ex.number + 1)
			}
			ex.unclaim()
			p.keys.markIdle(ex)
		}
		if position := p.Offsets().Position; oldest() > 0 && position.Offset != oldest() {
			t.Fatalf("got position %d, want %d", position.Offset, oldest())
		}
	}
	if ex := p.keys.take(nil); ex != nil || p.bytes() != 0 || !p.ledger.IsEmpty() {
		t.Errorf("got executor %v, %d bytes and %d records after the last record, want none", ex, p.bytes(), p.ledger.Numbers().Len())
	}
}
