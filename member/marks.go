package member

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// marks are what a Member knows of the marks of its group.
type marks struct {
	mu      sync.Mutex
	highest int64
	read    map[topicPartition]*partition // whose marks were read when they were assigned
}

func (k *marks) raise(to int64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.highest = max(k.highest, to)
}

// readMarks reads the marks of partitions that are about to be committed for the first time, so
// that the commit does not wipe them out. A coordinator that refuses to tell them holds up no commit.
func (m *Member) readMarks(ctx context.Context, parts map[topicPartition]*partition) error {
	k := &m.marks
	byTopic := make(map[string][]int32)
	k.mu.Lock()
	for tp, p := range parts {
		if k.read[tp] != p {
			byTopic[tp.topic] = append(byTopic[tp.topic], tp.partition)
		}
	}
	k.mu.Unlock()
	if len(byTopic) == 0 {
		return nil
	}
	offsets, err := fetchMarks(ctx, m.client, m.cfg.Group, offsetFetchTopics(byTopic))
	if isRefusal(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot fetch the committed offsets: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	k.mu.Lock()
	defer k.mu.Unlock()
	read := make(map[topicPartition]*partition)
	for tp, p := range m.partitions {
		if k.read[tp] == p || parts[tp] == p {
			read[tp] = p
		}
	}
	k.read = read
	for _, topic := range offsets {
		for _, p := range topic.Partitions {
			_, mark := parseMark(p.Metadata)
			k.highest = max(k.highest, mark)
		}
	}
	return nil
}

func offsetFetchTopics(byTopic map[string][]int32) []kmsg.OffsetFetchRequestGroupTopic {
	var topics []kmsg.OffsetFetchRequestGroupTopic
	for name, partitions := range byTopic {
		topic := kmsg.NewOffsetFetchRequestGroupTopic()
		topic.Topic, topic.Partitions = name, partitions
		topics = append(topics, topic)
	}
	return topics
}

// write puts the mark into a commit.
func (k *marks) write(req *kmsg.OffsetCommitRequest) {
	k.mu.Lock()
	metadata := formatMark(req.MemberID, max(k.highest, int64(req.Generation)))
	k.mu.Unlock()
	for i := range req.Topics {
		for j := range req.Topics[i].Partitions {
			req.Topics[i].Partitions[j].Metadata = &metadata
		}
	}
}

// noteTerm has the number of a term outlive the group before the term begins: a later one would not
// be above it if nobody committed after it, and the group began anew. It tries for two sessions, in
// which a member that is cut off has lost its lease. waits is called if a commit is under way.
func (m *Member) noteTerm(t *term, waits func()) {
	if !closed(m.ready) {
		waits()
	}
	if <-m.ready; m.client == nil {
		return
	}
	m.marks.raise(t.Fence().Number)
	for end := time.Now().Add(2 * m.settings.session); t.ctx.Err() == nil && time.Now().Before(end); {
		if !m.committing.TryLock() {
			waits()
			m.committing.Lock()
		}
		done := m.commitNumber(t)
		m.committing.Unlock()
		if done {
			return
		}
		sleep(t.ctx, m.settings.interval/10)
	}
}

// commitNumber commits an offset of this member once more, with the number of t as its mark, and
// reports whether that is done or cannot be. The member may not have its partitions yet, so the
// plan tells which they are, and the generation of that plan that they still are. No other commit
// may be under way.
func (m *Member) commitNumber(t *term) bool {
	ctx, cancel := context.WithTimeout(t.ctx, m.settings.session/3)
	defer cancel()
	m.mu.Lock()
	m.cancelCommit = cancel
	m.mu.Unlock()
	generation, topics := m.hooks.planned(t)
	if len(topics) == 0 {
		return generation >= 0
	}
	offsets, err := fetchMarks(ctx, m.client, m.cfg.Group, topics)
	if err != nil {
		return isRefusal(err)
	}
	topic, p := firstCommitted(offsets)
	if p == nil {
		return true // there is nothing to note it with
	}
	metadata := ""
	if p.Metadata != nil {
		metadata = *p.Metadata
	}
	one := kmsg.NewOffsetCommitRequestTopicPartition()
	one.Partition, one.Offset, one.LeaderEpoch = p.Partition, p.Offset, p.LeaderEpoch
	one.Metadata = new(memberbytes.RestoreNotes(t.Member, metadata, t.Fence().Number))
	of := kmsg.NewOffsetCommitRequestTopic()
	of.Topic, of.Partitions = topic, append(of.Partitions, one)
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Generation, req.MemberID = m.cfg.Group, generation, t.Member
	if m.settings.instance != "" {
		req.InstanceID = &m.settings.instance
	}
	req.Topics = append(req.Topics, of)
	coordinator, err := loadedCoordinator(ctx, m.client, m.cfg.Group)
	if err != nil {
		return false
	}
	answer, err := m.client.Broker(int(coordinator)).Request(ctx, commitByName{req})
	if err == nil {
		resp := answer.(*kmsg.OffsetCommitResponse)
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return false
		}
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	t.noted = err == nil
	return t.noted || isRefusal(err)
}

// firstCommitted returns the first partition with a committed offset, nil if there is none.
func firstCommitted(offsets []kmsg.OffsetFetchResponseGroupTopic) (topic string, p *kmsg.OffsetFetchResponseGroupTopicPartition) {
	for _, t := range offsets {
		for i := range t.Partitions {
			if p := &t.Partitions[i]; p.Offset >= 0 && p.ErrorCode == 0 {
				return t.Topic, p
			}
		}
	}
	return "", nil
}

// isRefusal reports whether the coordinator will not do what it was asked for, however often,
// although the member is in the group.
func isRefusal(err error) bool {
	refusal, ok := errors.AsType[*kerr.Error](err)
	return ok && !refusal.Retriable && !outOfGroup(err) && !errors.Is(err, kerr.RebalanceInProgress)
}

// commitByName keeps to the versions of OffsetCommit that have topics by name.
type commitByName struct{ *kmsg.OffsetCommitRequest }

// MaxVersion implements [kmsg.Request].
func (commitByName) MaxVersion() int16 { return 9 }

// markTerm notes the number of a term that began when this member had no offset: it commits one once
// more as soon as it has a partition with one, because there may be nothing else to commit.
func (m *Member) markTerm(t *term) {
	for !t.noted && t.over() == nil && !m.commitMark(t.ctx) {
		sleep(t.ctx, m.settings.interval)
	}
}

// commitMark commits the offset of one partition again, with the newest mark, and reports whether
// that succeeded.
func (m *Member) commitMark(ctx context.Context) (done bool) {
	m.committing.Lock()
	defer m.committing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, m.settings.session)
	defer cancel()
	m.mu.Lock()
	m.cancelCommit = cancel
	parts := m.list()
	m.mu.Unlock()
	sortPartitions(parts)
	for _, p := range parts {
		p.mu.Lock()
		committed, ok := p.committed, p.phase == open && !p.deleted && p.committed.Offset >= 0
		p.mu.Unlock()
		if !ok {
			continue
		}
		ctx = m.beforeCommit(ctx, p)
		offsets := map[string]map[int32]kgo.EpochOffset{p.topic: {p.partition: committed}}
		m.client.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse, err error) {
			done = err == nil && len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) == 1 && resp.Topics[0].Partitions[0].ErrorCode == 0
		})
		return done
	}
	return false
}
