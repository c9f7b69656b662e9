package prom

// Series that are known from the start begin at 0. Prometheus sees no increase in one that begins at
// 1, so that an alert would miss the first dead letter of a process.
//
// These are words and not the constants of package member, so that this module needs no newer version
// of the library for a new kind. A test of package member compares them.
var (
	kinds = []string{
		"joining", "syncing", "elected", "isolated", "vetoed", "fallback", "planned", "assigned", "leading",
		"lead-failed", "lead-done", "load-unknown", "load-rebalance", "oversized", "resigned", "lead-returned", "leaderless", "led", "lost",
		"data-dropped", "unattached", "closed", "waiting", "revoked", "abandoned", "handler-failed", "produce-failed", "skipped",
		"dead-lettered", "dead-letter-topic", "partition-stopped", "stalled", "blocked", "held-up", "recovered", "fenced",
		"acknowledged", "retry-later", "retry-topic", "commit-failed", "fetch-failed", "out-of-range", "recreated",
	}
	causes = []string{
		follower,
		"first", "joined", "left", "restarted", "subscription", "traits", "topic", "revoked", "warmed-up", "forced", "paused", "resumed", "unknown",
	}
	outcomes = []string{"handled", "skipped", "dead-lettered"} // of records that are done with
)

// follower stands for the causes of rounds that another member led.
const follower = "follower"

// beginAtZero makes the series of all kinds and causes.
func (m *Metrics) beginAtZero() {
	for _, kind := range kinds {
		m.events.WithLabelValues(kind)
	}
	for _, cause := range causes {
		m.rebalances.WithLabelValues(cause)
	}
}

// topicAtZero makes the series of a topic when its first record is about to be handled.
func (m *Metrics) topicAtZero(topic string) {
	if _, known := m.topics.LoadOrStore(topic, true); known {
		return
	}
	for _, outcome := range outcomes {
		m.records.WithLabelValues(topic, outcome)
	}
	m.retries.WithLabelValues(topic)
}
