package member

import "log/slog"

// internalTopics follows Kafka's Topic.INTERNAL_TOPICS.
var internalTopics = []string{"__consumer_offsets", "__share_group_state", "__transaction_state"}

// Any exclusion makes kgo match the patterns itself, and kgo omits all internal topics.
const internalTopicWarning = "a pattern in Config.Topics matches one of Kafka's internal topics, so the handler gets its records; " +
	"narrow the pattern, or exclude the topic with kgo.ConsumeExcludeTopics, after which new topics take up to kgo.MetadataMaxAge to be discovered"

// warnOfInternalTopics warns once if the broker has assigned an internal topic for a pattern.
func (m *Member) warnOfInternalTopics(assigned map[string][]int32) {
	for _, topic := range internalTopics {
		if len(assigned[topic]) > 0 && m.cfg.hasOption("ConsumeRegex") {
			m.internalTopicWarned.Do(func() { m.events.Warn(internalTopicWarning, slog.String("topic", topic)) })
		}
	}
}
