package prom

// Series that are known in advance start at 0. Prometheus sees no increase in a series that starts at 1, so
// an alert would miss a process's first dead-letter record.
//
// These are strings instead of the constants of package member, so that a new kind does not make this module
// require a newer library. A test in package member compares them.
var (
	kinds = []string{
		"joining", "syncing", "elected", "isolated", "vetoed", "fallback", "planned", "assigned", "leading",
		"lead-failed", "lead-done", "load-unknown", "load-rebalance", "load-proposal", "oversized", "resigned", "lead-returned", "leaderless", "led", "lost",
		"data-dropped", "unattached", "closed", "waiting", "revoked", "abandoned", "handler-failed", "produce-failed", "skipped",
		"dead-lettered", "dead-letter-topic", "partition-stopped", "stalled", "blocked", "held-up", "recovered", "fenced",
		"acknowledged", "retry-later", "retry-topic", "commit-failed", "fetch-failed", "out-of-range", "recreated",
	}
	causes = []string{
		follower,
		"first", "joined", "left", "restarted", "subscription", "traits", "topic", "revoked", "warmed-up", "forced", "paused", "resumed", "unknown",
	}
	outcomes = []string{"handled", "skipped", "dead-lettered"} // of finished records
)

// follower is the cause label of rebalances that another member led.
const follower = "follower"

// beginAtZero creates the series of all kinds and causes.
func (m *Metrics) beginAtZero() {
	for _, kind := range kinds {
		m.events.WithLabelValues(kind)
	}
	for _, cause := range causes {
		m.rebalances.WithLabelValues(cause)
	}
}

// topicAtZero creates the series of a topic before its first record is handled.
func (m *Metrics) topicAtZero(topic string) {
	for _, outcome := range outcomes {
		m.records.WithLabelValues(topic, outcome)
	}
	m.retries.WithLabelValues(topic)
}
