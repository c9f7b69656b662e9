package memberbytes

import (
	"math"
	"strings"
	"testing"
	"time"
)

func TestALoadSurvivesAReset(t *testing.T) {
	want := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Error: 0.03, Slots: 100, Limit: KnownLimit, Keyed: true}
	metadata := writer.Restore(writer.WithFence(7).WithLoad(want).WithPartitions(12), 8)
	if got, _ := metadata.Load(); got != want || !strings.HasSuffix(string(metadata), " groupkit.partitions=12") {
		t.Errorf("got %+v from %q, want %+v and the partition count last", got, metadata, want)
	}
}

func TestALoadCoexistsWithTheOtherEntries(t *testing.T) {
	load := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Slots: 1}
	committed := writer.WithFence(7).WithOwner(5).WithLoad(load).WithPartitions(12)
	for _, test := range []struct {
		metadata      OffsetMetadata
		member, moved string
		inherited     bool
	}{
		{metadata: committed, member: "m"},
		{metadata: committed.MarkMoved("id"), member: "m", moved: "id"},
		{metadata: OffsetMetadata("leader").Restore(committed, 7), member: "leader", inherited: true},
	} {
		member, fence := test.metadata.Fence()
		partitions, _ := test.metadata.Partitions()
		if member != test.member || fence != 7 || test.metadata.Owner() != 5 || test.metadata.Moved() != test.moved || partitions != 12 {
			t.Errorf("got %q, want member %q, fence 7, owner 5, moved %q, and 12 partitions last", test.metadata, test.member, test.moved)
		}
		want := load
		want.Inherited = test.inherited
		if got, _ := test.metadata.Load(); got != want {
			t.Errorf("got %+v from %q, want %+v", got, test.metadata, want)
		}
	}
}

func TestTheLoadOfB3276e33IsReadAndWritten(t *testing.T) {
	const entry = " groupkit.load=AR5rSdIAmAB4AIwAAw"
	want := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Error: 0.03, Slots: 8, Limit: KnownLimit, Keyed: true, Failing: true, Inherited: true}
	if got, ok := OffsetMetadata("m groupkit.fence=7" + entry + " groupkit.partitions=12").Load(); !ok || got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := empty.WithLoad(want); got != entry {
		t.Errorf("got %q, want %q", got, entry)
	}
}

// Readers need only the first 13 bytes of a value of at most 64 characters.
func TestASizingExtendsTheReleasedLoad(t *testing.T) {
	const released, extended = "AQJrSdIAmAB4AIAAAw", "AQJrSdIAmAB4AIAAAwAGAAl8AAAHkAAAPAAB"
	load := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Error: 0.03, Slots: 1, Limit: KnownLimit}
	sized := load
	sized.Sizing = Sizing{Needed: 6, Members: 9, Cost: 0.5, Ceiling: 7, Throughput: 16, CeilingLeft: time.Minute, Age: time.Second}
	for text, want := range map[string]Load{released: load, extended: sized, extended[:len(extended)-4]: load} {
		if got, ok := empty.with(keys.load, text).Load(); !ok || got != want {
			t.Errorf("got %+v from %q, want %+v", got, text, want)
		}
	}
	floored := sized
	floored.Sizing.Floor = 5
	floored.Sizing.FloorRate = 64
	if got, _ := empty.WithLoad(floored).Load(); got != floored || floored.encode() != extended+"AAWYAA" {
		t.Errorf("got %+v from %q, want %+v after the released bytes", got, floored.encode(), floored)
	}
	if load.encode() != released || sized.encode() != extended {
		t.Errorf("got %q and %q, want %q and %q", load.encode(), sized.encode(), released, extended)
	}
}

func FuzzReadLoad(f *testing.F) {
	f.Add(string(empty.WithLoad(Load{Sizing: Sizing{Needed: 1, Members: 1, Cost: 1}})))
	f.Add(string(empty.WithLoad(Load{Rate: math.Inf(1), Cost: math.NaN(), Slots: -1})))
	f.Add(" groupkit.load=AQ")
	f.Fuzz(func(t *testing.T, metadata string) {
		if l, ok := OffsetMetadata(metadata).Load(); ok && !(l.Demand() >= 0 && l.Demand() <= 0x1p64 && l.Slots >= 1 && l.Limit <= KnownLimit) {
			t.Errorf("got %+v, want finite numbers and a known limit", l)
		}
	})
}
