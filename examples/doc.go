// Package examples holds small programs, one per folder, to copy and adapt. Start with quickstart,
// which has a custom assignor and a leader hook, or consume, which is a minimal consumer.
// See sink for batches that span partitions, and stateful for exact per-partition state in
// PostgreSQL. outbox is a leader's job that relays a PostgreSQL table to a topic. These two are
// separate modules: run them as in `go -C examples/stateful run .`.
// sharded forwards HTTP requests to the member that owns a key, and standby keeps a second copy of
// each partition's state for a fast failover.
//
// The programs connect to localhost:9092, or to the address in -brokers, and their topics must
// exist. `go run ./examples/broker` serves an emulated cluster with those topics, and `make kafka` a
// real one. `go run ./examples/NAME -help` lists a program's flags.
package examples
