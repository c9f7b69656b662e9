package member

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startRetryPartitions replaces the start offset of retry partitions for which the group has no commit. They
// start where Spring Kafka stopped, or else at their first record, even if the group starts at the end of its
// other topics.
func (m *Member) startRetryPartitions(ctx context.Context, starts map[*partition]kgo.Offset) error {
	byTopic := make(map[retryTopic][]*partition)
	for p, offset := range starts {
		if p.retries != nil && offset == m.startOffset {
			starts[p] = kgo.NewOffset().AtStart()
			byTopic[*p.retries] = append(byTopic[*p.retries], p)
		}
	}
	if m.cfg.RetrySuffix == "" { // the default names are not Spring's
		return nil
	}
	for topic, parts := range byTopic {
		// If a listener has a groupId or id, Spring appends the retry topic's suffix to it; see
		// SuffixingRetryTopicNamesProvider.getGroupId.
		group := m.cfg.Group + strings.TrimPrefix(topic.name, topic.origin)
		offsets, err := m.committedBy(ctx, group, parts)
		switch {
		case errors.Is(err, kerr.GroupIDNotFound):
		case isRefusal(err):
			m.cfg.Logger.Warn("a retry topic is consumed from its first record; to continue where Spring Kafka stopped, allow DESCRIBE on its group before the first start",
				"group", m.cfg.Group, "topic", topic.name, "springGroup", group, "err", err)
		case err != nil:
			return fmt.Errorf("cannot read the offsets of group %q, under which Spring Kafka commits retry topic %q: %w", group, topic.name, err)
		}
		for _, p := range parts {
			if offset, ok := offsets[p.topicPartition]; ok {
				starts[p] = kgo.NewOffset().At(offset)
			}
		}
	}
	return nil
}

// committedBy returns the offsets that another group has committed for partitions of one topic.
func (m *Member) committedBy(ctx context.Context, group string, parts []*partition) (map[topicPartition]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, m.settings.session)
	defer cancel()
	topic := kmsg.NewOffsetFetchRequestTopic()
	for _, p := range parts {
		topic.Topic, topic.Partitions = p.topic, append(topic.Partitions, p.partition)
	}
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.Topics = group, append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, m.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	offsets := make(map[topicPartition]int64)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Offset >= 0 {
				offsets[topicPartition{t.Topic, p.Partition}] = p.Offset
			}
		}
	}
	return offsets, nil
}
