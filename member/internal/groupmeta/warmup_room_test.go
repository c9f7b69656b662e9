package groupmeta

import (
	"slices"
	"strings"
	"testing"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

func TestWarmUpRoomAdmitsExactlyTheEntriesThatFit(t *testing.T) {
	entry := func(nameLength int) memberbytes.Partitions {
		return memberbytes.Partitions{strings.Repeat("t", nameLength): {1, 20}}
	}
	for _, data := range [][]byte{nil, []byte("data")} {
		note := memberbytes.AssignmentNote{Data: data, Moving: true}
		room := NewWarmUpRoom(data)
		// After a large entry, ever shorter ones are offered, so the first that fits leaves no byte unused.
		entries := []memberbytes.Partitions{entry(memberbytes.MaxAnnouncement - 200)}
		for nameLength := 200; nameLength > 0; nameLength-- {
			entries = append(entries, entry(nameLength))
		}
		for _, e := range entries {
			larger := note
			larger.WarmUp = append(slices.Clip(note.WarmUp), e)
			size := len(Announcement{AssignmentNote: larger}.encode())
			fits := size <= memberbytes.MaxAnnouncement
			if got := room.Take(e); got != fits {
				t.Fatalf("got %t for a note of %d bytes, want %t", got, size, fits)
			}
			if fits {
				note = larger
			}
		}
		if len(note.WarmUp) != 2 || room != 0 {
			t.Errorf("got %d entries and %d bytes of room, want 2 and 0", len(note.WarmUp), room)
		}
	}
}
