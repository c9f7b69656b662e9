// Package simulate runs members of groupkit with Kafka's own group coordinator, by a clock of
// its own: an hour of rebalances takes a second or two, nothing depends on how busy the machine is,
// and a late answer is late by exactly as much as a scenario says.
//
// Members, kgo clients and kfake live in a testing/synctest bubble. Their group requests go
// to the whole GroupCoordinatorService of Kafka 4.4.0, one for each broker, which runs in a
// JVM beside the tests. Topics and records are kfake's.
//
// # Running
//
//	make simulate                                 # all scenarios, and random walks from fixed seeds
//	simulate/test.sh -v -run TestATermOutlives    # one scenario, with all that happens in it
//	make simulate SEED=$RANDOM WALKS=500 HOURS=2  # more walks
//	make simulate SEED=4 EVENTS=1                 # one walk, and all that happens in it
//	make simulate SEED=4 REQUESTS=55m             # and the requests to coordinators from then on
//	make simulate TIMEOUTS=usual HOURS=12         # with sessions of 45 s instead of 10 s
//	make simulate RESULTS=walks.txt WALKS=100     # again, it goes on after the last seed and adds up
//
// Arguments of test.sh go to go test. It needs Java 17 and Maven, which it installs on
// Debian as root; Kafka's jars are fetched once, into .cache/simulate.
//
// # A scenario
//
// is a test that starts members on hosts, does something to them, and says what has to hold:
//
//	func TestALeaderIsSucceeded(t *testing.T) {
//		simulate(t, Setup{}, func(t *T, c *Cluster) {
//			first := c.Host("a")
//			a := first.Join(member.Config{}, nil)
//			time.Sleep(10 * time.Second)
//			b := c.Host("b").Join(member.Config{}, nil)
//			time.Sleep(time.Minute)
//			first.Cut(5 * time.Minute)
//			time.Sleep(time.Minute)
//			if a.Leading() || !b.Leading() {
//				t.Errorf("b should lead a minute after a was cut off")
//			}
//		})
//	}
//
// time.Sleep takes no time. A scenario has this to work with:
//
//   - [Setup]: brokers, topics, the brokers' config, such as group.max.size.
//   - [Host.Join], [Host.Elect] and [Host.Hook] start a member, a candidate, or a client with
//     hooks, log their events, keep them for Events, and close them at the end.
//     [Host.Client] is a kgo client for anything else, such as what an administrator does.
//   - [Host.Cut], [Host.Clog], [Host.DelayJoins], Up.Hold and Down.Hold hold up what a host sends and is sent.
//     [Host.RejectWrites] fails its Produce requests, and [Host.Kill] crashes its processes.
//   - [Cluster.Move], [Cluster.Freeze], [Cluster.SlowReplication], [Cluster.SetPartitions]
//     and [Cluster.SetGroupConfig] do something to the cluster.
//   - [Cluster.Produce] gives members something to handle, [Work] takes its time for it.
//
// In each scenario it is checked that no two members lead a group at the same time, and that
// no two handle a partition. Every second member has a [member.Monitor], to which the outcome of each
// call of the handler has to be reported once. These checks also pass if nobody does any work, so a scenario
// needs an assertion of its own, such as c.handling.wantTakeover.
//
// # Random walks
//
// A walk starts and ends members with Run (five of every seven seeds), clients with Hooks, or candidates of
// [member.Elect] at random, and injects the faults that the head of walks.sh lists. Only members with Run
// consume. Every instance id belongs to one live process.
//
// The seed also selects the workload, which the walk's output line names:
//
//	Hold         the leader holds the partitions of a static member for two sessions
//	ByKey        five keys per partition, and one call in 20 fails
//	tuned        members differ in Each, BatchWait, MaxBatch, Concurrency, BufferBytes and StallTimeout
//	DeadLetter   one record in 40 always fails and is dead-lettered, and one call in 20 fails
//	RetryDelays  failed records pass through two retry topics first, unless the error is permanent
//	forward      handlers produce a result for each record, without waiting for it
//	Pause, Seek  are called for random partitions; Seek goes back and forward, also from handlers
//
// At all times:
//
//   - Run returns only when its process is stopped, and then without an error;
//   - terms never overlap, and each has a higher fence than those before;
//   - no partition is handled by two members;
//   - a record is committed only after it was handled and a broker has stored its result, or a broker has
//     stored it in a retry or dead-letter topic, or Seek has skipped it;
//   - no member commits below another member's offset, except after its own Seek;
//   - with ByKey, records of one key are handled in order, one at a time;
//   - no call exceeds MaxBatch or begins while its partition is paused, and the first call after Seek
//     begins at the new offset.
//
// There is one exception. For two sessions after the coordinator has converted a classic group to KIP-848,
// a classic member from before the conversion may overlap with another member, by a session and one
// handler call at most, and either may commit last. The output counts the conversions, and the overlaps
// and backward commits ("rewinds") that they excused.
//
// With "reset" in FAULTS the offsets of groups with Run are changed now and then while they run. Each
// record from there on has to be handled again before it is committed. Such walks have no failing records,
// results, Pause or Seek.
//
// # Liveness
//
// Every few minutes the faults stop: the network heals, pauses end and the coordinator finishes loading. A
// frozen broker stays frozen, but is fenced. From then on the group has two session timeouts and three
// rebalance timeouts to recover, plus Hold.For: 110 s with the short timeouts, 360 s with the usual ones
// (495 s in an election, whose rebalance timeout is three sessions). It has recovered when the following
// holds for a session:
//
//   - exactly one process leads, or none if all are observers or a member uses KIP-848;
//   - every subscribed partition has one owner, which subscribes to it and keeps to its MaxPartitions;
//   - with Run, a record that is written to each of these partitions in that time is handled, and so are
//     the records that were in retry topics.
//
// Meanwhile no member may be ready while one of its partitions has records and makes no progress for three
// sessions and 20 s.
//
// A new partition is exempt until it is first assigned, for kgo.MetadataMaxAge (5 min) at most. If Kafka
// has kept a dead member whose JoinGroup timed out, the walk removes it, as an operator has to, counts it,
// and waits again. Every 120 sessions the pause is longer: rebalances have to end within 2 min (5 min with
// the usual timeouts), all records have to be committed and either handled or dead-lettered, and every member
// has to be ready, with no error and no lag.
//
// A healthy, reachable leader keeps its term, whatever happens to other processes. A leader is healthy if
// the walk is not stopping it. It is reachable if no fault has affected its network or the cluster for a
// session timeout plus a rebalance timeout. Its term may then end only by design: a candidate of higher
// priority takes over, or a KIP-848 member joins. The line of each walk has the number of recoveries, the
// slowest one, and the "tests of a healthy leader": the faults and crashes of other processes that such a
// leader had to survive.
//
// There is one exception, which the output also counts. The lease may expire if the coordinator has had the
// leader's JoinGroup, and has responded to its heartbeats with REBALANCE_IN_PROGRESS in one generation, for
// almost the whole rebalance timeout, and another process had a fault in that time. The leader cannot tell
// this from a lost JoinGroup; see TestAJoinPhaseThatTakesTheWholeTimeoutEndsATerm.
//
// # Repeating a walk
//
// A failure prints the last events, and the command that repeats the walk exactly. For that
// a walk runs in a process of its own, on a copy of Go's runtime in which the seed decides
// what is otherwise left to chance (seeded.sh). To build the standard library with it takes 90 s of
// processor time once; CI pays it too, so that a fixed seed is a fixed run, and never red by
// accident. Scenarios run on the ordinary runtime. The same code, command and versions of Go and
// Java are needed. Two runs are the same if the sums at the end of their lines are.
//
// # What bubbles ask for
//
// A sync.Mutex that is held over a request stops the clock for good once another goroutine
// waits for it: the test hangs until its timeout. In the dump such a goroutine is in
// "sync.Mutex.Lock, synctest". Use a channel of one place for such a lock. Whatever a
// scenario starts has to end with it.
//
// Not simulated: authorization, quotas, transactions that commit offsets, topics that are
// deleted, and a client process that is stopped. Holding up its network is as near as it gets. Walks do not
// cover ReplayTopic, Hold.Label, the creation of retry topics, or records large enough to trim the buffer.
package simulate
