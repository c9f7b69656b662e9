// Package soak runs members as child processes on a real Kafka, and kills, pauses and partitions
// them. A ledger outside the processes checks that terms never overlap and that no record is lost.
//
// The tests of this package need a cluster only under `make soak` and `make full`. The exported
// scenarios are for the tests of suite/features, on its own clusters. A test binary that runs a
// scenario must call [ProcessMain].
package soak
