package watch

import "slices"

// Eligible records the eligible leader replicas (ELR) of partitions, which help the Differ find the
// cause of later elections. Metadata responses lack the ELR, so request it separately for each
// partition for which [Partition.Degraded] is true. Eligible ignores a partition whose leader,
// leader epoch or ISR differs from the last poll.
func (d *Differ) Eligible(partitions []Partition) {
	for _, p := range partitions {
		topic := d.topics[p.Topic]
		if topic == nil {
			continue
		}
		stored := topic.find(p.Partition)
		if stored == nil {
			continue
		}
		if known := stored.partition(p.Topic, topic.lastID); isSame(known, p) {
			known.ELR, known.LastKnownELR = p.ELR, p.LastKnownELR
			*stored = stateOf(known)
		}
	}
}

// isSame compares the fields that matter to elections.
func isSame(a, b Partition) bool {
	return a.TopicID == b.TopicID && equal(a.LeaderEpoch, b.LeaderEpoch) && equal(a.Leader, b.Leader) && slices.Equal(a.ISR, b.ISR)
}
