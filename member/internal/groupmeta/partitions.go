package groupmeta

import (
	"cmp"
	"slices"

	"github.com/groupkit/groupkit/assign"
)

// List converts kgo's form of a set of partitions to the sorted form of package assign.
func List(from map[string][]int32) []assign.TopicPartitions {
	list := make([]assign.TopicPartitions, 0, len(from))
	for topic, partitions := range from {
		if len(partitions) > 0 {
			list = append(list, assign.TopicPartitions{Topic: topic, Partitions: slices.Sorted(slices.Values(partitions))})
		}
	}
	slices.SortFunc(list, func(l, r assign.TopicPartitions) int { return cmp.Compare(l.Topic, r.Topic) })
	return list
}

// Sorted returns list in the order of assign.Assignment. It copies only if list is in another order.
func Sorted(list []assign.TopicPartitions) []assign.TopicPartitions {
	for i := range list {
		topicOutOfOrder := i > 0 && list[i-1].Topic >= list[i].Topic
		if topicOutOfOrder || !slices.IsSorted(list[i].Partitions) {
			one := assign.Assignment{"": list}.Clone()
			one.Sort()
			return one[""]
		}
	}
	return list
}

// Contains reports whether list includes a partition.
func Contains(list []assign.TopicPartitions, topic string, n int32) bool {
	return slices.ContainsFunc(list, func(tp assign.TopicPartitions) bool {
		return tp.Topic == topic && slices.Contains(tp.Partitions, n)
	})
}

// Subset reports whether all includes every partition of some. Both must be sorted.
func Subset(some, all []assign.TopicPartitions) bool {
	for _, tp := range some {
		for len(all) > 0 && all[0].Topic < tp.Topic {
			all = all[1:]
		}
		if len(all) == 0 || all[0].Topic != tp.Topic {
			return false
		}
		rest := all[0].Partitions
		for _, p := range tp.Partitions {
			at, found := slices.BinarySearch(rest, p)
			if !found {
				return false
			}
			rest = rest[at+1:]
		}
	}
	return true
}

// Without returns a copy of list without the partitions for which drop returns true.
func Without(list []assign.TopicPartitions, drop func(topic string, partition int32) bool) []assign.TopicPartitions {
	kept := make([]assign.TopicPartitions, 0, len(list))
	for _, tp := range list {
		partitions := slices.DeleteFunc(slices.Clone(tp.Partitions), func(p int32) bool { return drop(tp.Topic, p) })
		if len(partitions) > 0 {
			kept = append(kept, assign.TopicPartitions{Topic: tp.Topic, Partitions: partitions})
		}
	}
	return kept
}

// Equal is slices.Equal with a shortcut for the lists that a Reader shares.
func Equal[E comparable](a, b []E) bool { return Identical(a, b) || slices.Equal(a, b) }

// Identical reports whether a and b are the same non-empty slice.
func Identical[T any](a, b []T) bool {
	return len(a) > 0 && len(a) == len(b) && &a[0] == &b[0]
}
