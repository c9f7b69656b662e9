// Package commit is the only code that commits a member's offsets.
//
// A [Committer] reads positions through the [Partition] interface, and guarantees that:
//
//   - One commit is in flight at a time, and none includes a partition that the member has
//     released, even if the request was prepared earlier.
//   - No position is committed after the client has moved to another cluster.
//   - A failed commit is retried for as long as the member owns the partition.
//   - A delayed commit that overwrites a newer one is detected and corrected.
//   - With KIP-848, the offsets of quiet partitions do not expire.
//   - Commit metadata preserves the highest fencing token of the group, and of each partition.
//
// It starts no goroutine; Run and Final use the caller's. It holds no lock of its own
// state while it calls a Partition.
package commit
