package poll

import (
	"hash/maphash"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// healthyTopics recognizes the topics that are healthy and the same as in the previous response.
// On a large cluster that is nearly all of them, and converting them would double a poll's memory.
//
// Other topics matter even if they are the same: the ELR of a degraded partition may still have to
// be read, and a leaderless partition's pending election depends on the live brokers.
type healthyTopics struct {
	hash maphash.Hash
	sums map[string]uint64
}

// unchanged records a response, and returns the healthy topics that it repeats.
func (h *healthyTopics) unchanged(resp *kmsg.MetadataResponse) map[string]bool {
	before := h.sums
	same := map[string]bool{}
	h.sums = make(map[string]uint64, len(before))
	for _, topic := range resp.Topics {
		if sum, healthy := h.sum(topic); healthy {
			previous, known := before[*topic.Topic]
			h.sums[*topic.Topic], same[*topic.Topic] = sum, known && previous == sum
		}
	}
	return same
}

// sum adds up the hashes of the partitions, because the protocol does not fix their order.
func (h *healthyTopics) sum(topic kmsg.MetadataResponseTopic) (sum uint64, healthy bool) {
	sum = maphash.Comparable(h.hash.Seed(), topic.TopicID)
	for _, p := range topic.Partitions {
		if p.Leader < 0 || len(p.ISR) != len(p.Replicas) || len(p.OfflineReplicas) > 0 {
			return 0, false
		}
		h.hash.Reset()
		maphash.WriteComparable(&h.hash, [...]int32{p.Partition, p.Leader, p.LeaderEpoch, int32(len(p.Replicas))})
		for i, replica := range p.Replicas {
			maphash.WriteComparable(&h.hash, [...]int32{replica, p.ISR[i]})
		}
		sum += h.hash.Sum64()
	}
	return sum, topic.Topic != nil && topic.ErrorCode == 0
}
