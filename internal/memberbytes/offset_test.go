package memberbytes

import "testing"

var committed = TopicOffset{Cluster: "c", TopicID: [16]byte{1}, Offset: 11}

func TestAnEntryContradictsOnlyAnotherTopicID(t *testing.T) {
	metadata := OffsetMetadata("m").WithTopicID(committed).WithPartitions(2)
	for name, c := range map[string]struct {
		at       TopicOffset
		metadata OffsetMetadata
		want     bool
	}{
		"the same topic":     {committed, metadata, false},
		"a recreated topic":  {TopicOffset{"c", [16]byte{2}, 11}, metadata, true},
		"a reset since":      {TopicOffset{"c", [16]byte{2}, 5}, metadata, false},
		"a mirrored cluster": {TopicOffset{"d", [16]byte{2}, 11}, metadata, false},
		"no entry":           {committed, "m groupkit.fence=7", false},
		"no ID when written": {committed, empty.WithTopicID(TopicOffset{Cluster: "c", Offset: 11}), false},
		"a truncated entry":  {TopicOffset{"c", [16]byte{2}, 11}, empty.WithTopicID(committed)[:22], false},
	} {
		if got := c.metadata.Contradicts(c.at); got != c.want {
			t.Errorf("%s: got %t for %q, want %t", name, got, c.metadata, c.want)
		}
	}
}

func TestAPassedRangeIsWrittenOnlyForItsEnd(t *testing.T) {
	for _, c := range []struct {
		passed Passed
		want   OffsetMetadata
	}{{Passed{10, 11}, " groupkit.markers=10-11"}, {Passed{0, 11}, " groupkit.markers=0-11"}, {Passed{11, 11}, ""}, {Passed{9, 10}, ""}, {Passed{10, 12}, ""}, {Passed{-1, 11}, ""}} {
		if got := empty.WithMarkers(c.passed, 11); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.passed, got, c.want)
		}
	}
}

// Entries in any metadata mean the same after they are written again.
func FuzzOffsetEntries(f *testing.F) {
	f.Add("m groupkit.markers=10-11 groupkit.id=FDVwRwQtPaxA", int64(11))
	f.Add("m groupkit.markers=-3-x groupkit.id=", int64(0))
	f.Fuzz(func(t *testing.T, text string, offset int64) {
		metadata := OffsetMetadata(text)
		passed := metadata.Markers()
		if written := empty.WithMarkers(passed, offset); written != "" && written.Markers() != passed {
			t.Errorf("got %+v from %q, want %+v", written.Markers(), written, passed)
		}
		at := TopicOffset{Cluster: "c", TopicID: committed.TopicID, Offset: offset}
		if written := empty.WithTopicID(at) + " " + metadata; written.Contradicts(at) {
			t.Errorf("got a contradiction between %+v and its own entry, want none", at)
		}
	})
}

func TestOriginOfReleasedEntries(t *testing.T) {
	const (
		entry          = " groupkit.id=M3UU6gQtPaxA" // of the offset 7 in the cluster "a"
		withoutCluster = " groupkit.id=-0ZKygQtPaxA"
	)
	topic := [16]byte{1}
	for name, c := range map[string]struct {
		at       TopicOffset
		metadata OffsetMetadata
		want     Origin
	}{
		"unchanged":                    {TopicOffset{"a", topic, 7}, entry, LocalOrigin},
		"the writer had no cluster ID": {TopicOffset{"a", topic, 7}, withoutCluster, LocalOrigin},
		"the reader has no topic ID":   {TopicOffset{"a", [16]byte{}, 7}, entry, LocalOrigin},
		"the reader has no cluster ID": {TopicOffset{"", topic, 7}, entry, UnknownOrigin},
		"no entry":                     {TopicOffset{"a", topic, 7}, "", UnknownOrigin},
		"another cluster":              {TopicOffset{"b", topic, 7}, entry, ForeignOrigin},
		"a translated offset":          {TopicOffset{"a", topic, 8}, entry, ForeignOrigin},
		"a recreated topic":            {TopicOffset{"a", [16]byte{2}, 7}, entry, ForeignOrigin},
	} {
		if got := c.metadata.Origin(c.at); got != c.want {
			t.Errorf("%s: got the origin %d, want %d", name, got, c.want)
		}
	}
}
