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
//   - [Host.Cut], [Host.Clog], Up.Hold and Down.Hold hold up what a host sends and is sent.
//   - [Cluster.Move], [Cluster.Freeze], [Cluster.SlowReplication], [Cluster.SetPartitions]
//     and [Cluster.SetGroupConfig] do something to the cluster.
//   - [Cluster.Produce] gives members something to handle, [Work] takes its time for it.
//
// In each scenario it is checked that no two members lead a group at the same time, and that
// no two handle a partition. Every second member has a [member.Monitor], to which the outcome of each
// call of the handler has to be reported once.
//
// A scenario that shows a fault which is not mended yet has its name as Setup.KnownFault. It
// passes as long as t.Error is called, and fails after that, so that the mark is removed with
// the fault. t.Fatal fails it in any case.
//
// # Random walks
//
// A walk starts, cuts off and ends candidates of [member.Elect], members with Run or clients with
// Hooks at random, moves their coordinator, and holds up or loses what they send. All the
// time it holds that
//
//   - terms never overlap, and each has a higher fence than those before;
//   - no partition is handled by two members;
//   - nobody commits a record that was not handled, or over what another member committed;
//   - in walks by key (SEED=7, 19, 31 …), records of one key are handled in order, one at a time.
//
// With "reset" in FAULTS the offsets of groups with Run are changed now and then while they run. Each
// record from there on has to be handled again before it is committed.
//
// Every 20 minutes nothing goes wrong for a while. Two minutes later one process has to
// lead, the group has come to rest, and all records are committed. With the usual timeouts
// that is every 90 minutes, and five minutes later. If Kafka has kept a dead member whose JoinGroup timed
// out, the walk removes it first, as an operator has to, and counts it.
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
// deleted, and a client process that is stopped. Holding up its network is as near as it gets.
package simulate
