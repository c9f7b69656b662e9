package memberbytes

import (
	"math"
	"strings"
	"testing"
	"time"
)

func TestALoadNoteSurvivesAReset(t *testing.T) {
	want := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Error: 0.03, Slots: 100, Limit: KnownLimit, Keyed: true}
	metadata := RestoreNotes("m", "m"+FenceNote+"7"+want.Note()+PartitionsNote+"12", 8)
	if got, _ := ReadLoad(metadata); got != want || !strings.HasSuffix(metadata, PartitionsNote+"12") {
		t.Errorf("got %+v from %q, want %+v and the partitions note last", got, metadata, want)
	}
}

func TestALoadNoteCoexistsWithTheOtherNotes(t *testing.T) {
	load := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Slots: 1}
	committed := "m" + FenceNote + "7" + OwnerNote + "5" + load.Note() + PartitionsNote + "12"
	for _, test := range []struct {
		metadata, member, moved string
		inherited               bool
	}{
		{metadata: committed, member: "m"},
		{metadata: MarkMoved(committed, "id"), member: "m", moved: "id"},
		{metadata: RestoreNotes("leader", committed, 7), member: "leader", inherited: true},
	} {
		member, fence := ReadFence(test.metadata)
		_, partitions, _ := strings.Cut(test.metadata, PartitionsNote) // as released members read it
		if member != test.member || fence != 7 || ReadOwner(test.metadata) != 5 || ReadMoved(test.metadata) != test.moved || partitions != "12" {
			t.Errorf("got %q, want member %q, fence 7, owner 5, moved %q, and 12 partitions last", test.metadata, test.member, test.moved)
		}
		want := load
		want.Inherited = test.inherited
		if got, _ := ReadLoad(test.metadata); got != want {
			t.Errorf("got %+v from %q, want %+v", got, test.metadata, want)
		}
	}
}

func TestTheLoadNoteOfB3276e33IsReadAndWritten(t *testing.T) {
	const note = " groupkit.load=AR5rSdIAmAB4AIwAAw"
	want := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Error: 0.03, Slots: 8, Limit: KnownLimit, Keyed: true, Failing: true, Inherited: true}
	if got, ok := ReadLoad("m groupkit.fence=7" + note + " groupkit.partitions=12"); !ok || got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got := want.Note(); got != note {
		t.Errorf("got %q, want %q", got, note)
	}
}

// Released members read the first 13 bytes of a note of at most 64 characters.
func TestASizingExtendsTheReleasedLoadNote(t *testing.T) {
	const released, extended = "AQJrSdIAmAB4AIAAAw", "AQJrSdIAmAB4AIAAAwAGAAl8AAAHkAAAPAAB"
	load := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Error: 0.03, Slots: 1, Limit: KnownLimit}
	sized := load
	sized.Sizing = Sizing{Needed: 6, Members: 9, Cost: 0.5, Ceiling: 7, Throughput: 16, CeilingLeft: time.Minute, Age: time.Second}
	for text, want := range map[string]Load{released: load, extended: sized, extended[:len(extended)-4]: load} {
		if got, ok := ReadLoad(LoadNote + text); !ok || got != want {
			t.Errorf("got %+v from %q, want %+v", got, text, want)
		}
	}
	floored := sized
	floored.Sizing.Floor = 5
	floored.Sizing.FloorRate = 64
	if got, _ := ReadLoad(floored.Note()); got != floored || floored.Note() != LoadNote+extended+"AAWYAA" {
		t.Errorf("got %+v from %q, want %+v after the released bytes", got, floored.Note(), floored)
	}
	if load.Note() != LoadNote+released || sized.Note() != LoadNote+extended {
		t.Errorf("got %q and %q, want %q and %q", load.Note(), sized.Note(), released, extended)
	}
}

func FuzzReadLoad(f *testing.F) {
	f.Add(Load{Sizing: Sizing{Needed: 1, Members: 1, Cost: 1}}.Note())
	f.Add(Load{Rate: math.Inf(1), Cost: math.NaN(), Slots: -1}.Note())
	f.Add(LoadNote + "AQ")
	f.Fuzz(func(t *testing.T, metadata string) {
		if l, ok := ReadLoad(metadata); ok && !(l.Demand() >= 0 && l.Demand() <= 0x1p64 && l.Slots >= 1 && l.Limit <= KnownLimit) {
			t.Errorf("got %+v, want finite numbers and a known limit", l)
		}
	})
}
