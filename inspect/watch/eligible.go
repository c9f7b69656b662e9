package watch

import "slices"

// Eligible adds the eligible leader replicas to known partitions whose leader epoch and ISR match.
// It is a separate poll because it needs another request, and only for partitions that are
// [Partition.Degraded].
func (d *Differ) Eligible(partitions []Partition) {
	for _, p := range partitions {
		topic := d.topics[p.Topic]
		if topic == nil {
			continue
		}
		if known := topic.find(p.Partition); known != nil && isSame(*known, p) {
			known.ELR, known.LastKnownELR = p.ELR, p.LastKnownELR
		}
	}
}

// isSame compares the fields that matter to elections.
func isSame(a, b Partition) bool {
	return a.TopicID == b.TopicID && equal(a.LeaderEpoch, b.LeaderEpoch) && equal(a.Leader, b.Leader) && slices.Equal(a.ISR, b.ISR)
}
