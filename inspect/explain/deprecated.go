package explain

import (
	"io"
	"time"
)

// Said is [MemberEvent].
//
// Deprecated: Use [MemberEvent].
type Said = MemberEvent

// SaidCause is [MemberEventCause].
//
// Deprecated: Use [MemberEventCause].
type SaidCause = MemberEventCause

// ReadSaid reads the events that a group's members logged.
//
// Deprecated: Use [ReadMemberEvents].
func ReadSaid(r io.Reader, group string, since time.Time) (Heard, error) {
	return ReadMemberEvents(r, group, since)
}
