package member

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/testutil/randomtest"
)

// Whatever order records are handled in: one of a key waits for those before it, the position is the
// oldest that is not handled, and no more are begun from there on than MaxAhead allows.
func TestRandomRecordsByKey(t *testing.T) {
	for r := range randomtest.Cases(t, 300) {
		handleByKey(t, r)
	}
}

func handleByKey(t *testing.T, random *rand.Rand) {
	ahead, keys, end := 1+random.IntN(20), 1+random.IntN(8), int64(1+random.IntN(200))
	p := newPartition(topicPartition{"t", 0}, newBuffer(1<<40))
	p.keys = newWindow(ahead)
	var records []*kgo.Record
	handled := make([]bool, end)
	var busy []*lane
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
			p.add(polled, p.buffer.newResponse())
		case 1, 2: // a lane takes a record
			l := p.take(nil)
			if l == nil {
				continue
			}
			busy = append(busy, l)
			if e, _ := l.inspect(time.Now(), time.Hour, time.Time{}); e.Kind != "" {
				t.Fatalf("the watchdog reports a record that was just taken: %v", e.Err)
			}
			r := l.record()[0]
			if at := oldest(); r.Offset >= at+int64(ahead) {
				t.Fatalf("the record at %d is begun, and %d is not handled; MaxAhead is %d", r.Offset, at, ahead)
			}
			for _, before := range records[:r.Offset] {
				if r.Key != nil && string(before.Key) == string(r.Key) && !handled[before.Offset] {
					t.Fatalf("the record at %d is begun before that at %d, which has the same key", r.Offset, before.Offset)
				}
			}
		default: // a call ends
			if len(busy) == 0 {
				continue
			}
			i := random.IntN(len(busy))
			l := busy[i]
			busy = append(busy[:i], busy[i+1:]...)
			if random.IntN(4) > 0 {
				handled[l.record()[0].Offset] = true
				l.handled(1)
			}
			p.rest(l)
		}
		if position, _ := p.toCommit(); oldest() > 0 && position.Offset != oldest() {
			t.Fatalf("%d is to be committed, and the oldest record that is not handled is at %d", position.Offset, oldest())
		}
	}
	if l := p.take(nil); l != nil || p.bytes != 0 || len(p.keys.last) > 0 {
		t.Errorf("when all is handled: %v is next, %d bytes and %d keys are left", l, p.bytes, len(p.keys.last))
	}
}
