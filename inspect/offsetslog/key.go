package offsetslog

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/groupkit/groupkit/inspect/internal/wire"
)

// Record types of __consumer_offsets, identified by the number at the start of the key
// (CoordinatorRecordType in Kafka 4.4). Types 9 and 18 were never released.
const (
	recordLegacyCommit     = 0
	recordCommit           = 1
	recordClassicGroup     = 2
	recordConsumerEpoch    = 3
	recordConsumerTopics   = 4
	recordConsumerMember   = 5
	recordConsumerTargetAt = 6
	recordConsumerTarget   = 7
	// RecordConsumerCurrent is the type of the record that holds the current assignment of a member
	// of a consumer group (KIP-848).
	RecordConsumerCurrent = 8
	recordShareMember     = 10
	recordShareEpoch      = 11
	recordShareTargetAt   = 12
	recordShareTarget     = 13
	recordShareCurrent    = 14
	recordShareState      = 15
	recordConsumerPattern = 16
	recordStreamsEpoch    = 17
	recordStreamsMember   = 19
	recordStreamsTargetAt = 20
	recordStreamsTarget   = 21
	recordStreamsCurrent  = 22
	recordStreamsTopology = 23
)

// RecordType describes one record type.
type RecordType struct {
	Kind Kind
	// GroupType is the type of group that writes such records, or "" if several group types do.
	GroupType string
	// rest identifies the key fields after the group.
	rest keyRest
}

type keyRest int

const (
	restNothing   keyRest = iota
	restPartition         // a topic and a partition
	restMember            // the ID of a member
	restPattern           // a regular expression
)

// recordTypeOf returns false for an unknown type number.
func recordTypeOf(number int16) (RecordType, bool) {
	switch number {
	case recordLegacyCommit, recordCommit:
		return RecordType{KindCommit, "", restPartition}, true
	case recordClassicGroup:
		return RecordType{KindGeneration, wire.TypeClassic, restNothing}, true
	case recordConsumerEpoch:
		return RecordType{KindEpoch, wire.TypeConsumer, restNothing}, true
	case recordConsumerTopics:
		return RecordType{KindTopics, wire.TypeConsumer, restNothing}, true
	case recordConsumerMember:
		return RecordType{KindMember, wire.TypeConsumer, restMember}, true
	case recordConsumerTargetAt:
		return RecordType{KindTargetEpoch, wire.TypeConsumer, restNothing}, true
	case recordConsumerTarget:
		return RecordType{KindTarget, wire.TypeConsumer, restMember}, true
	case RecordConsumerCurrent:
		return RecordType{KindCurrent, wire.TypeConsumer, restMember}, true
	case recordConsumerPattern:
		return RecordType{KindPattern, wire.TypeConsumer, restPattern}, true
	case recordShareEpoch:
		return RecordType{KindEpoch, wire.TypeShare, restNothing}, true
	case recordShareMember:
		return RecordType{KindMember, wire.TypeShare, restMember}, true
	case recordShareTargetAt:
		return RecordType{KindTargetEpoch, wire.TypeShare, restNothing}, true
	case recordShareTarget:
		return RecordType{KindTarget, wire.TypeShare, restMember}, true
	case recordShareCurrent:
		return RecordType{KindCurrent, wire.TypeShare, restMember}, true
	case recordShareState:
		return RecordType{KindShareState, wire.TypeShare, restNothing}, true
	case recordStreamsEpoch:
		return RecordType{KindEpoch, wire.TypeStreams, restNothing}, true
	case recordStreamsMember:
		return RecordType{KindMember, wire.TypeStreams, restMember}, true
	case recordStreamsTargetAt:
		return RecordType{KindTargetEpoch, wire.TypeStreams, restNothing}, true
	case recordStreamsTarget:
		return RecordType{KindTarget, wire.TypeStreams, restMember}, true
	case recordStreamsCurrent:
		return RecordType{KindCurrent, wire.TypeStreams, restMember}, true
	case recordStreamsTopology:
		return RecordType{KindTopology, wire.TypeStreams, restNothing}, true
	}
	return RecordType{}, false
}

// Key is a parsed record key. Its strings share memory with the record, so copy them with
// strings.Clone if you keep them.
type Key struct {
	Number int16 // the record type number at the start of the key
	RecordType
	Group     string
	topic     string // restPartition
	partition int32  // restPartition
	Name      string // the member ID or subscription pattern, if the record is about one
}

// Errors returned by [ParseKey].
var (
	ErrUnknownType = errors.New("unknown record type")
	ErrBrokenKey   = errors.New("malformed record key")
)

// ParseKey parses a key without allocating, so that records of other groups are cheap to skip. It
// returns ErrUnknownType or ErrBrokenKey on failure. Even on failure, [Key.Number] holds the record
// type, or -1 if the key is too short to have one.
func ParseKey(raw []byte) (Key, error) {
	reader := kbin.Reader{Src: raw}
	key := Key{Number: reader.Int16()}
	if !reader.Ok() {
		return Key{Number: -1}, ErrBrokenKey
	}
	var known bool
	if key.RecordType, known = recordTypeOf(key.Number); !known {
		return key, ErrUnknownType
	}
	key.Group = reader.UnsafeString()
	switch key.rest {
	case restPartition:
		key.topic = reader.UnsafeString()
		key.partition = reader.Int32()
	case restMember, restPattern:
		key.Name = reader.UnsafeString()
	}
	if !reader.Ok() || len(reader.Src) > 0 {
		return Key{Number: key.Number}, ErrBrokenKey
	}
	return key, nil
}
