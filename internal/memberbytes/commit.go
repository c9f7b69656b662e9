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

	// OwnerNote precedes the fencing token of the partition's latest owner.
	OwnerNote = commitNote + ownerKey

	ownerKey = "owner="
	fenceKey = "fence="
	loadKey  = "load="
	// movedKey precedes the ID of the live reset that wrote the commit. Members ignore it.
	movedKey = "moved="
	// MaxToken prevents overflow, because any client that can commit can write a fencing token.
	MaxToken = math.MaxInt64 / 2
)

// HasNotes reports whether offset metadata contains a note from a Member.
func HasNotes(metadata string) bool { return strings.Contains(metadata, commitNote) }

// ReadFence returns the fencing token in offset metadata and the ID of the member that wrote it.
// The token is 0 if it is missing or invalid.
func ReadFence(metadata string) (member string, fence int64) {
	return readToken(metadata, FenceNote)
}

// ReadOwner returns the token after OwnerNote in offset metadata, or 0 if it is missing or invalid.
func ReadOwner(metadata string) int64 {
	_, token := readToken(metadata, OwnerNote)
	return token
}

func readToken(metadata, note string) (before string, token int64) {
	before, rest, _ := strings.Cut(metadata, note)
	number, _, _ := strings.Cut(rest, " ")
	token, err := strconv.ParseInt(number, 10, 64)
	if err != nil || token < 0 || token > MaxToken {
		return "", 0
	}
	return before, token
}

// ReadMoved returns the ID that [MarkMoved] put in offset metadata, or "".
func ReadMoved(metadata string) string { return readNote(metadata, commitNote+movedKey) }

// MarkMoved notes in offset metadata that the live reset with this ID wrote it. The note lasts until
// a member commits, and keeps a concurrent reset from overwriting the offset unnoticed.
func MarkMoved(metadata, id string) string {
	return RestoreNotes(metadata+commitNote+movedKey+id, "", 0)
}

// RestoreNotes returns the metadata for recommitting an older offset. Notes missing from old are
// copied from now, the current metadata, and the fencing token is raised to at least fence. The
// owner's token never decreases. A load note that is copied to another member's metadata is marked as
// inherited, because that member did not measure it.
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
	if owner := max(ReadOwner(old), ReadOwner(now)); owner > 0 {
		notes[ownerKey] = strconv.FormatInt(owner, 10)
	}
	metadata, _, _ := strings.Cut(old, commitNote)
	if load, ok := ReadLoad(now); ok && !strings.Contains(old, LoadNote) && !strings.HasPrefix(now, metadata+commitNote) {
		load.Inherited = true
		notes[loadKey] = strings.TrimPrefix(load.Note(), LoadNote)
	}
	for _, key := range slices.Sorted(maps.Keys(notes)) { // sorting puts the partitions note last
		metadata += commitNote + key + notes[key]
	}
	return metadata
}
