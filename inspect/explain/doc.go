// Package explain diagnoses why a group keeps rebalancing or makes no progress. It derives
// verdicts, with evidence, from observations of the group over time.
//
// It does no I/O. An [Observation] is a record from __consumer_offsets, a coordinator response, a
// commit, a topic's partition count, a partition's backlog, a [Check], or an event that a member
// logged. Package inspect collects observations, and [ReadMemberEvents] reads member events from a
// JSON Lines file.
//
// # Analysis
//
// A diagnosis works from the bottom up. A [BrokerFault] comes first, and replaces the verdicts that
// it explains: an unavailable coordinator explains every stall and unfinished rebalance, and a
// missing leader explains the backlog of its partition. A group is [Fine] only if no [Check] failed,
// and no member logged a warning in the last ten minutes.
//
// The analysis reconstructs the completed rebalances from the observations. It finds the
// cause of each by comparing the group before and after, and by determining how each departed
// member left. A [Verdict] collects the rebalances that share a cause. Every rebalance counts
// toward only one cause; see [Diagnosis.Accounts]. Why a rebalance was slow is analyzed separately
// from why it started.
//
// Rolling restarts are identified first, because a deployment makes every member leave. A client is
// reported as leaving repeatedly only if it leaves at least three times, and more often than the
// other clients. Leaving during a shutdown of the whole group, or after a successor has joined, does
// not count. The restart of a static member counts as leaving, even if it causes no rebalance.
//
// A verdict is [Certain] if the observations rule out every other cause, [Likely] if another cause
// would be a coincidence, and otherwise [Possible]. Verdicts are sorted by confidence, and then by
// the number of rebalances that they explain. Rebalances without a known cause count as
// [Unexplained]. The verdict is [Fine] if nothing happened, if members only joined, left or
// restarted, if member.Config.AutoBalance moved partitions, or if the coordinator raised the epoch of an unchanged
// KIP-848 group, as after a reassignment of replicas.
//
// If the offsets log lacks a part of the [Period], [Diagnosis.Unknown] names that part, and Fine is not
// Certain. The oldest remaining generation still counts. A reason that the leader announced explains a rebalance
// of the same members, unless it shows a fault; see [Diagnosis.Reasons].
//
// # Progress
//
// Each partition with a [Backlog] gets one state from its [OffsetHistory]: current, catching up,
// steadily delayed, behind, stalled, abandoned or unknown. Behind yields [FallingBehind], abandoned
// yields [AbandonedTopic], and stalled yields [Stalled], [StuckRebalance] or [OpenTransaction]. These
// verdicts, [Overloaded], [StuckWarmUp] and [UnownedPartitions] with a backlog come before faults that are over, and
// before any verdict that may describe normal operation, such as [RollingRestart]. A partition that waits while its owner's total
// backlog shrinks is catching up, unless [Limits.StallAfter] is set.
//
// The other states are [Fine], but the group is said to keep up only if every partition is current. If
// records may be waiting and no progress was seen, the verdict is [Unexplained] instead.
//
// If a lag is unknown ([OffsetHistory.LagUnknown]), or [CheckProgress] is inconclusive, the group is not
// said to keep up, and the advice names the step that would show more. The partitions that were read
// are still judged, and their lag is given as a lower bound.
//
// The advice mentions skipping a record only if a member logged a failure on that single record, and
// no other partition fails. The suggested command is always a dry run.
//
// # Order of the verdicts
//
// An ongoing fault precedes faults that ended over a minute ago. If records wait in [UnownedPartitions], only
// [BrokerFault] precedes that verdict, unless it is merely [Possible].
//
// If a partition is stalled and its owners keep crashing or being evicted, [Stalled] precedes
// [LeavesRepeatedly], [SlowToRejoin], [SessionExpired], [RollingRestart], [FallingBehind] and
// [Unexplained], even if they are more certain. A single record can cause them all, by crashing
// each owner or by outlasting max.poll.interval.ms. The usual order applies if only one of several
// clients keeps leaving, and too often for that timeout to be the reason.
//
// # Limits
//
//   - A job that keeps returning with the same client id and host looks like a crash loop, and gets
//     [LeavesRepeatedly].
//   - A cooperative rebalance that takes two phases counts as two rebalances with the same cause.
//   - Some healthy groups look stalled; see "Groups to exclude" in docs/groupctl/alerts.md.
//   - Without the offsets log, a short run cannot tell an abandoned topic, a group that never
//     commits, or short-lived members from a healthy group.
//   - If record timestamps are event times and traffic comes in bursts, a slow member can seem to be
//     catching up.
//   - If members share a client id and host, only instance ids show which one restarted.
//   - The checks show the brokers' current state, so they do not reveal an outage that is over.
//   - franz-go leaves a missing topic out of a classic subscription, so it cannot be reported as
//     [MissingTopic].
//   - A share group has no commit history, so its stalls are only [Possible].
//   - If the offsets log is unreadable and a short run sees no commit, a stopped group looks like one
//     that commits rarely. For the first six minutes, its verdict is then [Unexplained], and names the
//     wait. If your consumers commit more than once a minute, set [Limits.StallAfter] to a minute
//     (--stall-after 1m).
//   - A local clock that is visibly more than 5 s off is corrected for, with the warning CLOCK_SKEW.
//     Clocks cannot be compared while nothing is committed or produced.
//   - In the offsets log, a generation that never completed looks like one that compaction removed.
//   - For a past period of a KIP-848 group, members that did not change in the part of the log that was read are unknown.
//   - To match polls and member logs with rebalances, all clocks should agree within about two
//     seconds.
//   - On idle partitions, nothing shows that a member has died, unless it commits when idle.
package explain
