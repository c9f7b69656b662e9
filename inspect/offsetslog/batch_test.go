package offsetslog

import (
	"reflect"
	"testing"
)

func TestBatchesOf(t *testing.T) {
	batch := func(size int) []byte {
		raw := make([]byte, size)
		raw[11] = byte(size - batchHead)
		return raw
	}
	for name, test := range map[string]struct {
		raw  []byte
		want []int
	}{
		"nothing":         {nil, nil},
		"one":             {batch(70), []int{70}},
		"three":           {append(append(batch(70), batch(61)...), batch(90)...), []int{70, 61, 90}},
		"truncated":       {append(batch(70), batch(80)[:40]...), []int{70}},
		"a stub":          {append(batch(70), 1, 2), []int{70}},
		"no length":       {make([]byte, 50), []int{50}},
		"negative length": {append([]byte{0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff}, make([]byte, 50)...), []int{62}},
	} {
		var got []int
		for b := range Batches(test.raw) {
			got = append(got, len(b))
			if RecordsIn(b) != 0 {
				t.Errorf("%s: got %d records, want 0", name, RecordsIn(b))
			}
		}
		if !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got batch sizes %v, want %v", name, got, test.want)
		}
	}
	full := make([]byte, batchRecords+4)
	full[batchMagic], full[batchRecords+2], full[batchRecords+3] = 2, 1, 2
	if got := RecordsIn(full); got != 258 {
		t.Errorf("got %d records, want 258", got)
	}
}
