// Package retry implements retry topics, the dead-letter topic and the replay topic.
//
// [Config] derives the topic names and does no I/O. Records from a retry or replay
// topic are restored to their original topic and timestamp, with a negative partition
// that identifies where they came from. A [Writer] creates and checks the topics, and
// writes failed records to them with its own client and acks=all. It writes nothing to a
// topic whose configs would discard the records, and subscribes the member to other
// retry topics in which the group has pending retries.
//
// For a dead-letter record that is too large, the Writer tries the highest compression, then omits the error text, and
// finally all added headers, with a warning because groupctl cannot replay it. If a topic's leader hangs, a write waits
// until Kafka has elected another, and usually up to 20 s longer.
//
// The package decides nothing about failures. The caller chooses what to write and
// how often to try, and counts a record as handled only after a successful write.
// Names and headers are stored formats, shared with Spring Kafka and groupctl.
package retry
