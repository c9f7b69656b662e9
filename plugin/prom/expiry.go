package prom

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/groupkit/groupkit/member"
)

// topicExpiry is how long the series of a topic outlast its use, so that every scraper sees their last values.
// Without a limit, a pattern over short-lived topics would add series until the process restarts.
const topicExpiry = time.Hour

// expireTopics deletes the series of topics of which the member has neither owned a partition nor handled a
// record for topicExpiry.
func (m *Metrics) expireTopics(partitions []member.PartitionStatus) {
	owned := make(map[string]bool)
	for _, p := range partitions {
		owned[p.Topic] = true
	}
	now := time.Now()

	m.mu.Lock()
	defer m.mu.Unlock()
	for key, value := range m.topics.Range {
		topic, shards := key.(string), value.(*topicShards)
		if shards.takeUsed() || owned[topic] {
			shards.usedAt = now
		}
		if now.Sub(shards.usedAt) < topicExpiry {
			continue
		}
		m.topics.Delete(topic)
		label := prometheus.Labels{"topic": topic}
		m.waited.DeletePartialMatch(label)
		m.handled.DeletePartialMatch(label)
		m.records.DeletePartialMatch(label)
		m.retries.DeletePartialMatch(label)
	}
}

// takeUsed reports whether a handler call has ended since the previous call.
func (t *topicShards) takeUsed() (used bool) {
	for i := range t.shards {
		s := &t.shards[i]
		s.mu.Lock()
		used = used || s.used
		s.used = false
		s.mu.Unlock()
	}
	return used
}
