package offsetslog

import (
	"cmp"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/wire"
)

// newestGroupMetadata is the highest supported version of GroupMetadataValue.
const newestGroupMetadata = 4

// DecodeGeneration decodes a classic group's record (GroupMetadataValue), including its members.
//
// Low-level: most programs use [Read] or inspect.Inspector.OffsetsLog.
func DecodeGeneration(value []byte) (*Generation, error) {
	head, reader, err := readHead(value)
	if err != nil {
		return nil, err
	}
	generation := &Generation{
		Generation: head.Generation, ProtocolType: wire.NonEmpty(head.protocolType), Assignor: head.assignor,
		Leader: head.Leader, Since: wire.TimeOf(head.Since),
	}
	generation.Members = []Member{}
	var verdict VerdictReader
	for range reader.list(14) {
		member := Member{ID: reader.string()}
		if reader.version >= 3 {
			member.Instance = reader.nullableString()
		}
		member.ClientID, member.Host = reader.string(), reader.string()
		if reader.version >= 1 {
			member.RebalanceTimeout = wire.Known(reader.Int32())
		}
		member.SessionTimeout = wire.Known(reader.Int32())
		subscription, assignment := reader.bytes(), reader.bytes()
		reader.tags(nil)
		if !reader.Ok() {
			return nil, errTruncated
		}
		decoded, _ := ReadMember(wire.OrEmpty(generation.ProtocolType), wire.OrEmpty(generation.Assignor), subscription, assignment)
		member.Rack = decoded.Rack
		member.Traits = decoded.Traits
		member.Resetting = decoded.Resetting
		member.Topics = decoded.Topics
		member.Owned = decoded.Owned
		member.Assigned = decoded.Assigned
		member.WarmUps, member.LoadRebalances = decoded.WarmUps, decoded.LoadRebalances
		generation.Members = append(generation.Members, member)
		generation.Reason = cmp.Or(generation.Reason, decoded.AnnouncedReason)
		if IsElection(wire.OrEmpty(generation.ProtocolType)) {
			_ = verdict.Read(assignment)
		}
	}
	generation.Elected = verdict.Elected()
	if !reader.Ok() {
		return nil, errTruncated
	}
	slices.SortFunc(generation.Members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return generation, nil
}

// decodeMember reads a ConsumerGroupMemberMetadataValue, a
// ShareGroupMemberMetadataValue or a StreamsGroupMemberMetadataValue.
func decodeMember(number int16, value []byte) (*Member, error) {
	reader, err := valueReader(value, 0, 0)
	if err != nil {
		return nil, err
	}
	member := &Member{}
	if number != recordShareMember {
		member.Instance = reader.nullableString()
	}
	member.Rack = wire.NilIfEmpty(reader.nullableString())
	member.ClientID, member.Host = reader.string(), reader.string()
	switch number {
	case recordShareMember:
		member.Topics = wire.SortedTopics(reader.strings())
	case recordConsumerMember:
		member.Topics = wire.SortedTopics(reader.strings())
		member.Pattern = wire.NilIfEmpty(reader.nullableString())
		member.RebalanceTimeout = wire.Known(reader.Int32())
		member.Assignor = wire.NilIfEmpty(reader.nullableString())
		reader.tags(func(tag uint32, field *recordReader) {
			// Tag 0 is the classic member's metadata, after a marker that is 0 for
			// null.
			if tag == 0 && field.Uvarint() > 0 {
				member.Classic = true
				member.SessionTimeout = wire.Known(field.Int32())
			}
		})
	case recordStreamsMember:
		member.RebalanceTimeout = wire.Known(reader.Int32())
		reader.Int32() // topology epoch
		member.ProcessID = wire.NonEmpty(reader.string())
		if reader.Int8() >= 0 { // user endpoint
			reader.string()
			reader.Uint16()
			reader.tags(nil)
		}
		member.Tags = map[string]string{}
		for range reader.list(3) {
			key, value := reader.string(), reader.string()
			reader.tags(nil)
			if !reader.Ok() {
				break
			}
			member.Tags[key] = value
		}
	}
	if !reader.Ok() {
		return nil, errTruncated
	}
	return member, nil
}

// DecodeAssignment decodes the value of a record with a member's target or current assignment.
// number is the record type ([Key.Number]), and the IDs of the assigned topics are added to ids, as
// in [Read].
//
// Low-level: most programs use [Read] or inspect.Inspector.OffsetsLog.
func DecodeAssignment(number int16, value []byte, ids map[[16]byte]bool) (*Assignment, error) {
	reader, err := valueReader(value, 0, 0)
	if err != nil {
		return nil, err
	}
	assignment := &Assignment{}
	switch number {
	case RecordConsumerCurrent, recordShareCurrent, recordStreamsCurrent:
		epoch, previous := reader.Int32(), reader.Int32()
		assignment.Epoch, assignment.PreviousEpoch = &epoch, &previous
		rawState := reader.Int8()
		if number == recordStreamsCurrent {
			rawState-- // streams.MemberState begins at 1, modern.MemberState at 0
		}
		state := memberState(rawState)
		assignment.State = &state
	}
	switch number {
	case recordStreamsTarget, recordStreamsCurrent:
		tasks := &Tasks{Active: reader.tasks(), Standby: reader.tasks(), Warmup: reader.tasks()}
		if number == recordStreamsCurrent {
			tasks.Revoking = reader.tasks()
		}
		assignment.Tasks = tasks
	default:
		assignment.Assigned = reader.partitionsByID(ids)
		if number == RecordConsumerCurrent {
			assignment.Revoking = reader.partitionsByID(ids)
		}
	}
	if !reader.Ok() {
		return nil, errTruncated
	}
	return assignment, nil
}

// memberState names a MemberState of consumer and share groups.
func memberState(state int8) string {
	switch state {
	case 0:
		return "Stable"
	case 1:
		return "Unrevoked"
	case 2:
		return "Unreleased"
	}
	return "Unknown"
}

// Head is the part of a classic group's record that precedes its members.
//
// Low-level: most programs use [Read] or inspect.Inspector.OffsetsLog.
type Head struct {
	Generation int32
	Leader     *string
	// Since is when the group entered its state, in Unix milliseconds, or negative if not recorded.
	Since        int64
	protocolType string
	assignor     *string
	// Tombstone reports whether the record is a tombstone, which means that the group was deleted
	// or converted to another type.
	Tombstone bool
}

// DecodeHead decodes the start of a classic group's record (GroupMetadataValue), without the list
// of members. Use [DecodeGeneration] if you need the members.
//
// Low-level: most programs use [Read] or inspect.Inspector.OffsetsLog.
func DecodeHead(value []byte) (Head, error) {
	if len(value) == 0 {
		return Head{Tombstone: true, Since: -1}, nil
	}
	head, _, err := readHead(value)
	return head, err
}

// readHead reads a GroupMetadataValue up to its members, and returns a reader
// positioned there.
func readHead(value []byte) (Head, recordReader, error) {
	reader, err := valueReader(value, newestGroupMetadata, 4)
	if err != nil {
		return Head{}, reader, err
	}
	head := Head{protocolType: reader.string(), Generation: reader.Int32(), Since: -1}
	head.assignor = wire.NilIfEmpty(reader.nullableString())
	head.Leader = wire.NilIfEmpty(reader.nullableString())
	if reader.version >= 2 {
		head.Since = reader.Int64()
	}
	if !reader.Ok() {
		return Head{}, reader, errTruncated
	}
	return head, reader, nil
}

// DecodeEpoch decodes the value of the metadata record of a consumer, share or streams group, such
// as a ConsumerGroupMetadataValue. It returns the group epoch in Head.Generation.
//
// Low-level: most programs use [Read] or inspect.Inspector.OffsetsLog.
func DecodeEpoch(value []byte) (Head, error) {
	if len(value) == 0 {
		return Head{Tombstone: true, Since: -1}, nil
	}
	reader, err := valueReader(value, 0, 0)
	if err != nil {
		return Head{}, err
	}
	record := Head{Generation: reader.Int32(), Since: -1}
	if !reader.Ok() {
		return Head{}, errTruncated
	}
	return record, nil
}
