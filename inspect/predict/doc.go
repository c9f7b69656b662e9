// Package predict simulates how a Kafka cluster reacts to broker failures, restarts and manual
// leader elections. It reports each partition's new leader and the rule that elects it, the
// partitions that go offline, the coordinators that move, and whether the controller quorum keeps
// its majority. A [Verdict] sums that up as safe, unsafe or unknown.
//
//	outcome, err := predict.Run(cluster, predict.Crash(2, 3), predict.Return(2))
//	fmt.Println(outcome.Verdict)
//
// [Run] applies steps in sequence, and [Roll] simulates a rolling restart.
//
// The model is a pure function of the metadata, with no I/O, clock or randomness.
// inspect.Inspector.Predict runs it on a live cluster.
//
// # Election rules
//
// The rules are those of the KRaft controller in Kafka 4.4 (PartitionChangeBuilder,
// ReplicationControlManager, ClusterControlManager, BrokerHeartbeatManager). A leader that is alive
// and in sync stays. Otherwise the first matching rule applies, with replicas tried in their listed
// order:
//
//	in-sync            the first live replica in the ISR
//	elr                if the ISR is empty: the first live replica in the ELR (KIP-966)
//	last-known-leader  if the ISR and ELR are empty: the last leader, once it is alive (KIP-966)
//	unclean            if the topic allows it: the first live replica
//	no-leader          no rule matches: the partition is offline
//
// Two more rules exist. With "preferred", a preferred election tries the first replica before all
// others. With "no-quorum", the controllers have no majority, so partitions keep their leaders,
// dead or alive. A manual unclean election may use the "unclean" rule even if the topic does not
// allow it.
//
// In ZooKeeper mode, up to Kafka 3.9, the same rules apply except those of KIP-966
// (PartitionLeaderElectionAlgorithms). [Cluster.ELR] is then false, and [Cluster.Voters] is nil.
//
// # Steps
//
//	Crash    The broker is fenced. It leaves every ISR, and joins the ELR where
//	         the ISR falls below the minimum.
//	Stop     Like Crash, but with a controlled shutdown: leaders move while the broker
//	         still serves, and it keeps its place in the ELR when it returns.
//	Return   The broker registers, and loses its place in the ISR and ELR if it crashed.
//	         It is unfenced, offline partitions elect a leader, and it catches up and
//	         joins the ISR of each of its partitions that has a leader.
//
// After each step, the model assumes that replicas catch up if their broker has returned, or their
// partition had no leader in the metadata and now has one. Any other replica that was out of sync
// stays out of sync, also under a new leader. A restart may not repair a replica that lags on a live
// broker, so a verdict that depends on it is [Unknown].
//
// The nodes of one step go down or return simultaneously. The controller still handles them one at
// a time, in an unpredictable order. If that order decides the leader, [Change.Alternatives] lists
// the other possible leaders.
//
// # Limits
//
// The model does not simulate new replication lag, new disk failures, or operator actions other
// than the steps. To simulate the periodic preferred election (auto.leader.rebalance.enable), add
// an [ElectPreferred] step. The next controller is unpredictable, so [Controller.Candidates] lists
// every live voter.
//
// A prediction for a live cluster makes these assumptions:
//
//   - A broker that is already down has crashed.
//   - Without a controller quorum, a controlled shutdown counts as a crash.
//   - A controller node that does not fetch the metadata log for 2 s counts as down.
//   - Topic configs are read from one broker. If they are unknown, or unclean elections depend on
//     that broker's own config, [Change.Alternatives] has the other outcome.
//   - A reassignment in progress does not complete; see [Partition.Reassigning].
//   - The preferred and unclean elections that the controller runs every five minutes are ignored.
//   - If more than four replicas of a partition fail, Change.Alternatives may omit possible
//     leaders.
//   - With ZooKeeper, partition leaders and coordinators are predicted, but not the controller.
package predict
