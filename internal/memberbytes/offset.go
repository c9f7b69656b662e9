package memberbytes

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strings"
)

// The entries in this file describe the committed offset itself. Tools copy metadata to other offsets and
// clusters, so each entry applies only to the offset that it was written for.

// TransactSuffix follows a group's ID in the ID of the group that holds the offsets of its transactions.
const TransactSuffix = ".transact"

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
	id := o.TopicID // a slice of the field would move all of o to the heap
	return sum(binary.BigEndian.AppendUint64([]byte(o.Cluster), uint64(o.Offset))), sum(id[:])
}

// WithTopicID ties a commit of o to its topic ID, unless that is unknown.
func (m OffsetMetadata) WithTopicID(o TopicOffset) OffsetMetadata {
	if o.TopicID == [16]byte{} {
		return m
	}
	place, topic := o.checksums()
	return m.with(keys.id, place+topic)
}

// WithoutTopicID removes the topic ID. A reset chooses an offset in the topic as it is now, and members
// would discard that offset if its entry named an earlier topic.
func (m OffsetMetadata) WithoutTopicID() OffsetMetadata {
	return OffsetMetadata(strings.Replace(string(m), keys.id+m.value(keys.id), "", 1))
}

// Contradicts reports whether a member committed the offset of o in its cluster for another topic ID.
func (m OffsetMetadata) Contradicts(o TopicOffset) bool {
	place, topic := o.checksums()
	stored, applies := strings.CutPrefix(m.value(keys.id), place)
	return applies && len(stored) == len(topic) && stored != topic
}

// An Origin says where an offset in a group with [TransactSuffix] comes from. Any tool can write to that group.
type Origin int

const (
	// UnknownOrigin is an offset without a topic ID: a tool set it, or the brokers have no topic IDs. It is
	// trusted unless it is past the log end.
	UnknownOrigin Origin = iota
	// LocalOrigin is an offset that a transaction committed for this topic in this cluster.
	LocalOrigin
	// ForeignOrigin is an offset whose entry was written for another cluster, topic ID or offset.
	ForeignOrigin
)

// Origin returns the origin of o, which is stored with m.
func (m OffsetMetadata) Origin(o TopicOffset) Origin {
	value := m.value(keys.id)
	for _, cluster := range []string{o.Cluster, ""} { // the writer may not have known the cluster's ID
		place, topic := TopicOffset{Cluster: cluster, TopicID: o.TopicID, Offset: o.Offset}.checksums()
		stored, applies := strings.CutPrefix(value, place)
		if !applies {
			continue
		}
		if stored == topic || o.TopicID == [16]byte{} {
			return LocalOrigin
		}
		return ForeignOrigin
	}
	if value == "" || o.Cluster == "" {
		return UnknownOrigin
	}
	return ForeignOrigin
}

// Passed is a range of offsets without records for the handler, such as transaction markers. To is exclusive.
type Passed struct{ From, To int64 }

// Leads reports whether the range ends at to, and includes from.
func (p Passed) Leads(from, to int64) bool {
	return 0 <= p.From && p.From <= from && from < to && to == p.To
}

// WithMarkers adds the range to a commit of offset, if the range ends there.
func (m OffsetMetadata) WithMarkers(p Passed, offset int64) OffsetMetadata {
	if !p.Leads(p.From, offset) {
		return m
	}
	return m.with(keys.markers, fmt.Sprintf("%d-%d", p.From, p.To))
}

// Markers returns the range, which is empty if it is missing or invalid. It applies only if To is the committed offset.
func (m OffsetMetadata) Markers() (p Passed) {
	if _, err := fmt.Sscanf(m.value(keys.markers), "%d-%d", &p.From, &p.To); err != nil {
		return Passed{}
	}
	return p
}
