// Package assign computes partition assignments for Kafka consumer groups. It
// provides the standard assignors ([Range], [RoundRobin], [Sticky],
// [CooperativeSticky]), the load-aware [Balanced], [Rendezvous] and [Failover],
// and [Prefer], [Require] and [New] for writing your own.
//
// An assignor takes a [Group] and returns a [Plan]. The package does no I/O,
// reads no clock, starts no goroutines and keeps no state between calls. The
// caller supplies load, lag, racks and ownership in the Group, so assignors can
// be unit tested and run offline.
//
//	Group ──► Assignor.Assign ──► Plan (target) ──► Withhold ──► Plan (safe to send now)
//	                                │
//	                                ├─ Validate: is the plan valid?
//	                                ├─ Measure:  how balanced is it, and how much moves?
//	                                └─ Diff:     which partitions change owner?
//
// # The assignor contract
//
// An [Assignor] returns the target assignment: the final owner of every
// partition. It must assign each partition of every subscribed topic to exactly
// one subscriber. It must also be deterministic: the same Group produces the
// same Plan, regardless of the order of members and topics.
//
// In a cooperative group (KIP-429), a partition cannot go to its new owner
// until the previous owner has revoked it. Assignors do not need to handle
// this: [Withhold] removes such partitions from the target and lists them in
// Plan.Withheld, with their owner and the reason. [Validate] counts withheld
// partitions as assigned.
//
// # Invalid input
//
// Members report the partitions that they own, and these claims are often
// stale: a topic was deleted, a member missed a rebalance, or two members claim
// the same partition. [Group.Ownership] resolves conflicts as specified in
// KIP-792. Invalid claims are ignored and never make Assign fail.
//
// Weights and capacities come from the caller, so invalid values are errors:
// [Group.Check] reports each value that is negative, infinite or NaN.
package assign
