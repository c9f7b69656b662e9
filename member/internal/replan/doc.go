// Package replan decides when uneven load justifies a rebalance, and weighs partitions
// by consumer lag if the user supplies no weights. member.LoadPolicy documents both.
//
// A [Watch] does no I/O and reads no clock; its owner feeds it one check at a time.
// [Lag] sends requests, and keeps the end offsets that they returned.
package replan
