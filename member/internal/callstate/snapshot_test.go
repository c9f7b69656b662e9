package callstate

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestSnapshotSurvivesTheHandlerAndLeavesItsRecordsAlone(t *testing.T) {
	poll := func(from int64) (records []*kgo.Record) {
		headers := []kgo.RecordHeader{{Key: "a"}, {Key: "b"}, {Key: "c"}}
		for i := range int64(3) {
			records = append(records, &kgo.Record{Offset: from + i, Key: []byte("k"), Headers: headers[i : i+1]})
		}
		return records
	}
	pool := NewSnapshotPool(1 << 20)
	polled := poll(0)
	s := pool.Take(polled)
	first := (&Call{Records: s.Records()}).Lend(t.Context(), s)
	if first[0] != polled[0] {
		t.Error("the first call got copies, want the polled records")
	}
	first[0].Headers[0].Key = "changed"
	first[0].Headers = append(first[0].Headers, kgo.RecordHeader{Key: "added"})
	first[0].Key = nil

	retried := (&Call{Records: s.Records()}).Lend(t.Context(), s)
	pool.Put(s)
	pool.Take(poll(10))
	if want := poll(0); !reflect.DeepEqual(retried, want) || !reflect.DeepEqual(first[1:], want[1:]) {
		t.Error("the records of the retry, or the unchanged ones of the first call, differ from the polled ones")
	}
}

func TestSnapshotPoolReusesMemoryUntilCleared(t *testing.T) {
	pool := NewSnapshotPool(200) // room for one
	use := func() *Snapshot {
		s := pool.Take([]*kgo.Record{{}})
		pool.Put(s)
		return s
	}
	before := use()
	pool.Clear()
	after := use()
	if after == before {
		t.Error("got the same snapshot after Clear, want a new one")
	}
	if use() != after {
		t.Error("got a new snapshot, want the unused one")
	}
}
