// Package handover asks the group leader to move partitions away from this member:
// all of them before a shutdown, or single ones whose handlers have stalled.
//
// Both requests travel in the member's traits. A [Handover] therefore owns the
// user's traits too, and merges the three, so that no update overwrites another. All
// methods are safe for concurrent use.
package handover
