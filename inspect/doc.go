// Package inspect reports the leaders in a Kafka cluster: group coordinators, the controller,
// partition leaders and group leaders. It also describes groups and their consumer lag.
//
//	in := inspect.New(client)
//	answer, err := in.Coordinators(ctx, "orders", "billing")
//
// The package is read-only. It never creates a topic, moves a leader or changes a group, unless you
// opt in with [CreateInternalTopics].
//
// # Where to start
//
// [New] creates an Inspector from your kgo client. Most programs need only a few of its methods:
//
//   - [Inspector.Coordinators] finds the broker that coordinates a group.
//   - [Inspector.Controller] finds the active controller.
//   - [Inspector.Partitions] returns the leader and the replicas of each partition.
//   - [Inspector.Brokers] lists the brokers.
//   - [Inspector.Groups] returns groups with their members and leader. Finding the leader can be slow.
//   - [Inspector.DescribeGroups] can skip that search, or add the lag; see [GroupDetails].
//   - [Inspector.WaitCaughtUp] waits until a group has committed the records that its topics hold now.
//   - [Inspector.Explain] diagnoses why a group keeps rebalancing or makes no progress.
//   - [Inspector.Watch] streams elections and rebalances as they happen.
//   - [Inspector.Predict] says whether a broker may fail or restart, and predicts the new leaders.
//   - [Inspector.OffsetsLoad] shows which groups load the coordinators.
//
// # Partial results
//
// Methods return an [Answer] and an error. The error is non-nil only if there is no result at all:
// no broker responded, the context was done before the first response, or an argument is
// invalid. In that case the error is a [Problem], and also appears first in [Answer.Errors].
// The exception is [Inspector.WaitCaughtUp], which returns an error unless the group has caught up.
//
// Otherwise the Answer holds whatever could be read. [Answer.Errors] lists the requested data that
// is missing, and [Answer.Warnings] lists caveats about the data that is present. An unknown field
// is nil (null in JSON), never -1 or a guess. A nil slice is unknown, and an empty slice is known
// to be empty.
//
// If you name groups or topics, the results are in that order, without duplicates. If you name
// none, the results are sorted by name.
//
// # Timeouts
//
// Methods return promptly when their context is done. If the client has a custom dialer, its
// connections must support deadlines.
//
// If a method needs several requests, each step gets a share of the remaining time. If a broker
// hangs, the other steps can still return their data. Set a deadline on the context. Without one,
// each step times out after 30 seconds, including its retries.
//
// # Freshness
//
// Leaders are read with direct requests that bypass the client's metadata cache, so a recent leader
// change is visible at once. Brokers can still disagree while the result of an election propagates.
//
// # Untrusted input
//
// All data from brokers and group members is untrusted. Names, member metadata and log records are
// bounded and decoded one at a time, so malformed data causes no panic and does not affect other
// rows. The caller configures the client, including TLS, credentials and response size limits.
//
// An Inspector is safe for concurrent use.
package inspect
