// Package emulator serves an emulated multi-broker Kafka cluster in this process, for `groupctl demo`
// and examples/broker. Each broker is a proxy in front of one shared kfake broker:
//
//	client ──► proxy of broker N ──► kfake: records, groups, offsets
//	                 │
//	                 ├─ Metadata, FindCoordinator, DescribeQuorum and the like: from the caller's Metadata
//	                 └─ JoinGroup, SyncGroup: one leader per group, recorded in __consumer_offsets
//
// The cluster elects group leaders, but no controller or partition leader. To emulate a failover, the
// caller stops a broker with [Cluster.Stop] and publishes the result with [Cluster.SetMetadata].
//
// Limits: replicas share one log, so records that an unclean election would lose stay readable. A
// former partition leader still serves clients until they refresh their metadata. __consumer_offsets
// holds the rebalances of classic groups, but no offset commits. A write does not wait for the in-sync
// replicas, so it succeeds even if one of them is stopped.
package emulator
