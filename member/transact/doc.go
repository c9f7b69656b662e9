// Package transact copies records from Kafka to Kafka exactly once. Under
// read_committed, the output of each input record appears once. The exception is a fault
// of Kafka 4.4.0, which repeats output if its transaction aborts while the output
// partition has no leader. Each output partition keeps the order of each input partition.
//
// Each input partition has its own producer and transactions. A slow partition
// therefore holds up no other, and a graceful rebalance aborts no transaction. A busy
// member paces its transactions; see [Config].
//
// If the transform is slow, its output is committed every second. On a backlog, a
// transaction collects records for up to 3 s, and is limited by the partition's share of
// Config.BufferBytes. Raise that for larger transactions, of up to 16 MiB of output.
// The copy of the output takes memory in addition to the buffer.
//
// After a partition moves, processing resumes later than with kgo's own transactions,
// because the new owner first connects a producer and fences the previous owner's. Check
// your cluster's limits on connections and logins per second.
//
// # The second group
//
// A transaction commits the partition's next offset to a group without members,
// named GROUP.transact. The member commits to its own group as usual, which trails
// by up to Config.CommitInterval. A new owner fences the previous one through the
// partition's transactional ID, GROUP.transact/TOPIC/PARTITION, and then resumes
// from the higher of the two offsets. It ignores an offset in the second group that
// was copied from another cluster, or that a tool set past the log end.
//
// # Failures
//
// A transaction that fails is aborted, and retried with a new producer until it
// succeeds. If its result is unknown, the offset in the second group decides. Such
// retries emit member.EventHandlerFailed, but do not count toward Config.Attempts,
// so an outage never causes a record to be skipped or dead-lettered. A failure
// quarters the size of the partition's transactions, and a quick success doubles it.
//
// Before transaction version 2 (KIP-890), a delayed request could become part of the
// next transaction, so the producer is also replaced after it has resent one.
//
// An error of the [Transform] affects only its record, as with [member.Each]. If
// the brokers reject its output as too large or invalid, that is a
// [member.Permanent] error of the record.
//
// Dead letters are written outside the transaction, at least once. After a crash,
// a dead-lettered record may be transformed again, and may then succeed.
//
// If the input topic is deleted, the transaction is aborted, and Config.OnRecreated
// applies. Older brokers identify a topic only by name in an offset commit. With
// those, the member first finishes the old topic's queued records.
package transact
