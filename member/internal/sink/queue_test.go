package sink

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

type liveAck struct{ callstate.Ack }

func (liveAck) Context() context.Context { return context.Background() }

// An empty queue that counted as full would never admit another part.
func TestSinkFreesTheBytesOfARecordThatShrank(t *testing.T) {
	q := queue{limits: Limits{Records: 10, Bytes: 100}}
	record := &kgo.Record{Value: make([]byte, 100)}
	q.add(&part{ack: liveAck{}, admitted: make(chan struct{}), records: []*kgo.Record{record}, bytes: 100})
	record.Value = nil
	q.putBack(q.take(1))
	q.take(1)
	if q.records != 0 || q.bytes != 0 {
		t.Errorf("got %d records and %d bytes in the empty queue, want none", q.records, q.bytes)
	}
}
