package buffer

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestUnshareKeepsNilAndEmptyBytesApart(t *testing.T) {
	for _, original := range []kgo.Record{
		{},
		{Key: []byte{}, Value: []byte{}},
		{Key: []byte("key"), Headers: []kgo.RecordHeader{{Key: "nil"}, {Key: "empty", Value: []byte{}}}},
	} {
		r := original
		Unshare(&r)
		if !reflect.DeepEqual(r, original) {
			t.Errorf("got %#v, want %#v", r, original)
		}
	}
}

func TestUnshareAllocatesOnceForAllBytes(t *testing.T) {
	value := []byte("value")
	r := &kgo.Record{Key: value, Value: value, Headers: []kgo.RecordHeader{{Key: "a", Value: value}, {Key: "b", Value: value}}}
	if got := testing.AllocsPerRun(10, func() { Unshare(r) }); got != 2 {
		t.Errorf("got %v allocations, want one for the bytes and one for the headers", got)
	}
}
