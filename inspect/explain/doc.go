// Package explain diagnoses why a group keeps rebalancing or makes no progress. It derives
// verdicts, with evidence, from observations of the group over time.
//
// It does no I/O. An [Observation] is a record from __consumer_offsets, a coordinator response, a
// commit, a topic's partition count, a partition's backlog, or an event that a member logged. Package
// inspect collects observations, and [ReadSaid] reads member events from a JSON Lines file.
//
// # Analysis
//
// The observations are first reduced to completed rebalances, each with its members before and
// after. Each rebalance is attributed to the difference between the two, and each departure is
// classified by how the member left. A verdict collects the rebalances that share a cause. Every
// rebalance counts toward only one verdict, so [Diagnosis.Accounts] add up to the total. Why a
// rebalance was slow is analyzed separately from why it started.
//
// Rolling restarts are identified first, because a deployment makes every member leave. A client is
// reported as leaving repeatedly only if it leaves at least three times, and more often than the
// others. A shutdown of the whole group does not count.
//
// A verdict is [Certain] if the observations rule out every other cause, [Likely] if another cause
// would be a coincidence, and otherwise [Possible]. Verdicts are sorted by confidence, and then by
// the number of rebalances that they explain. Rebalances without a known cause count as
// [Unexplained]. The verdict is [Fine] if nothing happened, if members only joined, left or
// restarted, or if member.Config.AutoBalance moved partitions.
//
// A group with a stalled [Backlog] is never [Fine]. Its verdict [Stalled] or [OpenTransaction] comes
// before every verdict that may be routine.
package explain
