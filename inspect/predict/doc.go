// Package predict simulates how a Kafka cluster reacts to broker failures, restarts and manual
// leader elections. It reports each partition's new leader and the rule that elects it, the
// partitions that go offline, the coordinators that move, and whether the controller quorum keeps
// its majority.
//
//	outcome, err := predict.Run(cluster, predict.Crash(2, 3), predict.Return(2))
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
// A preferred election tries the first replica before all others (preferred). A manual unclean
// election may use the unclean rule regardless of the topic's setting. Without a controller
// majority there are no elections (no-quorum), and partitions keep their leaders, dead or alive.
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
// The cluster settles after each step. The replicas of a partition with a new leader, and those on
// returned brokers, are assumed to catch up. A replica that was already lagging under an unchanged
// leader is assumed to keep lagging.
//
// The nodes of one step go down or return simultaneously. The controller still handles them one at
// a time, in an unpredictable order. If that order decides the leader, the change lists the
// alternatives.
//
// # Limits
//
// The model does not cover replicas that fall out of sync in the meantime, disk failures or other
// operator actions. The periodic preferred election (auto.leader.rebalance.enable, every 5 minutes)
// happens only as an explicit step. Any live voter can become the next controller, so all are
// listed.
package predict
