// Package playground emulates a Kafka cluster in this process, for `groupctl demo` and
// examples/broker. Brokers and members can be stopped to trigger four elections: of the controller,
// a partition leader, a group coordinator and a group leader.
//
// Clients see three to five brokers. Each is a proxy in front of one kfake broker:
//
//	client ──► proxy of broker N ──► kfake: records, groups, offsets
//	                 │
//	                 ├─ Metadata, FindCoordinator, DescribeQuorum and the like: from inspect/predict
//	                 └─ JoinGroup, SyncGroup: one leader per group, recorded in __consumer_offsets
//
// inspect/predict is tested against real clusters, so a failed broker has the same successors as in
// Kafka. The broker session timeout is 1 s, and the members' session timeout 4 s.
//
// [Engine.Do] applies an action, and [Engine.Next] returns the resulting state and events. [Steps]
// defines a guided tour, which [GoOn] advances. [Listen] serves the cluster over TCP. [On] runs the
// members against a real cluster instead, and never stops its brokers.
//
// Limits of the emulation: replicas share one log, so records that an unclean election loses are
// counted but stay readable. A former partition leader still serves clients until they refresh their
// metadata. __consumer_offsets holds the rebalances of classic groups, but no offset commits.
package playground
