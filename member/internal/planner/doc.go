// Package planner computes the assignment when this member is elected leader of a
// classic rebalance.
//
//	Read ─► partition counts ─► Weights ─► assignor ─► OnPlan ─► withhold ─► encode
//
// A [Rebalance] always yields a valid assignment, because an error would leave the
// whole group without one. If user code fails, panics or times out, members keep
// their partitions. A member with unreadable metadata is isolated, and gets none.
//
// No partition is assigned while another member may still own it. It is withheld,
// and the next rebalance completes the same target without calling user code again.
// A partition whose next owner warms up first stays with its owner until that member is ready.
// [Rebalance.FollowUps] lists the rebalances that the leader has to trigger itself. They
// include the retries of a failed plan, and the moves that a plan has postponed.
//
// kgo's group goroutine drives a Rebalance. Once planned it is immutable, and any
// goroutine may read it. The planner sends Metadata requests, but never joins, syncs or
// triggers a rebalance.
//
// # Hard rules
//
// Under assign.Require, the planner's own placements follow the rule too; see hardRule. A new step
// that gives a partition to a member, or leaves it there, must ask hardRule.allows. The leader announces
// the retry topics that the rule leaves unowned, so that members do not write to them.
//
// # Postponed moves
//
// LimitMoves and MaxMoves count the remaining moves in Plan.Postponed. The leader triggers
// the next rebalance ReplanInterval after the previous moves and their warm-ups have ended.
// It stops when a plan moves nothing, or when three plans in a row bring the group no
// closer, in postponed moves or in weighted balance. If AutoBalance or ReplanOnLoad started
// the moves, that policy decides whether more follow.
//
// An assignor whose plan depends on the owners, such as Balanced with weights, can keep
// changing the destination of a half-moved partition number. After ten plans without
// progress, the leader stops and logs a warning. Its Health reports the split until a later
// plan ends it.
package planner
