package memberbytes

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strings"
)

// The notes in this file describe the committed offset itself. Tools copy metadata to other offsets and
// clusters, so each note applies only to the offset that it was written for. Their keys sort between
// FenceNote, which must follow the member ID, and PartitionsNote; see RestoreNotes.
const (
	idNote      = commitNote + "id="
	markersNote = commitNote + "markers="
)

// A TopicOffset is an offset in one topic of one cluster.
type TopicOffset struct {
	Cluster string
	TopicID [16]byte // zero if unknown
	Offset  int64
}

// checksums returns 6 characters that identify the cluster and offset, and 6 that identify the topic.
func (o TopicOffset) checksums() (place, topic string) {
	sum := func(data []byte) string {
		return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(data)))
	}
	return sum(binary.BigEndian.AppendUint64([]byte(o.Cluster), uint64(o.Offset))), sum(o.TopicID[:])
}

// Note returns the note that ties a commit to the topic ID, or "" if that is unknown.
func (o TopicOffset) Note() string {
	if o.TopicID == [16]byte{} {
		return ""
	}
	place, topic := o.checksums()
	return idNote + place + topic
}

// Contradicts reports whether a member committed this offset in this cluster for another topic ID.
func (o TopicOffset) Contradicts(metadata string) bool {
	place, topic := o.checksums()
	noted, applies := strings.CutPrefix(readNote(metadata, idNote), place)
	return applies && len(noted) == len(topic) && noted != topic
}

// WithoutTopicID removes the note of [TopicOffset.Note] from offset metadata. A reset chooses an offset
// in the topic as it is now, and members would discard that offset if its note named an earlier topic.
func WithoutTopicID(metadata string) string {
	return strings.Replace(metadata, idNote+readNote(metadata, idNote), "", 1)
}

// Passed is a range of offsets without records for the handler, such as transaction markers. To is exclusive.
type Passed struct{ From, To int64 }

// Note returns the note for a commit of offset, or "" unless the range ends there.
func (p Passed) Note(offset int64) string {
	if !p.Leads(p.From, offset) {
		return ""
	}
	return fmt.Sprintf("%s%d-%d", markersNote, p.From, p.To)
}

// Leads reports whether the range ends at to, and includes from.
func (p Passed) Leads(from, to int64) bool {
	return 0 <= p.From && p.From <= from && from < to && to == p.To
}

// ReadPassed returns the range in offset metadata. It is empty if the note is missing or invalid.
func ReadPassed(metadata string) (p Passed) {
	if _, err := fmt.Sscanf(readNote(metadata, markersNote), "%d-%d", &p.From, &p.To); err != nil {
		return Passed{}
	}
	return p
}

func readNote(metadata, note string) string {
	_, rest, _ := strings.Cut(metadata, note)
	value, _, _ := strings.Cut(rest, " ")
	return value
}
