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
package planner
