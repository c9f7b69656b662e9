package incidents

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The types of KIP-848 records in __consumer_offsets.
const (
	epochRecord  = 3
	memberRecord = 5
	targetRecord = 7
)

const (
	sessionTimeoutMillis   = 45_000
	rebalanceTimeoutMillis = 300_000
)

// offsetsLog returns the records that the group's coordinator writes.
func (b *broker) offsetsLog() *partition {
	log := &partition{topic: offsetsTopic}
	for _, p := range b.partitions {
		key := kmsg.OffsetCommitKey{Version: 1, Group: groupName, Topic: p.topic, Partition: p.number}
		for _, c := range slices.Concat(p.formerCommits, p.commits) {
			value := kmsg.OffsetCommitValue{Version: 3, Offset: c.offset, CommitTimestamp: b.millis(c.at)}
			log.write(c.at, key.AppendTo(nil), value.AppendTo(nil))
		}
		if len(p.formerCommits) > 0 {
			log.write(topicDeleted, key.AppendTo(nil), nil)
		}
	}
	var previous generation
	for _, g := range b.generations {
		switch {
		case b.Manual:
		case b.KIP848:
			b.writeEpoch(log, previous, g)
		default:
			b.writeGeneration(log, g)
		}
		previous = g
	}
	if b.view == shortHistory {
		b.writeNeighbor(log)
	}
	slices.SortStableFunc(log.records, func(a, b record) int { return cmp.Compare(a.arrived, b.arrived) })
	return log
}

// writeNeighbor adds another group's commits, which reach the read limit within scenario.History.
func (b *broker) writeNeighbor(log *partition) {
	key := kmsg.OffsetCommitKey{Version: 1, Group: "neighbor", Topic: mainTopic}
	value := kmsg.OffsetCommitValue{Version: 3}
	for at := b.Asked - b.History; at < b.end(); at += b.History / readLimit {
		log.write(at, key.AppendTo(nil), value.AppendTo(nil))
	}
}

func (p *partition) write(at time.Duration, key, value []byte) {
	p.records = append(p.records, record{arrived: at, timestamp: at, key: key, value: value})
}

func (b *broker) writeGeneration(log *partition, g generation) {
	value := kmsg.GroupMetadataValue{Version: 3, ProtocolType: "consumer", Generation: g.number, CurrentStateTimestamp: b.millis(g.at)}
	for _, m := range g.members {
		value.Protocol, value.Leader = new(assignor), &g.members[0].id
		subscription, assignment := g.classicBytes(m)
		value.Members = append(value.Members, kmsg.GroupMetadataValueMember{
			MemberID: m.id, ClientID: m.client, ClientHost: host, Subscription: subscription, Assignment: assignment,
			SessionTimeoutMillis: sessionTimeoutMillis, RebalanceTimeoutMillis: rebalanceTimeoutMillis,
		})
	}
	key := kmsg.GroupMetadataKey{Version: 2, Group: groupName}
	log.write(g.at, key.AppendTo(nil), value.AppendTo(nil))
}

func (g generation) classicBytes(m *member) (subscription, assignment []byte) {
	metadata := kmsg.ConsumerMemberMetadata{Topics: []string{m.topic}}
	var assigned kmsg.ConsumerMemberAssignment
	if partitions := g.assigned[m]; len(partitions) > 0 {
		assigned.Topics = []kmsg.ConsumerMemberAssignmentTopic{{Topic: m.topic, Partitions: partitions}}
	}
	return metadata.AppendTo(nil), assigned.AppendTo(nil)
}

func (b *broker) writeEpoch(log *partition, previous, g generation) {
	for _, m := range previous.members {
		if m.leaves == g.at {
			log.write(g.at, recordKey(memberRecord, groupName, m.id), nil)
		}
	}
	for _, m := range g.members {
		if m.joins == g.at {
			log.write(g.at, recordKey(memberRecord, groupName, m.id), memberValue(m))
		}
	}
	epoch := kbin.AppendInt32([]byte{0, 0}, g.number)
	log.write(g.at, recordKey(epochRecord, groupName), append(epoch, 0))
	for _, m := range g.members {
		log.write(g.at, recordKey(targetRecord, groupName, m.id), targetValue(b.topicIDs[m.topic], g.assigned[m]))
	}
}

func recordKey(recordType int16, names ...string) []byte {
	key := kbin.AppendInt16(nil, recordType)
	for _, name := range names {
		key = kbin.AppendString(key, name)
	}
	return key
}

func memberValue(m *member) []byte {
	value := []byte{0, 0, 0, 0} // version 0, no instance ID, no rack
	value = kbin.AppendCompactString(value, m.client)
	value = kbin.AppendCompactString(value, host)
	value = kbin.AppendCompactArrayLen(value, 1)
	value = kbin.AppendCompactString(value, m.topic)
	value = append(value, 0) // no pattern
	value = kbin.AppendInt32(value, rebalanceTimeoutMillis)
	return append(value, 0, 0) // no assignor, no tags
}

func targetValue(topicID [16]byte, partitions []int32) []byte {
	value := kbin.AppendCompactArrayLen([]byte{0, 0}, 1)
	value = kbin.AppendUuid(value, topicID)
	value = kbin.AppendCompactArrayLen(value, len(partitions))
	for _, p := range partitions {
		value = kbin.AppendInt32(value, p)
	}
	return append(value, 0, 0) // no tags
}
