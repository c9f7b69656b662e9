package memberbytes

import "testing"

func TestRestoreNotes(t *testing.T) {
	for name, test := range map[string]struct {
		old, now string
		fence    int64
		want     string
	}{
		"another client":                    {"AgAAAZ", "", 0, "AgAAAZ"},
		"nothing newer":                     {"a groupkit.fence=7 groupkit.partitions=2", "b groupkit.fence=7", 7, "a groupkit.fence=7 groupkit.partitions=2"},
		"a newer fence":                     {"a groupkit.fence=7 groupkit.partitions=2", "b groupkit.fence=10", 10, "a groupkit.fence=10 groupkit.partitions=2"},
		"a newer fence elsewhere":           {"a groupkit.fence=7", "", 10, "a groupkit.fence=10"},
		"an older fence":                    {"a groupkit.fence=7", "b groupkit.fence=3", 3, "a groupkit.fence=7"},
		"notes only in current metadata":    {"a", "b groupkit.fence=7 groupkit.partitions=2", 7, "a groupkit.fence=7 groupkit.partitions=2"},
		"old partition count wins":          {"a groupkit.partitions=2", "b groupkit.partitions=4", 0, "a groupkit.partitions=2"},
		"a fence before partitions":         {"a groupkit.partitions=2", "", 5, "a groupkit.fence=5 groupkit.partitions=2"},
		"a newer owner":                     {"a groupkit.owner=9 groupkit.partitions=2", "b groupkit.owner=10", 0, "a groupkit.owner=10 groupkit.partitions=2"},
		"an older owner":                    {"a groupkit.owner=10", "b groupkit.owner=9", 0, "a groupkit.owner=10"},
		"an owner only in current metadata": {"", "b groupkit.fence=7 groupkit.owner=9", 7, " groupkit.fence=7 groupkit.owner=9"},
		"an invalid old owner":              {"a groupkit.owner=x", "b groupkit.owner=9", 0, "a groupkit.owner=9"},
		"no previous commit":                {"", "", 5, " groupkit.fence=5"},
	} {
		if got := RestoreNotes(test.old, test.now, test.fence); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// Released members read the partition count from the end of the metadata.
func TestMarkMovedKeepsOtherNotesReadable(t *testing.T) {
	got := MarkMoved(MarkMoved("a groupkit.fence=7 groupkit.partitions=2", "OLD"), "NEW")
	if want := "a groupkit.fence=7 groupkit.moved=NEW groupkit.partitions=2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if member, fence := ReadFence(got); member != "a" || fence != 7 || ReadMoved(got) != "NEW" {
		t.Errorf("got member %q, fence %d and reset %q, want a, 7 and NEW", member, fence, ReadMoved(got))
	}
}

// A reset never lowers a partition's fencing token, whatever the saved metadata contains.
func FuzzRestoreNotes(f *testing.F) {
	f.Add("a groupkit.fence=7 groupkit.owner=9 groupkit.partitions=2", "b groupkit.owner=10", int64(8))
	f.Add("a groupkit.owner=20 groupkit.owner=1", "b groupkit.owner=10", int64(0))
	f.Add("a groupkit.owner", "b groupkit.owner=10 groupkit.owner", int64(0))
	f.Fuzz(func(t *testing.T, old, now string, fence int64) {
		restored := RestoreNotes(old, now, fence)
		if got, want := ReadOwner(restored), max(ReadOwner(old), ReadOwner(now)); got < want {
			t.Errorf("RestoreNotes(%q, %q) = %q with owner token %d, want at least %d", old, now, restored, got, want)
		}
	})
}
