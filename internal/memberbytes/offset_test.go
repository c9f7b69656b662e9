package memberbytes

import (
	"strings"
	"testing"
)

var committed = TopicOffset{Cluster: "c", TopicID: [16]byte{1}, Offset: 11}

func TestANoteContradictsOnlyAnotherTopicID(t *testing.T) {
	metadata := "m" + committed.Note() + PartitionsNote + "2"
	for name, c := range map[string]struct {
		at       TopicOffset
		metadata string
		want     bool
	}{
		"the same topic":     {committed, metadata, false},
		"a recreated topic":  {TopicOffset{"c", [16]byte{2}, 11}, metadata, true},
		"a reset since":      {TopicOffset{"c", [16]byte{2}, 5}, metadata, false},
		"a mirrored cluster": {TopicOffset{"d", [16]byte{2}, 11}, metadata, false},
		"no note":            {committed, "m groupkit.fence=7", false},
		"no ID when written": {committed, TopicOffset{Cluster: "c", Offset: 11}.Note(), false},
		"a truncated note":   {TopicOffset{"c", [16]byte{2}, 11}, committed.Note()[:22], false},
	} {
		if got := c.at.Contradicts(c.metadata); got != c.want {
			t.Errorf("%s: got %t for %q, want %t", name, got, c.metadata, c.want)
		}
	}
}

func TestAPassedRangeIsNotedOnlyForItsEnd(t *testing.T) {
	for _, c := range []struct {
		passed Passed
		want   string
	}{{Passed{10, 11}, " groupkit.markers=10-11"}, {Passed{0, 11}, " groupkit.markers=0-11"}, {Passed{11, 11}, ""}, {Passed{9, 10}, ""}, {Passed{10, 12}, ""}, {Passed{-1, 11}, ""}} {
		if got := c.passed.Note(11); got != c.want {
			t.Errorf("%+v: got %q, want %q", c.passed, got, c.want)
		}
	}
}

// Released members read a token up to the next space, and the partition count up to the end. They and
// groupctl rewrite metadata with its notes sorted by key.
func TestReleasedMembersReadPastTheOffsetNotes(t *testing.T) {
	written := "m" + FenceNote + "7" + OwnerNote + "9" + Passed{10, 11}.Note(11) + committed.Note() + PartitionsNote + "2"
	if want := "m groupkit.fence=7 groupkit.owner=9 groupkit.markers=10-11 groupkit.id=FDVwRwQtPaxA groupkit.partitions=2"; written != want {
		t.Errorf("got %q, want %q", written, want)
	}
	for _, metadata := range []string{written, RestoreNotes("m", written, 7), MarkMoved(written, "ID")} {
		member, fence := ReadFence(metadata)
		_, count, _ := strings.Cut(metadata, PartitionsNote)
		if member != "m" || fence != 7 || ReadOwner(metadata) != 9 || count != "2" || ReadPassed(metadata) != (Passed{10, 11}) || !strings.Contains(metadata, committed.Note()) {
			t.Errorf("got %q, want the notes of %q, with the partition count last", metadata, written)
		}
	}
}

// Notes in any metadata mean the same after they are written again.
func FuzzOffsetNotes(f *testing.F) {
	f.Add("m groupkit.markers=10-11"+committed.Note(), int64(11))
	f.Add("m groupkit.markers=-3-x groupkit.id=", int64(0))
	f.Fuzz(func(t *testing.T, metadata string, offset int64) {
		passed := ReadPassed(metadata)
		if note := passed.Note(offset); note != "" && ReadPassed(note) != passed {
			t.Errorf("got %+v from %q, want %+v", ReadPassed(note), note, passed)
		}
		at := TopicOffset{Cluster: "c", TopicID: committed.TopicID, Offset: offset}
		if at.Contradicts(at.Note() + " " + metadata) {
			t.Errorf("got a contradiction between %+v and its own note, want none", at)
		}
	})
}
