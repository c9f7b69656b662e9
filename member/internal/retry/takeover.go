package retry

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/request"
)

// StartOffsets returns where retry partitions start if the group has no commit for them: where Spring
// Kafka stopped, or else at their first record, even if the group starts at the end of its other topics.
func (w *Writer) StartOffsets(ctx context.Context, parts []kgox.TopicPartition) (map[kgox.TopicPartition]kgo.Offset, error) {
	starts := make(map[kgox.TopicPartition]kgo.Offset, len(parts))
	byTopic := make(map[string][]int32)
	for _, tp := range parts {
		starts[tp] = kgo.NewOffset().AtStart()
		byTopic[tp.Topic] = append(byTopic[tp.Topic], tp.Partition)
	}
	if w.cfg.Suffix == "" { // the default names are not Spring's
		return starts, nil
	}
	for topic, numbers := range byTopic {
		// If a listener has a groupId or id, Spring appends the retry topic's suffix to it; see
		// SuffixingRetryTopicNamesProvider.getGroupId.
		group := w.cfg.Group + strings.TrimPrefix(topic, w.cfg.Lookup(topic).Source)
		offsets, err := w.committedBy(ctx, group, topic, numbers)
		switch {
		case errors.Is(err, kerr.GroupIDNotFound):
		case request.IsRejected(err):
			w.logger.Warn("a retry topic is consumed from its first record; to continue where Spring Kafka stopped, allow DESCRIBE on its group before the first start",
				"group", w.cfg.Group, "topic", topic, "springGroup", group, "err", err)
		case err != nil:
			return nil, fmt.Errorf("cannot read the offsets of group %q, under which Spring Kafka commits retry topic %q: %w", group, topic, err)
		}
		for _, number := range numbers {
			if offset, ok := offsets[kgox.TP(topic, number)]; ok {
				starts[kgox.TP(topic, number)] = kgo.NewOffset().At(offset)
			}
		}
	}
	return starts, nil
}

// committedBy returns the offsets that another group has committed for partitions of one topic.
func (w *Writer) committedBy(ctx context.Context, group, topic string, numbers []int32) (map[kgox.TopicPartition]int64, error) {
	ctx, cancel := context.WithTimeout(ctx, w.settings.Session)
	defer cancel()
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: numbers}}
	resp, err := req.RequestWith(ctx, w.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	offsets := make(map[kgox.TopicPartition]int64)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode == 0 && p.Offset >= 0 {
				offsets[kgox.TP(t.Topic, p.Partition)] = p.Offset
			}
		}
	}
	return offsets, nil
}
