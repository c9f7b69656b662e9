// Package topicpart identifies a partition of a topic, without depending on a Kafka client.
package topicpart

import "cmp"

// An ID identifies a partition.
type ID struct {
	Topic     string
	Partition int32
}

// Of returns the ID of a partition.
func Of(topic string, partition int32) ID { return ID{topic, partition} }

// Compare orders by topic, then by partition.
func (id ID) Compare(other ID) int {
	if id.Topic != other.Topic {
		return cmp.Compare(id.Topic, other.Topic)
	}
	return cmp.Compare(id.Partition, other.Partition)
}
