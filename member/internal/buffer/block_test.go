package buffer

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestBlockKeepsNilAndEmptyBytesApart(t *testing.T) {
	for _, original := range []*kgo.Record{
		{},
		{Key: []byte{}, Value: []byte{}},
		{Key: []byte("key"), Headers: []kgo.RecordHeader{{Key: "nil"}, {Key: "empty", Value: []byte{}}}},
	} {
		originals := []*kgo.Record{original}
		size := ExtentOf(originals)
		room := new(BlockPool).Get(size, Extent{}).Cut(size)
		room.Fill(originals)
		if got := room.Records[0]; !reflect.DeepEqual(got, *original) {
			t.Errorf("got %#v, want %#v", got, *original)
		}
	}
}

func TestBlockCopiesEveryExportedField(t *testing.T) {
	var exported int
	for field := range reflect.TypeFor[kgo.Record]().Fields() {
		if field.IsExported() {
			exported++
		}
	}
	if exported != 12 {
		t.Errorf("got %d exported fields in kgo.Record, want the 12 that Room.Fill copies", exported)
	}
}

// Sparse output can be in flight for as long as an outage lasts.
func TestBlockForSparseOutputIsSmall(t *testing.T) {
	pool, one := &BlockPool{reuses: true}, Extent{Records: 1, Bytes: 100}
	pool.Put(pool.Get(one, Extent{Records: blockRecords, Bytes: blockBytes}))
	b := pool.Get(one, one)
	if cap(b.records) > 4 || cap(b.data) > 400 {
		t.Errorf("got room for %d records and %d bytes, want at most four times the output", cap(b.records), cap(b.data))
	}
}

func TestBlockIsReusedOnlyIfAllowed(t *testing.T) {
	size := Extent{Records: 1, Bytes: 100}
	for _, want := range []bool{false, true} {
		pool, got := &BlockPool{reuses: want}, false
		for range 100 { // a sync.Pool may drop any one
			b := pool.Get(size, Extent{})
			pool.Put(b)
			got = got || pool.Get(size, Extent{}) == b
		}
		if got != want {
			t.Errorf("got a reuse: %t, want %t", got, want)
		}
	}
}
