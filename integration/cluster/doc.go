// Package cluster runs real Kafka clusters in containers for tests, and injects faults into them.
// Other modules can import it; docs/library/real-kafka.md has the setup and a complete test.
//
//	func TestMain(m *testing.M) { cluster.Main(m) }
//
//	func TestReads(t *testing.T) {
//		c := cluster.Shared(t) // shared by the package; inject no faults
//		…
//	}
//
//	func TestLeaderDies(t *testing.T) {
//		c := cluster.Start(t, cluster.WithNodes(3)) // for this test only
//		client, err := kgo.NewClient(kgo.SeedBrokers(c.Seeds()...))
//		…
//		if err := c.Kill(ctx, leader); err != nil {
//			t.Fatal(err)
//		}
//	}
//
// # Nodes
//
// Nodes have the IDs 1, 2, 3 and so on. Each is a KRaft broker and controller, in its own container
// and rack (rack-1, rack-2, …). Its client port never changes, and is on 127.0.0.1 or on the host
// of a remote engine. [New], [Start] and [Shared] return when [Cluster.WaitReady] succeeds.
//
// # Faults
//
//	             Kill, Stop                Pause
//	stopped  <───────────────  running  ───────────>  paused
//	         ───────────────>    │ ^    <───────────    │
//	             Restart         │ │       Unpause      │ Kill, Stop
//	                  Disconnect │ │ Reconnect          v
//	                             v │                 stopped
//	                         disconnected
//
// Any other transition is an error. A fault returns when it is applied, not when the other nodes
// have noticed: they notice a graceful stop at once, and a dead or unresponsive node after its 5 s
// session. A recovery waits until the cluster is ready again.
//
// A cluster with ZooKeeper can be migrated to KRaft: [Cluster.StartKRaftController],
// [Cluster.MigrateBroker] for each broker and mode, [Cluster.FinalizeMigration].
//
// # Broker properties
//
// Topic auto-creation is off. New topics, offsets and transactions have 3 replicas and a min ISR of
// 2 (2 and 1 with two nodes, 1 and 1 with one). A group's first rebalance waits 100 ms, and
// sessions may be as short as 1 s. Broker sessions expire after 5 s, and a stalled follower leaves
// the ISR after 10 s. The heap is 256 MiB. Everything else is Kafka's default. [WithProperty] and
// [WithNodeProperty] override these settings.
//
// # Cleanup
//
// A test's cluster is removed when the test ends. If the process exits first, by a panic, any
// signal or go test's -timeout, its reaper removes the cluster. The reaper is a second process of
// the same program, and exits at most 45 s after the first.
//
// The package turns off testcontainers' own reaper, Ryuk, for the whole process, unless
// TESTCONTAINERS_RYUK_DISABLED is set. It turns off testcontainers' logging too. If the same test binary
// starts other containers, remove them with testcontainers.CleanupContainer, or set that variable to false.
//
// If the reaper is killed too, the next run cleans up. Labels identify the owning process by PID,
// start time, boot and machine, so the resources of a live process are never removed.
//
// # Keeping a cluster between runs
//
// With GROUPKIT_KEEP_CLUSTER=1, the cluster of [Shared] keeps running, with its topics and groups.
// The next run with that setting reuses it, or replaces it if it is unhealthy. Runs without the
// variable ignore it, and GROUPKIT_KEEP_CLUSTER=remove removes it.
//
// # The Docker engine and the image
//
// The engine is found as testcontainers finds it: through DOCKER_HOST, the usual sockets or
// ~/.testcontainers.properties. If none responds, [Start] and [Shared] fail with [ErrNoEngine].
//
// If published ports are on another host, as in a CI container with a mounted Docker socket, set
// TESTCONTAINERS_HOST_OVERRIDE. Brokers then advertise that host, and their ports are published on
// all addresses of the engine's machine.
//
// Package image finds, pulls or builds the image, and KAFKA_IMAGE overrides it.
package cluster
