// Package examples holds small programs, one in each folder, to be copied and changed.
// Begin with consume. The others show what the leader of a group is good for, and
// the pages in docs/library link to them.
//
// They look for a cluster at localhost:9092, or at -brokers, and the topic has to exist;
// `go run ./examples/broker` starts one in memory that has it. `go run ./examples/NAME -help`
// lists the flags.
package examples
