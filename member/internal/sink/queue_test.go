package sink

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

type liveAck struct{ callstate.SinkAck }

func (liveAck) Context() context.Context  { return context.Background() }
func (liveAck) Urgent() <-chan struct{}   { return nil }
func (liveAck) Draining() <-chan struct{} { return nil }

// An empty queue that counted as full would never admit another part.
func TestSinkFreesTheBytesOfARecordThatShrank(t *testing.T) {
	q := queue{limits: Limits{Records: 10, Bytes: 100}}
	record := &kgo.Record{Value: make([]byte, 100)}
	q.add(&part{ack: liveAck{}, admitted: make(chan struct{}), records: []*kgo.Record{record}, bytes: 100})
	record.Value = nil
	q.putBack(q.take())
	q.take()
	if q.records != 0 || q.bytes != 0 {
		t.Errorf("got %d records and %d bytes in the empty queue, want none", q.records, q.bytes)
	}
}

// partOf returns a part whose records have 10 bytes each.
func partOf(records int) *part {
	p := &part{ack: liveAck{}, admitted: make(chan struct{}), bytes: 10 * int64(records)}
	for range records {
		p.records = append(p.records, &kgo.Record{Value: make([]byte, 10)})
	}
	return p
}

func TestQueueFillsExactlyToEitherLimit(t *testing.T) {
	for _, limits := range []Limits{{Records: 3, Bytes: 1000}, {Records: 1000, Bytes: 30}} {
		q := queue{limits: limits}
		buffered, waiting := partOf(3), partOf(1)
		q.add(buffered)
		q.add(waiting)
		if q.withdraw(buffered) || !q.withdraw(waiting) {
			t.Errorf("%+v: want only the part past the limit to be withdrawn", limits)
		}
		if b := q.take(); b.count() != 3 || q.records != 0 {
			t.Errorf("%+v: got %d records to write and %d left, want 3 and 0", limits, b.count(), q.records)
		}
		if got := limits.fitting(2, 20); got != 3 {
			t.Errorf("%+v: got a full batch of %d records, want 3", limits, got)
		}
	}
}

func TestQueueKeepsTheOrderOfAHalvedPart(t *testing.T) {
	q := queue{limits: Limits{Records: 3, Bytes: 1000}}
	p := partOf(5)
	want := slices.Clone(p.records)
	q.add(p)
	q.halve(q.take(), errors.New("too large"))
	var got []*kgo.Record
	var last []bool
	for q.dropEnded() {
		written := q.take()[0]
		got = append(got, written.records...)
		last = append(last, written.last)
	}
	if !slices.Equal(got, want) || !slices.Equal(last, []bool{false, false, true}) {
		t.Errorf("got %d records in writes that end the part %v, want the same 5 in order, in three writes", len(got), last)
	}
}

func TestQueueRejoinsHalvesInOrder(t *testing.T) {
	q := queue{limits: Limits{Records: 7, Bytes: 1000}}
	first, second := partOf(4), partOf(5)
	want := slices.Concat(first.records, second.records)
	q.add(first)
	q.add(second)
	for range 2 {
		q.halve(q.take(), errors.New("down"))
	}
	q.rejoin()
	if q.records != 9 || q.bytes != 90 {
		t.Errorf("got %d records and %d bytes, want 9 and 90", q.records, q.bytes)
	}
	var got []*kgo.Record
	for _, p := range slices.Concat(q.take(), q.take()) {
		got = append(got, p.records...)
	}
	if !slices.Equal(got, want) || q.dropEnded() {
		t.Errorf("got %d records in two writes, want the same 9 in order, and none left", len(got))
	}
}
