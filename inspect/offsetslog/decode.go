package offsetslog

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/watch"
)

// valueReader reads a value's version and returns a reader for the rest. Like
// Kafka, it rejects versions after newest, whose layout may differ.
func valueReader(value []byte, newest, firstFlexible int16) (recordReader, error) {
	reader := recordReader{Reader: kbin.Reader{Src: value}}
	reader.version = reader.Int16()
	if !reader.Ok() || reader.version < 0 || reader.version > newest {
		return reader, fmt.Errorf("unsupported version %d: versions 0 to %d are supported", reader.version, newest)
	}
	reader.flexible = reader.version >= firstFlexible
	return reader, nil
}

// Read decodes a record into an [Entry]. Pass the key that [ParseKey] returned for the record.
//
// Some records refer to topics by ID. The entry then has the ID in place of the topic name, and
// Read adds the ID to the set ids, so that the caller can look up the name. ids may be nil for a
// record of a classic group.
func Read(r *kgo.Record, key Key, ids map[[16]byte]bool) Entry {
	entry := Entry{
		Offset: r.Offset, Timestamp: wire.TimeOrZero(r.Timestamp.UnixMilli()), Kind: key.Kind,
		Type: wire.NonEmpty(key.GroupType), Deleted: len(r.Value) == 0,
	}
	if key.rest == restMember {
		member := strings.Clone(key.Name)
		entry.Member = &member
	}
	if key.Kind == KindCommit {
		entry.Commit = &Commit{Topic: strings.Clone(key.topic), Partition: key.partition}
	}
	if r.Attrs.IsTransactional() {
		entry.Transaction = &Transaction{ProducerID: r.ProducerID, ProducerEpoch: r.ProducerEpoch, Outcome: transactionOpen}
	}
	if !entry.Deleted {
		if err := decodeValue(&entry, key, r.Value, ids); err != nil {
			why := err.Error()
			entry.Unreadable = &why
		}
	}
	return entry
}

// decodeValue decodes a record's value into entry, and adds unresolved topic
// IDs to ids.
func decodeValue(entry *Entry, key Key, value []byte, ids map[[16]byte]bool) error {
	switch key.Kind {
	case KindCommit:
		return decodeCommit(entry.Commit, key.Number, value)
	case KindGeneration:
		generation, err := DecodeGeneration(value)
		entry.Generation = generation
		return err
	case KindEpoch, KindTargetEpoch:
		reader, err := valueReader(value, 0, 0)
		if err != nil {
			return err
		}
		epoch := reader.Int32()
		if !reader.Ok() {
			return errTruncated
		}
		entry.Epoch = &epoch
		return nil
	case KindMember:
		member, err := decodeMember(key.Number, value)
		if err == nil {
			member.ID = strings.Clone(key.Name)
			entry.Details = member
		}
		return err
	case KindTarget, KindCurrent:
		assignment, err := DecodeAssignment(key.Number, value, ids)
		entry.Assignment = assignment
		return err
	case KindTopics, KindPattern, KindTopology:
		return decodeTopics(entry, key, value)
	case KindShareState:
		state, err := decodeShareState(value)
		entry.ShareState = state
		return err
	}
	return ErrUnknownType
}

// decodeCommit reads an OffsetCommitValue (0 to 4) or a LegacyOffsetCommitValue.
func decodeCommit(commit *Commit, number int16, value []byte) error {
	newest := int16(4)
	if number == recordLegacyCommit {
		newest = 1
	}
	reader, err := valueReader(value, newest, 4)
	if err != nil {
		return err
	}
	offset, epoch := reader.Int64(), int32(-1)
	if reader.version >= 3 {
		epoch = reader.Int32()
	}
	metadata := reader.string()
	at := reader.Int64()
	if !reader.Ok() {
		return errTruncated
	}
	commit.Offset, commit.LeaderEpoch = wire.Known(offset), wire.Known(epoch)
	commit.Metadata, commit.CommittedAt = metadata, wire.TimeOf(at)
	return nil
}

// decodeTopics reads a ConsumerGroupPartitionMetadataValue, a
// ConsumerGroupRegularExpressionValue or a StreamsGroupTopologyValue.
func decodeTopics(entry *Entry, key Key, value []byte) error {
	reader, err := valueReader(value, 0, 0)
	if err != nil {
		return err
	}
	var topics []string
	var decoded Topics
	switch key.Kind {
	case KindTopics:
		for range reader.list(22) {
			reader.Uuid()
			topics = append(topics, reader.string())
			reader.Int32()             // partition count
			for range reader.list(6) { // racks by partition
				reader.Int32()
				reader.strings()
				reader.tags(nil)
			}
			reader.tags(nil)
			if !reader.Ok() {
				break
			}
		}
	case KindPattern:
		pattern := strings.Clone(key.Name)
		decoded.Pattern = &pattern
		topics = reader.strings()
	case KindTopology:
		epoch := reader.Int32()
		entry.Epoch = &epoch
		for range reader.list(8) {
			topics = append(topics, subtopologySources(&reader)...)
			if !reader.Ok() {
				break
			}
		}
	}
	if !reader.Ok() {
		entry.Epoch = nil
		return errTruncated
	}
	decoded.Topics = wire.SortedTopics(topics)
	entry.Topics = &decoded
	return nil
}

// subtopologySources reads a subtopology and returns its source topics.
func subtopologySources(reader *recordReader) []string {
	reader.string() // ID
	sources := reader.strings()
	reader.strings() // patterns
	topicInfos(reader)
	reader.strings() // sinks
	sources = append(sources, topicInfos(reader)...)
	for range reader.list(4) { // copartition groups
		for range 3 {
			reader.Span(2 * reader.list(2))
		}
		reader.tags(nil)
		if !reader.Ok() {
			break
		}
	}
	reader.tags(nil)
	return sources
}

// topicInfos reads a list of internal topics and returns their names.
func topicInfos(reader *recordReader) []string {
	var names []string
	for range reader.list(9) {
		names = append(names, reader.string())
		reader.Int32() // partitions
		reader.Int16() // replicas
		for range reader.list(3) {
			reader.string()
			reader.string()
			reader.tags(nil)
			if !reader.Ok() {
				break
			}
		}
		reader.tags(nil)
		if !reader.Ok() {
			break
		}
	}
	return names
}

// decodeShareState reads a ShareGroupStatePartitionMetadataValue.
func decodeShareState(value []byte) (*ShareState, error) {
	reader, err := valueReader(value, 0, 0)
	if err != nil {
		return nil, err
	}
	withPartitions := func() []watch.TopicPartitions {
		read := wire.Partitions{}
		for range reader.list(19) {
			reader.Uuid()
			name := reader.string()
			partitions := reader.int32s()
			reader.tags(nil)
			if !reader.Ok() {
				break
			}
			read.Add(name, partitions...)
		}
		return read.Sorted()
	}
	state := &ShareState{Initializing: withPartitions(), Initialized: withPartitions()}
	var deleting []string
	for range reader.list(18) {
		reader.Uuid()
		deleting = append(deleting, reader.string())
		reader.tags(nil)
		if !reader.Ok() {
			break
		}
	}
	state.Deleting = wire.SortedTopics(deleting)
	if !reader.Ok() {
		return nil, errTruncated
	}
	return state, nil
}
