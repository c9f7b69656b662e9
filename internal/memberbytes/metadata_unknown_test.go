package memberbytes

import (
	"reflect"
	"testing"
)

// A key that this version writes, but does not know, would cost a commit for each assigned partition.
func TestUnknownEntriesExcludeEveryKey(t *testing.T) {
	for field, value := range reflect.ValueOf(keys).Fields() {
		if writer.with(value.String(), "1").HasUnknown() {
			t.Errorf("got keys.%s as unknown, want it in knownKeys", field.Name)
		}
	}
}

func TestUnknownEntriesAreRemovedAlone(t *testing.T) {
	// All keys that the releases up to 0.16.0 write.
	const released OffsetMetadata = "m groupkit.fence=7 groupkit.owner=9 groupkit.markers=10-11 groupkit.guess=11 groupkit.id=FDVwRwQtPaxA groupkit.load=AQJrSdIAmAB4AIAAAw groupkit.meter=120,300,1,2,1 groupkit.moved=ID groupkit.partitions=2"
	for stored, want := range map[OffsetMetadata]OffsetMetadata{
		"":                 "",
		`{"groupkit.a":1}`: `{"groupkit.a":1}`,
		released:           released,

		"m groupkit.fence=7 groupkit.handled=AQ groupkit.partitions=2": "m groupkit.fence=7 groupkit.partitions=2",
		"m groupkit.ids=1 groupkit.owner=9 groupkit.o=2 groupkit.new":  "m groupkit.owner=9",
		" groupkit.handled=AQ": "",
	} {
		if got := stored.WithoutUnknown(); got != want || stored.HasUnknown() != (stored != want) {
			t.Errorf("%q: got %q and HasUnknown %t, want %q", stored, got, stored.HasUnknown(), want)
		}
	}
}
