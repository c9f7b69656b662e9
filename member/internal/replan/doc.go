// Package replan decides when uneven load justifies a rebalance, and weighs partitions
// by consumer lag if the user supplies no weights. member.LoadPolicy has the settings.
//
// A [Watch] does no I/O and reads no clock; its owner feeds it one check at a time.
// [Lag] sends requests, and keeps the end offsets that they returned.
//
// # Lag as a weight
//
// The baseline keeps a small backlog from moving partitions. It is the average number of records that a partition
// received in the last 30 s, but at least 10. The leader determines the age of records by sampling the end offsets every
// 10 s, and uses record timestamps for its first 30 s. In a retry topic, age counts from the end of the delay.
package replan
