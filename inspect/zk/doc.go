// Package zk reads and watches the controller of a Kafka cluster in ZooKeeper mode (Kafka before
// 4.0).
//
//	answer, err := zk.Controller(ctx, "zk1:2181,zk2:2181/kafka")
//	for event, err := range zk.Watch(ctx, "zk1:2181") { … }
//
// # Controller election in ZooKeeper mode
//
// Every broker tries to create the ephemeral znode /controller, and the one that succeeds is the
// controller. The winner increments /controller_epoch in the same transaction
// (KafkaZkClient.registerControllerAndIncrementControllerEpoch), so that brokers can reject
// requests from a former controller. When the controller's session ends, /controller disappears and
// all brokers try again.
//
// During a KRaft migration (KIP-866), the KRaft controller makes /controller a persistent znode, so
// that no broker can take over. It records the migration's progress in /migration.
// [inspect.Controller].Mode is the mode of the active controller, and [inspect.Migration].Stage is
// the stage of the migration. After the migration, ZooKeeper is no longer updated, so use
// [inspect.Inspector.Controller] instead. That method works as soon as one broker runs in KRaft
// mode.
//
// # Access
//
// The package is read-only: it opens a session, reads and watches znodes, and closes the session.
// Kafka keeps these znodes world-readable even with zookeeper.set.acl. Connections are plaintext
// unless [TLS] is given, and [Digest] authenticates with ZooKeeper's digest scheme. SASL is not
// supported, and is not needed to read these znodes.
package zk
