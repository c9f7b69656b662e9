// Package autobalance decides when measured load justifies a rebalance, and weighs
// partitions for the assignor. It is the leader's half of AutoBalance; package meter is
// the member's.
//
//	Observe: end offsets ─► rates ─┐
//	       load entries ──► costs ─┴► member speeds ─► weights, capacities ─► Weigh
//	Check: a member at risk ─► Proposal.Plan: a dry run with a gain ─► Decide ─► rebalance
//
// # The model
//
// A member is a server with a number of slots, each of which runs one handler call. Load is
// measured in typical members:
//
//	rate         the offsets that a partition gains per second
//	cost         the seconds for which one offset occupies a whole typical member
//	weight       rate × cost: the typical members that the partition keeps busy
//	capacity     the typical members that a member is worth
//	utilization  a member's total weight / its capacity; above 1, it falls behind
//
// For example, 100 records per second that take 8 ms each in one of 4 slots have a cost of
// 2 ms and a weight of 0.2. Rates and costs are estimates with independent errors, so a
// weight has a variance, and the variances of a member's partitions add up.
//
// # Guarantees
//
// A [Policy] guarantees that:
//
//   - It proposes nothing unless a member with a limit on its concurrency is at risk, by
//     more than the measurement error: for about 10 s if its demand exceeds its
//     capacity, and for a minute otherwise. Steadily growing lag counts as demand. The
//     exception is a large backlog, if sharing it out halves the time to catch up.
//   - A plan causes no more backlog by cold starts than it avoids.
//   - Any other rebalance balances counts, unless that puts a member at risk.
//   - It proposes nothing while costs are changing across the group.
//   - It plans for long-term averages if a topic's rates have not kept their levels for minutes.
//   - The rebalance uses the weights and the assignor of the dry run.
//   - Rebalances that follow each other closely are ever further apart, up to 15 minutes,
//     or 4 minutes while a member is overloaded and no rebalance was vetoed.
//   - A partition that reports nothing keeps its last cost, or else has its topic's mean. One
//     whose work is deferred and unmeasured has no cost.
//   - No entry can make a weight or capacity invalid.
//
// The package does no I/O, reads no clock and starts no goroutine. A Policy is safe for
// concurrent use, and does not hold its lock while an assignor runs.
//
// # Thresholds
//
// A member is at risk above 100% utilization with a backlog, or above 80% and well above the
// group's mean. It also counts as overloaded if it is always busy while its lag grows for 90 s.
// A backlog is large if it takes at least a minute. Long-term averages span 15 minutes, and the
// wait between rebalances starts at 10 s. If every member is overloaded, nothing moves. A
// member whose partitions mostly fail, or are blocked or paused, gets no further partitions,
// unless the other members have reached their MaxPartitions or MaxWeight.
//
// # The size of the group
//
// A [Scaler] raises the size if the group would be over 85% busy, could not clear its backlog in 10 minutes, or could not
// divide the partitions without overloading a member. It lowers the size once a group with one member fewer would have
// been under 70% busy for 2 minutes without a move.
//
//   - A higher cost raises the size in steps of half the group, or 2 members if that is more. It is ignored for 6
//     minutes after a move, or for up to 15 if partitions keep moving.
//   - If a shrink overloads the members, the previous size is a floor until the rate has dropped by a fifth.
//   - If no member reaches its Concurrency, the size falls only as far as the concurrency that members have sustained.
//   - The size stops growing once every partition can have a call running, except with ByKey or a tighter bottleneck.
//   - With unmeasured deferred work, there is an estimate only if the measured work alone needs all current members.
//   - A new leader reads its predecessor's state from the commits, unless that is over 15 minutes old by its clock.
//
// # Load reports
//
// Members report demand and capacity with their commits, which the leader reads every 5 s. With
// 1,000 members and 100,000 partitions, that check runs only every 50 s, and takes ten
// OffsetFetch requests and one ListOffsets request per broker.
//
// The owner also reports whether a partition is blocked or paused, so a slow partition is not
// mistaken for a stuck one. If an owner does not report this, the leader treats its partition
// as blocked once it has had lag and no commit for 30 s, or for three commit intervals if that
// is longer.
package autobalance
