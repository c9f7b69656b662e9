package callstate

import (
	"context"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestChangesToALoanReachNoOtherRecord(t *testing.T) {
	originals := func() []*kgo.Record {
		headers := []kgo.RecordHeader{{Key: "a"}, {Key: "b"}, {Key: "c"}}
		return []*kgo.Record{{Offset: 1, Headers: headers[:0]}, {Offset: 2, Headers: headers[:1]}, {Offset: 3, Headers: headers[1:]}}
	}
	records := originals()
	lent := Lend(t.Context(), records).Records()
	for i, r := range lent {
		if len(r.Headers) != i || i > 0 && r.Headers[0].Key != records[i].Headers[0].Key {
			t.Errorf("record %d has the headers %v, want %v", i, r.Headers, records[i].Headers)
		}
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: "added"})
		r.Offset = -1
	}
	clear(lent[2].Headers)
	clear(Lend(t.Context(), records)[2].Headers)
	clear(lent)
	if !reflect.DeepEqual(records, originals()) {
		t.Errorf("got the originals %+v, want them unchanged", records)
	}
}

func TestARecordsContextLeadsToTheCurrentCall(t *testing.T) {
	ctx := context.WithValue(t.Context(), Key{}, &Call{})
	earlier := Lend(context.WithValue(t.Context(), Key{}, &Call{}), []*kgo.Record{{Context: context.Background()}})
	records := []*kgo.Record{{}, {Context: context.Background()}, &earlier[0]}
	lent := Lend(ctx, records).Records()
	if lent[0].Context != nil || records[1].Context != context.Background() {
		t.Errorf("got the contexts %v and %v, want none added, and the original's unchanged", lent[0].Context, records[1].Context)
	}
	for _, r := range lent[1:] {
		if Of(r.Context) != Of(ctx) {
			t.Error("a record's context has another call, want the current one")
		}
	}
}
