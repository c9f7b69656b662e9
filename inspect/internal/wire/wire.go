package wire

import (
	"cmp"
	"encoding/base64"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// Group types.
const (
	TypeClassic  = "classic"
	TypeConsumer = "consumer"
	TypeShare    = "share"
	TypeStreams  = "streams"
)

// EmptyIfNil replaces nil, which would mean unknown, with an empty slice.
func EmptyIfNil[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

// Known returns nil for a negative number, which Kafka uses for unknown.
func Known[T int32 | int64](n T) *T {
	if n < 0 {
		return nil
	}
	return &n
}

// NonEmpty returns nil for an empty string, which Kafka uses for unknown.
func NonEmpty(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// lastTime is the end of the year 9999 in Unix milliseconds. A later time fails JSON encoding, so
// one bogus timestamp would lose the whole result.
const lastTime = 253_402_300_799_999

// TimeOf converts Unix milliseconds to UTC. It returns nil if millis is negative or out of range.
func TimeOf(millis int64) *time.Time {
	if millis < 0 || millis > lastTime {
		return nil
	}
	t := time.UnixMilli(millis).UTC()
	return &t
}

// TimeOrZero is like TimeOf, but returns the zero time instead of nil.
func TimeOrZero(millis int64) time.Time {
	if t := TimeOf(millis); t != nil {
		return *t
	}
	return time.Time{}
}

// NilIfEmpty returns nil if s points to an empty string, which Kafka uses for none.
func NilIfEmpty(s *string) *string {
	if s == nil || *s == "" {
		return nil
	}
	return s
}

// OrEmpty returns *s, or "" if s is nil.
func OrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// TopicID formats a topic ID as Kafka does.
func TopicID(id [16]byte) string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// Partitions collects partitions by topic.
type Partitions map[string][]int32

// Add adds partitions of a topic.
func (t Partitions) Add(topic string, partitions ...int32) {
	t[topic] = append(t[topic], partitions...)
}

// Sorted returns the topics and their partitions, sorted and without duplicates.
func (t Partitions) Sorted() []watch.TopicPartitions {
	rows := make([]watch.TopicPartitions, 0, len(t))
	for _, topic := range SortedKeys(t) {
		partitions := slices.Clone(t[topic])
		slices.Sort(partitions)
		rows = append(rows, watch.TopicPartitions{Topic: topic, Partitions: EmptyIfNil(slices.Compact(partitions))})
	}
	return rows
}

// SortedTopics returns a sorted copy of topics without duplicates. It is never nil.
func SortedTopics(topics []string) []string {
	sorted := slices.Clone(topics)
	slices.Sort(sorted)
	return EmptyIfNil(slices.Compact(sorted))
}

// SortedKeys returns the keys of m in ascending order.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K {
	return slices.Sorted(maps.Keys(m))
}
