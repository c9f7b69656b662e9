package memberbytes

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
)

// A client can pause a whole group for as long as it is a member: the leader then assigns no
// partitions. groupctl uses this to reset the offsets of a running group.
//
// The request is in the user data of the client's subscription, and the response is in the user
// data of its assignment. Any member can become the leader, so the group pauses only if every
// subscription advertises support. Messages are JSON after a prefix; see [TraitsPrefix]. Readers
// ignore unknown fields.

// PauseVersion is the version of pause requests that this release supports.
const PauseVersion = 1

// A PauseNote holds the pause fields of a subscription's user data.
type PauseNote struct {
	// Able is the highest request version that the member supports as leader, or 0.
	Able int `json:"pauses,omitempty"`
	// Asks is the version of the member's own pause request, or 0 if it makes none.
	Asks int `json:"pause,omitempty"`
}

// A PauseAnswer is the leader's response to a pause request.
type PauseAnswer struct {
	Leader string `json:"leader"`
	// Paused indicates that no member owns a partition in this generation, and that all processed
	// records are committed. It is false while members are still revoking.
	Paused bool `json:"paused"`
	// Unable lists the IDs of members that do not support the request. The group pauses only if it
	// is empty.
	Unable []string `json:"unable,omitempty"`
}

const (
	prefixLength = 7 // len(TraitsPrefix): a generation, "gk" and the version
	ableNote     = `"pauses":1`
)

// AddAble adds pause support to a subscription's user data, which may be nil. It returns data
// unchanged if the result would exceed [MaxTraits].
//
// generation is used only if data is nil. Pass the member's generation for "cooperative-sticky",
// because Java 3.0 to 3.3 leaders read it from the first four bytes, and -1 otherwise.
func AddAble(data []byte, generation int32) []byte {
	if data == nil {
		noted := binary.BigEndian.AppendUint32(make([]byte, 0, 32), uint32(generation))
		return append(append(noted, TraitsPrefix[4:]...), "{"+ableNote+"}"...)
	}
	traits, open := bytes.CutSuffix(data, []byte("}"))
	if !open || len(data)+len(ableNote)+1 > MaxTraits {
		return data
	}
	return append(bytes.Clone(traits), ","+ableNote+"}"...)
}

// Encode returns the user data of a subscription that has no traits.
func (n PauseNote) Encode() []byte { return encodeNote(TraitsPrefix, n) }

// Encode returns the user data of an assignment.
func (a PauseAnswer) Encode() []byte { return encodeNote(TraitsPrefix[4:], a) }

func encodeNote(prefix []byte, note any) []byte {
	body, err := json.Marshal(note)
	if err != nil {
		panic(err) // unreachable: every field type can be marshaled
	}
	return append(bytes.Clone(prefix), body...)
}

// ReadPauseNote extracts the note from an encoded subscription. Invalid data gives the zero note.
func ReadPauseNote(subscription []byte) PauseNote {
	meta, err := Subscription(subscription)
	if err != nil {
		return PauseNote{}
	}
	return ParsePauseNote(meta.UserData)
}

// ParsePauseNote decodes a subscription's user data. Data from other clients gives the zero note.
func ParsePauseNote(data []byte) (n PauseNote) {
	if len(data) < prefixLength || len(data) > MaxTraits || !bytes.Equal(data[4:prefixLength], TraitsPrefix[4:]) ||
		json.Unmarshal(data[prefixLength:], &n) != nil {
		return PauseNote{}
	}
	return n
}

// ParsePauseAnswer decodes an assignment's user data. It returns false if there is no response,
// which means that the leader does not support pausing.
func ParsePauseAnswer(data []byte) (PauseAnswer, bool) {
	body, ours := bytes.CutPrefix(data, TraitsPrefix[4:])
	var a struct {
		PauseAnswer
		Paused *bool `json:"paused"`
	}
	if !ours || json.Unmarshal(body, &a) != nil || a.Paused == nil {
		return PauseAnswer{}, false
	}
	a.PauseAnswer.Paused = *a.Paused
	return a.PauseAnswer, true
}
