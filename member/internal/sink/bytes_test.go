package sink

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/member/internal/callstate"
)

func TestKeepCopiesNoFetchedValue(t *testing.T) {
	fetched := &kgo.Record{Offset: 7, Value: []byte("prefix,value")}
	call := &callstate.Call{Records: []*kgo.Record{{Offset: 3}, fetched}}
	for name, passed := range map[string]*kgo.Record{
		"unchanged":        {Offset: 7, Value: fetched.Value},
		"without a prefix": {Offset: 7, Value: fetched.Value[7:]},
		"with a new key":   {Offset: 7, Value: fetched.Value, Key: []byte("key")},
		"with a header":    {Offset: 7, Value: fetched.Value, Headers: []kgo.RecordHeader{{Key: "trace", Value: []byte("1")}}},
	} {
		if kept := keep(call, []*kgo.Record{passed})[0]; &kept.Value[0] != &passed.Value[0] {
			t.Errorf("%s: got a copy of the value, want the fetched bytes", name)
		}
	}
}
