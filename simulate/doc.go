// Package simulate runs groupkit members against Kafka's own group coordinator in virtual time. An hour of
// rebalances takes a second or two, results do not depend on machine load, and a response is delayed by
// exactly as much as a scenario specifies.
//
// Members, kgo clients and kfake run in a testing/synctest bubble. Their group requests go to the complete
// GroupCoordinatorService of Kafka 4.4.0, one per broker, in a separate JVM. kfake stores topics and records.
//
// # Running
//
//	make simulate                                 # all scenarios, and randomized runs with fixed seeds
//	simulate/test.sh -v -run TestATermOutlives    # one scenario, with its event log
//	make simulate SEED=$RANDOM SEEDS=500 HOURS=2  # more randomized runs
//	make simulate SEED=4 EVENTS=1                 # one run, with its event log
//	make simulate SEED=4 REQUESTS=55m             # also print coordinator requests from that time on
//	make simulate TIMEOUTS=usual HOURS=12         # with sessions of 45 s instead of 10 s
//	make simulate RESULTS=runs.txt SEEDS=100      # if repeated, continues after the last seed and sums up
//
// test.sh passes its arguments to go test. It needs Java 25 and Maven 3.10, and installs them if it runs as root
// on Debian. Kafka's jars are downloaded once, into .cache/simulate.
//
// # Scenarios
//
// A scenario is a test that starts members on hosts, injects faults, and asserts the outcome:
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
//				t.Errorf("b is %s a minute after a was cut off, want it to lead", b.State())
//			}
//		})
//	}
//
// time.Sleep takes no real time. A scenario can use:
//
//   - [Setup] for the brokers, the topics and broker config such as group.max.size.
//   - [Host.Join], [Host.Elect] and [Host.Hook] to start a member, a candidate, or a client with hooks. Their
//     events are logged and recorded, and the scenario closes them. [Host.Client] returns a plain kgo client,
//     for example for admin requests.
//   - [Host.JoinAs] to choose the [Style] of the handler, such as [member.Each] inside a wrapper.
//   - [Host.JoinPartitions] to start a member with RunPartitions, whose handlers a [Stateful] scripts.
//   - [Host.Cut], [Host.DelayCommit], [Host.DelayJoins], Up.Hold and Down.Hold to delay a host's traffic.
//     [Host.RejectWrites] fails its Produce requests, and [Host.Kill] crashes its processes.
//   - The host's embedded link for latency, limited bandwidth, slow brokers, and dropped or reset connections.
//   - [Cluster.Move], [Cluster.Freeze], [Cluster.SlowReplication], [Cluster.SetPartitions]
//     and [Cluster.SetGroupConfig] to change the cluster.
//   - [Cluster.Produce] to write records, and [Work] as a slow handler.
//   - [Cluster.Scramble] to make all callbacks overwrite their arguments.
//
// Every scenario checks that no two members lead a group, or handle a partition, at the same time. Half of the
// members have a [member.Monitor], which must get the outcome of each handler call exactly once. An idle group
// passes these checks too, so a scenario must also assert that the expected work happened.
//
// With RunPartitions, a handler counts as handling its partition from the call of Start until Start's context is
// canceled. Each Start must get a higher fencing token than all earlier ones of the partition. A handler's methods
// must be called one at a time and in order. Close must be called exactly once, with the correct cause.
//
// # Randomized runs
//
// A randomized run starts and stops processes, and injects the faults listed at the top of walks.sh. For five of
// every seven seeds, the processes are members that consume with Run. For the others, they are kgo clients with
// Hooks or candidates of [member.Elect], and consume nothing. Live processes never share an instance ID.
//
// The seed also selects the workload, which the run's output line names:
//
//	Hold           the leader holds the partitions of a static member for two sessions
//	ByKey          five keys per partition, and one call in 20 fails
//	OrderKey       merges those keys into three, and panics for one record in 23
//	tuned          members differ in Style, BatchWait, MaxBatch, Concurrency, BufferBytes and StallTimeout
//	DeadLetter     one record in 40 always fails and is dead-lettered, and one call in 20 fails
//	RetryDelays    failed records pass through two retry topics first, unless the error is permanent
//	policy         OnFailure is DeadLetterPermanent
//	forward        handlers produce a result for each record, without waiting for it; some use child goroutines
//	deferred       a third of the members use Defer, and a third a Sink, unless they use RunPartitions; Acks settle
//	               in any order, fail, or are done twice or too late; one in 100 is forgotten until the faults stop;
//	               with "forward", half of the members use Member.Produce
//	Pause, Seek    are called for random partitions, or PauseAll is; Seek goes back and forward, also from handlers
//	RunPartitions  most members use it; open and Start take up to three sessions, and they and Close may fail;
//	               some members have a StartTimeout, and the open function of some always fails or hangs
//	stored         all members use RunPartitions, and Start returns the offset that Handle has stored
//	WarmUp         most classic members have one, of up to two sessions, and the group often scales up and down
//	AutoBalance    most classic members have it
//	ObserveOnly    half of those start with it, and SetObserveOnly is called on random members
//	Data           JoinData changes with each JoinGroup, and OnPlan returns it, unless the group mixes protocols
//	Balancer       a kgo client with member.Balancer and a topic of its own comes and goes, and sometimes leads
//	racks          processes are in three racks, like the brokers, and use kgo.BalanceRacks or RacksFirst
//	Prefer         a rule keeps partition 0 of each topic off the leader, which is checked when the group is idle
//	scramble       handlers, OrderKey, OnFailure, monitors, assignors, OnPlan, Weights and OnEvent overwrite their arguments
//
// At all times:
//
//   - Run returns only when its process is stopped, and then without an error;
//   - no state transition is dropped: outside a term, the state follows from the last event of a rebalance or loss;
//   - terms never overlap, and each has a higher fencing token than all earlier terms;
//   - no partition is handled by two members; an Ack or a sink's write counts until its context is canceled;
//   - a deferred record counts as handled only once its Ack or write has succeeded;
//   - a sink writes each partition, or each key, in order, and a forgotten Ack shows in Health.Err;
//   - a record is committed only if it was handled and its result (if any) is on a broker, if it is in a
//     retry or dead-letter topic, or if Seek has skipped it;
//   - no member commits below another member's offset, except after its own Seek;
//   - with stored offsets, each handler continues exactly where the stored state ends;
//   - with ByKey, records of one key are handled in order, one at a time;
//   - no call exceeds MaxBatch or begins while its partition is paused, and the first call after Seek
//     begins at the new offset.
//
// The checks are relaxed for two session timeouts after the coordinator converts a classic group to KIP-848. This
// applies to the partitions that were being revoked at the conversion. It applies to all partitions if no leader has
// assigned any since the previous conversion, or since the last join phase ended. In the second case, Kafka frees the
// partitions only if the rebalance has restarted, but the run cannot observe that.
//
// In that time, a classic member from before the conversion may overlap with another member, for at most a session
// timeout plus one handler call. Commits may go backward ("rewinds"), and fencing tokens may fail to increase. The
// output counts these violations as "excused", with one overlap per handler call. EVENTS=1 logs each overlap.
// Rewinds are excused for another 2 × DrainTimeout, the time limit of the classic member's final commit. After that,
// a successor may overwrite the final commit only if it last read the offset between the conversion and that commit.
//
// If the earlier of two such owners has overwritten the later one's token, the next owner cannot know that token. Each
// handler's Start may then get one stale token, which must still exceed the token in Kafka. Start returns
// member.StaleToken, as the manual says, and the retry must get a higher token.
//
// With "delete" in FAULTS all members are stopped occasionally, the group is deleted, and its offsets are restored
// without their metadata. The fencing tokens of partition owners must still increase, and so must those of leaders.
//
// With wrong clocks, a leader's token may fall only if no commit stores the previous one, and a leader was elected
// to which no member reported the base of the previous generation. The output counts these tokens as "excused".
//
// With "reset" in FAULTS the offsets of groups with Run are reset occasionally while they run. Each
// record from the new offset on has to be handled again before it is committed. Such runs have no failing records,
// results, Pause or Seek.
//
// With "stepdown" in FAULTS, a leader whose Lead fails must end its term exactly as StepDownAfter requires. From then
// on it has the lowest priority, and must not take over.
//
// # Liveness
//
// Every few minutes the faults stop: the network heals, pauses end and the coordinator finishes loading. A
// frozen broker stays frozen, but is fenced. The group must then recover within two session timeouts plus three
// rebalance timeouts plus Hold.For or TakeoverDelay. That is 110 s by default, and 360 s with TIMEOUTS=usual (495 s for an
// election). It has recovered when the following holds for one session timeout:
//
//   - exactly one process leads (none does if all are observers, if a member uses KIP-848, or if the group
//     leader is a kgo client with member.Balancer or has fallen back from KIP-848);
//   - every subscribed partition has one owner, which subscribes to it and keeps to its MaxPartitions,
//     unless the other processes refuse all of its partitions;
//   - with Run, a record that is written to each of these partitions in that time is handled, and so are
//     the records that were in retry topics.
//
// A member must not report ready if one of its partitions has had records waiting, without progress, for three
// session timeouts plus 20 s.
//
// A new partition may remain unassigned for up to kgo.MetadataMaxAge (5 min). Kafka can keep a dead member whose
// JoinGroup timed out. The run then removes that member, as an operator would, and waits again.
//
// Every 120 session timeouts, the faults stop for longer, and the group must become idle. Rebalances must end
// within 2 min (5 min with TIMEOUTS=usual). All records must be committed, and either handled or dead-lettered.
// Every member must be ready, with no error and no lag, unless it is a standby whose only startups have failed.
// While the group has a KIP-848 member, each member with Lead must report ErrLeaderless, and no other error.
// Its State and Health must agree with its term, its partitions and the protocol of the group.
// It must also have received its own JoinData back from OnPlan.
// No handler may be open for a partition that its member does not own, so an endless warm-up fails the run.
//
// A healthy, reachable leader keeps its term, whatever happens to other processes. A leader is healthy if
// the run is not stopping it. It is reachable if no fault has affected its network or the cluster for a
// session timeout plus a rebalance timeout. Its term may then end only by design: a candidate of higher
// priority takes over, or a KIP-848 member joins. Each run's output line counts the faults and crashes that such a
// leader survived, as "tests of a healthy leader". It also has the number of recoveries, and the slowest one.
//
// There is one exception, which the output also counts. A fault in another process can keep a rebalance waiting for
// almost the whole rebalance timeout, including any time for which the leader waited for a SyncGroup that then failed.
// To the leader, this looks as if its own JoinGroup was lost, so its lease may expire. See
// TestAJoinPhaseThatTakesTheWholeTimeoutEndsATerm.
//
// # Comparison with kgo
//
// "make compare" runs the differential simulation, TestNeverWorseThanKgo. Each seed plays one slow or half-broken
// environment twice, with members and with plain kgo loops. The top of compare.sh lists the variables.
//
// Six partitions on three brokers each get a 1 kB record per second for three minutes. The network then heals, and the
// consumers catch up. The seed selects:
//
//   - one to three consumers, classic or KIP-848, dynamic or static, with up to 200 ms of handler time per record;
//   - the default timeouts, a 10 s session with 1 s heartbeats, or a 6 s session with 200 ms heartbeats;
//   - Lead, HandOver and AutoBalance, for members only;
//   - round trips of up to 800 ms, limited bandwidth, and a broker or coordinator that takes up to 4 s per request;
//   - joins, graceful stops, restarts, stalls of up to 8 s, and connections that are silently dropped or reset;
//   - a limit of four or five connections per consumer and broker, and logins that are refused for up to a minute.
//
// The kgo loops use BlockRebalanceOnPoll and AutoCommitMarks, and handle partitions concurrently. On both sides, a
// consumer that has not exited 30 s after its stop is killed. A seed fails if a record is lost, or if members overlap as
// leaders or as owners of a partition. It counts as worse than kgo if:
//
//   - members handle under 90% as many distinct records as kgo within the three minutes, or
//   - the longest wait of a record exceeds 1.5 times kgo's plus 5 s.
//
// By chance, kgo is worse than itself in 1.6% of the seeds. The command fails if members exceed that rate by more than
// three standard deviations and one seed. That rate covers the environments in which a heartbeat takes under 30% of the
// session timeout, so that a lease can hold through a rebalance. From 50% on, no lease with one heartbeat in flight can
// hold at all, and the seed is also left out of the totals. The nightly workflow runs new seeds.
//
// # Reproducing a run
//
// A failure prints the last events, and the command that reproduces the run exactly. To be deterministic, each run
// has its own process, on a copy of Go's runtime in which the seed determines all randomness (seeded.sh). The
// first build with that runtime takes 90 s of CPU time. Randomized runs in CI use it too, so a fixed seed never
// fails by chance. Scenarios use the ordinary runtime. Reproducing a run needs the same code, command, and
// versions of Go and Java. Two runs are identical if their output lines end in the same log hash.
//
// The seed does not determine addresses, so ranging over a map that has ever had room for more than eight pointer keys
// makes a run depend on the size of its environment. To detect that, add some variables to the command, and compare
// the hashes.
//
// # Limits
//
// A sync.Mutex that is held during a request stops virtual time once another goroutine waits for it, and the
// test hangs until its timeout. The stack dump shows that goroutine in "sync.Mutex.Lock, synctest". Use a
// channel of capacity 1 for such a lock. Every goroutine that a scenario starts must exit with it.
//
// Not simulated: authorization, quotas, transactional offset commits, and a suspended client process, for which
// delaying its network is the closest substitute. Randomized runs do not cover topic deletion, ReplayTopic,
// Hold.Label, abandoned handlers, the creation of retry topics, or records large enough to trim the buffer.
package simulate
