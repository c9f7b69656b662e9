package memberbytes

import (
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	empty  OffsetMetadata = ""
	writer OffsetMetadata = "m"
)

// Restore sorts the entries, and readers need fence to come first and partitions last.
func TestMetadataKeysSortBetweenFenceAndPartitions(t *testing.T) {
	design, err := os.ReadFile("../../DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}
	wellFormed := regexp.MustCompile(`^ groupkit\.[a-z]+=$`)
	seen := map[string]bool{}
	for field, value := range reflect.ValueOf(keys).Fields() {
		prefix := value.String()
		if !wellFormed.MatchString(prefix) || seen[prefix] {
			t.Errorf("got %q for keys.%s, want a unique match of %s", prefix, field.Name, wellFormed)
		}
		seen[prefix] = true
		if prefix < " groupkit.fence=" || prefix > " groupkit.partitions=" {
			t.Errorf("got the key %q, want one that sorts between fence and partitions: a reset would corrupt the writer or the partition count", prefix)
		}
		if !strings.Contains(string(design), strings.TrimSpace(prefix)) {
			t.Errorf("got no %q in DESIGN.md, want it among the stored formats", prefix)
		}
	}
}

// The texts are those of version 0.12.0.
func TestMetadataIsWrittenAndReadAsReleased(t *testing.T) {
	const (
		commit OffsetMetadata = "m groupkit.fence=7 groupkit.owner=9 groupkit.markers=10-11 groupkit.id=FDVwRwQtPaxA groupkit.load=AQJrSdIAmAB4AIAAAw groupkit.meter=120,300,1,2,1 groupkit.partitions=2"
		reset  OffsetMetadata = "m groupkit.fence=7 groupkit.id=FDVwRwQtPaxA groupkit.load=AQJrSdIAmAB4AIAAAw groupkit.markers=10-11 groupkit.meter=120,300,1,2,1 groupkit.moved=ID groupkit.owner=9 groupkit.partitions=2"
	)
	passed := Passed{10, 11}
	load := Load{At: time.Unix(1_800_000_000, 0), Rate: 64, Cost: 0.25, Error: 0.03, Slots: 1, Limit: KnownLimit}
	context := LoadContext{Cold: Cold{Seconds: 120, Factor: 3}, Saturated: true, State: Held, Source: SinkWrites}

	written := writer.WithFence(7).WithOwner(9).WithMarkers(passed, 11).WithTopicID(committed).WithLoad(load).WithLoadContext(context).WithPartitions(2)
	if written != commit {
		t.Errorf("got %q, want %q", written, commit)
	}
	if got := commit.MarkMoved("ID"); got != reset {
		t.Errorf("got %q after a reset, want %q", got, reset)
	}
	for _, m := range []OffsetMetadata{commit, reset, writer.Restore(commit, 7)} {
		member, fence := m.Fence()
		gotLoad, _ := m.Load()
		partitions, _ := m.Partitions()
		got := [...]any{member, fence, m.Owner(), m.Markers(), m.Origin(committed), gotLoad, m.LoadContext(), partitions}
		want := [...]any{"m", int64(7), int64(9), passed, LocalOrigin, load, context, int32(2)}
		if got != want {
			t.Errorf("got %+v from %q, want %+v", got, m, want)
		}
	}
}

func TestMetadataKeepsUnknownEntriesAndText(t *testing.T) {
	const stored OffsetMetadata = `{"a": 1} groupkit.id=FDVwRwQtPaxA groupkit.lag=1 2`
	for want, got := range map[OffsetMetadata]OffsetMetadata{
		stored + " groupkit.partitions=2":             stored.WithPartitions(2),
		stored + " groupkit.moved=ID":                 stored.MarkMoved("ID"),
		`{"a": 1} groupkit.lag=1 2`:                   stored.WithoutTopicID(),
		"m groupkit.id=FDVwRwQtPaxA groupkit.lag=1 2": writer.Restore(stored, 0),
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMetadataHasNoInvalidNumbers(t *testing.T) {
	for _, m := range []OffsetMetadata{
		"", "7",
		"m groupkit.fence= groupkit.owner= groupkit.partitions=",
		"m groupkit.fence=-1 groupkit.owner=-1 groupkit.partitions=-1",
		"m groupkit.fence=4611686018427387904 groupkit.owner=4611686018427387904 groupkit.partitions=2147483648",
		"m groupkit.fence=x groupkit.fence=7 groupkit.partitions=2 groupkit.rack=1",
	} {
		member, fence := m.Fence()
		if _, counted := m.Partitions(); member != "" || fence != 0 || m.Owner() != 0 || counted {
			t.Errorf("got the writer %q, fence %d, owner %d and a count (%t) from %q, want none", member, fence, m.Owner(), counted, m)
		}
	}
}

func TestRestore(t *testing.T) {
	for name, test := range map[string]struct {
		old, now OffsetMetadata
		fence    int64
		want     OffsetMetadata
	}{
		"another client":                    {"AgAAAZ", "", 0, "AgAAAZ"},
		"nothing newer":                     {"a groupkit.fence=7 groupkit.partitions=2", "b groupkit.fence=7", 7, "a groupkit.fence=7 groupkit.partitions=2"},
		"a newer fence":                     {"a groupkit.fence=7 groupkit.partitions=2", "b groupkit.fence=10", 10, "a groupkit.fence=10 groupkit.partitions=2"},
		"a newer fence elsewhere":           {"a groupkit.fence=7", "", 10, "a groupkit.fence=10"},
		"an older fence":                    {"a groupkit.fence=7", "b groupkit.fence=3", 3, "a groupkit.fence=7"},
		"entries only in current metadata":  {"a", "b groupkit.fence=7 groupkit.partitions=2", 7, "a groupkit.fence=7 groupkit.partitions=2"},
		"old partition count wins":          {"a groupkit.partitions=2", "b groupkit.partitions=4", 0, "a groupkit.partitions=2"},
		"a fence before partitions":         {"a groupkit.partitions=2", "", 5, "a groupkit.fence=5 groupkit.partitions=2"},
		"a newer owner":                     {"a groupkit.owner=9 groupkit.partitions=2", "b groupkit.owner=10", 0, "a groupkit.owner=10 groupkit.partitions=2"},
		"an older owner":                    {"a groupkit.owner=10", "b groupkit.owner=9", 0, "a groupkit.owner=10"},
		"an owner only in current metadata": {"", "b groupkit.fence=7 groupkit.owner=9", 7, " groupkit.fence=7 groupkit.owner=9"},
		"an invalid old owner":              {"a groupkit.owner=x", "b groupkit.owner=9", 0, "a groupkit.owner=9"},
		"no previous commit":                {"", "", 5, " groupkit.fence=5"},
	} {
		if got := test.old.Restore(test.now, test.fence); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// The partition count is read from the end of the metadata.
func TestMarkMovedKeepsOtherEntriesReadable(t *testing.T) {
	got := OffsetMetadata("a groupkit.fence=7 groupkit.partitions=2").MarkMoved("OLD").MarkMoved("NEW")
	if want := OffsetMetadata("a groupkit.fence=7 groupkit.moved=NEW groupkit.partitions=2"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if member, fence := got.Fence(); member != "a" || fence != 7 || got.Moved() != "NEW" {
		t.Errorf("got member %q, fence %d and reset %q, want a, 7 and NEW", member, fence, got.Moved())
	}
}

// A reset never lowers a partition's fencing token, whatever the saved metadata contains.
func FuzzRestore(f *testing.F) {
	f.Add("a groupkit.fence=7 groupkit.owner=9 groupkit.partitions=2", "b groupkit.owner=10", int64(8))
	f.Add("a groupkit.owner=20 groupkit.owner=1", "b groupkit.owner=10", int64(0))
	f.Add("a groupkit.owner", "b groupkit.owner=10 groupkit.owner", int64(0))
	f.Fuzz(func(t *testing.T, oldText, nowText string, fence int64) {
		old, now := OffsetMetadata(oldText), OffsetMetadata(nowText)
		restored := old.Restore(now, fence)
		if got, want := restored.Owner(), max(old.Owner(), now.Owner()); got < want {
			t.Errorf("%q.Restore(%q) = %q with owner token %d, want at least %d", old, now, restored, got, want)
		}
	})
}
