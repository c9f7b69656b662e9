package memberbytes

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
)

// Members append notes to the metadata of committed offsets, after the member ID that kgo writes.
const (
	commitNote = " groupkit."
	// FenceNote precedes an upper bound on the group's fencing tokens so far.
	FenceNote = commitNote + fenceKey
	// PartitionsNote precedes the topic's partition count at the time the group started consuming
	// it. It is always the last note.
	PartitionsNote = commitNote + "partitions="

	fenceKey = "fence="
	// maxFence prevents overflow, because any client that can commit can write a fencing token.
	maxFence = math.MaxInt64 / 2
)

// HasNotes reports whether offset metadata contains a note from a Member.
func HasNotes(metadata string) bool { return strings.Contains(metadata, commitNote) }

// ReadFence returns the fencing token in offset metadata and the ID of the member that wrote it.
// The token is 0 if it is missing or invalid.
func ReadFence(metadata string) (member string, fence int64) {
	member, rest, _ := strings.Cut(metadata, FenceNote)
	number, _, _ := strings.Cut(rest, " ")
	fence, err := strconv.ParseInt(number, 10, 64)
	if err != nil || fence < 0 || fence > maxFence {
		return "", 0
	}
	return member, fence
}

// RestoreNotes returns the metadata for recommitting an older offset. Notes missing from old are
// copied from now, the current metadata, and the fencing token is raised to at least fence.
func RestoreNotes(old, now string, fence int64) string {
	notes := map[string]string{}
	for _, metadata := range []string{now, old} {
		for _, note := range strings.Split(metadata, commitNote)[1:] {
			key, value, _ := strings.Cut(note, "=")
			notes[key+"="] = value
		}
	}
	if _, had := ReadFence(old); fence > had {
		notes[fenceKey] = strconv.FormatInt(fence, 10)
	}
	metadata, _, _ := strings.Cut(old, commitNote)
	for _, key := range slices.Sorted(maps.Keys(notes)) { // sorting puts the partitions note last
		metadata += commitNote + key + notes[key]
	}
	return metadata
}
