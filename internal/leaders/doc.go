// Package leaders finds out who leads a partition, for both the member and the inspector.
//
// A KRaft broker that loses its controller is fenced, but never learns that. It keeps serving its old metadata, and
// keeps responding as the leader of its partitions. A [Survey] therefore sends the same request to several brokers,
// and selects the response with the highest leader epochs.
//
// All brokers apply the same metadata changes in the same order. So a response with a higher epoch for one partition
// is at least as recent for all others, and responses need no merging.
package leaders
