package offsetslog

import "unicode/utf16"

// Hash returns the number from which Kafka derives a group's partition of __consumer_offsets.
// It is Java's String.hashCode: s[0]*31^(n-1) + … + s[n-1] over UTF-16 code units, in 32-bit
// arithmetic that wraps. A character outside the basic plane, such as an emoji, counts as two
// units.
//
// The name must be valid UTF-8, as every group's name is.
func Hash(group string) int32 {
	var hash int32
	for _, r := range group {
		if high, low := utf16.EncodeRune(r); high != '\uFFFD' {
			hash = 31*hash + high
			hash = 31*hash + low
		} else {
			hash = 31*hash + r
		}
	}
	return hash
}

// Partition returns the partition of __consumer_offsets whose leader coordinates a group: abs(hash)
// % partitions, like Utils.abs and GroupMetadataManager.partitionFor. partitions is the topic's
// partition count, 50 by default.
//
// As in Kafka, a hash of math.MinInt32 maps to partition 0. If you compute the partition yourself,
// do not replace abs with hash & 0x7fffffff, which gives different results for negative hashes.
//
// It panics if partitions is not positive.
func Partition(group string, partitions int32) int32 {
	if partitions <= 0 {
		panic("inspect: the number of partitions must be positive")
	}
	hash := Hash(group)
	switch {
	case hash == -1<<31:
		hash = 0
	case hash < 0:
		hash = -hash
	}
	return hash % partitions
}
