package memberbytes

import "strings"

// TransactSuffix follows a group's ID in the ID of the group that holds the offsets of its transactions.
const TransactSuffix = ".transact"

// An Origin says where an offset in that group comes from. It has no members, so any tool can write to it.
type Origin int

const (
	// UnknownOrigin is an offset without a note: a tool set it, or the brokers have no topic IDs. It is
	// trusted unless it is past the log end.
	UnknownOrigin Origin = iota
	// LocalOrigin is an offset that a transaction committed for this topic in this cluster.
	LocalOrigin
	// ForeignOrigin is an offset whose note was written for another cluster, topic ID or offset.
	ForeignOrigin
)

// Origin returns where the offset comes from, given the metadata that it is stored with.
func (o TopicOffset) Origin(metadata string) Origin {
	note := readNote(metadata, idNote)
	if note == "" {
		return UnknownOrigin
	}
	for _, cluster := range []string{o.Cluster, ""} { // the writer may not have known the cluster's ID
		place, topic := TopicOffset{Cluster: cluster, TopicID: o.TopicID, Offset: o.Offset}.checksums()
		notedTopic, applies := strings.CutPrefix(note, place)
		if !applies {
			continue
		}
		if notedTopic == topic || o.TopicID == [16]byte{} {
			return LocalOrigin
		}
		return ForeignOrigin
	}
	if o.Cluster == "" {
		return UnknownOrigin
	}
	return ForeignOrigin
}
