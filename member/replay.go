package member

import (
	"regexp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// Origin returns a record's original topic, partition and offset. These differ
// from the record's own fields if it came through a retry topic
// (Config.RetryDelays), or was replayed from the dead-letter topic
// (Config.ReplayTopic). The result is the same for every delivery, so it can
// serve as an idempotency key.
func Origin(record *kgo.Record) (topic string, partition int32, offset int64) {
	if isRetryPlace(record.Partition) {
		if retry, ok := memberbytes.ReadRetry(record.Headers); ok && retry.Partition >= 0 && retry.Offset >= 0 {
			return retry.Topic, retry.Partition, retry.Offset
		}
		return record.Topic, record.Partition, record.Offset
	}
	replay, ok := memberbytes.ReadReplay(record.Headers)
	restored := record.Partition < 0 && record.Topic == replay.Topic
	if !ok || !restored && record.Topic != replay.To || replay.Partition < 0 || replay.Offset < 0 {
		return record.Topic, record.Partition, record.Offset
	}
	return replay.Topic, replay.Partition, replay.Offset
}

// restoreReplayed gives records of ReplayTopic the topic and the timestamp that they had first. Their
// partition becomes negative: a program that notes how far it is in each partition would take the
// offset that they had first for one that it has handled.
func restoreReplayed(records []*kgo.Record) {
	for _, r := range records {
		replay, ok := memberbytes.ReadReplay(r.Headers)
		if !ok || replay.To != r.Topic {
			continue
		}
		r.Topic, r.Partition = replay.Topic, -1-r.Partition
		if replay.Time >= 0 {
			r.Timestamp = time.UnixMilli(replay.Time)
		}
	}
}

// placeOf returns the partition that a record names by its topic and partition.
func (m *Member) placeOf(topic string, number int32) topicPartition {
	if len(m.cfg.RetryDelays) > 0 && isRetryPlace(number) {
		m.mu.Lock()
		names := slices.Concat(m.cfg.Topics, m.formerRetries)
		m.mu.Unlock()
		for _, name := range names {
			partition := (-1 - number) & (1<<placeBits - 1)
			if t := m.cfg.asRetryTopic(name); t != nil && t.origin == topic && t.place(partition) == number {
				return topicPartition{name, partition}
			}
		}
	}
	if number < 0 && m.cfg.ReplayTopic != "" {
		return topicPartition{m.cfg.ReplayTopic, -1 - number} // see restoreReplayed
	}
	return topicPartition{topic, number}
}

// withReplays returns the topics to consume, or patterns, with the ReplayTopic and the retry topics.
func (cfg *Config) withReplays() []string {
	topics := slices.Clone(cfg.Topics)
	for _, retry := range cfg.retryTopics() {
		if !slices.Contains(topics, retry.name) {
			topics = append(topics, retry.name)
		}
	}
	if cfg.ReplayTopic == "" || slices.Contains(cfg.Topics, cfg.ReplayTopic) {
		return topics
	}
	topic := cfg.ReplayTopic
	if slices.ContainsFunc(cfg.Client, func(opt kgo.Opt) bool { return optionName(opt) == "ConsumeRegex" }) {
		topic = "^" + regexp.QuoteMeta(topic) + "$"
	}
	return append(topics, topic)
}
