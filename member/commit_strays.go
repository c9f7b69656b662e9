package member

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A stray is a commit that was sent on a connection which the client then gave up. It may still
// arrive, after later ones, and Kafka keeps the offset that comes last.
const (
	strayLife = 15 * time.Minute // about as long as TCP tries on Linux
	strayLook = 30 * time.Second // between two looks whether one has arrived
)

// findStrays reports whether a stray has replaced what was committed of one of the partitions, which then
// has to be committed again. It asks the coordinator, because a commit on suspicion could give an old
// position to a topic that was created anew.
func (m *Member) findStrays(ctx context.Context, parts []*partition) (found bool) {
	if last := m.lastStray.Load(); last == nil || time.Since(*last) > strayLife || len(parts) == 0 {
		return false
	}
	m.eachStored(ctx, parts, func(p *partition, stored kmsg.OffsetFetchResponseGroupTopicPartition) {
		id, _ := m.client.GroupMetadata()
		if by, _ := parseMark(stored.Metadata); by == id && p.correctCommitted(stored) {
			found = true
		}
	})
	return found
}

// eachStored calls f with the offset that the coordinator has for each partition, while no commit is in
// flight. It does nothing if the coordinator does not respond.
func (m *Member) eachStored(ctx context.Context, parts []*partition, f func(*partition, kmsg.OffsetFetchResponseGroupTopicPartition)) {
	m.committing.Lock()
	defer m.committing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, m.settings.session/3)
	defer cancel()
	m.mu.Lock()
	m.cancelCommit = cancel
	m.mu.Unlock()

	of, byTopic := make(map[topicPartition]*partition), make(map[string][]int32)
	for _, p := range parts {
		of[p.topicPartition] = p
		byTopic[p.topic] = append(byTopic[p.topic], p.partition)
	}
	offsets, err := fetchMarks(ctx, m.client, m.cfg.Group, offsetFetchTopics(byTopic))
	if err != nil {
		return
	}
	for _, topic := range offsets {
		for _, stored := range topic.Partitions {
			if p := of[topicPartition{topic.Topic, stored.Partition}]; p != nil {
				f(p, stored)
			}
		}
	}
}

// correctCommitted takes over the offset that the coordinator has, and reports whether it is another
// than the member took for committed.
func (p *partition) correctCommitted(stored kmsg.OffsetFetchResponseGroupTopicPartition) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if stored.ErrorCode != 0 || stored.Offset < 0 || p.committed.Offset < 0 || stored.Offset == p.committed.Offset {
		return false
	}
	p.committed = kgo.EpochOffset{Epoch: stored.LeaderEpoch, Offset: stored.Offset}
	return true
}
