// Package lease decides how long a member may keep working without hearing from
// its coordinator. Handlers, Lead and elections all use it.
//
// A [Lease] expires before the coordinator can evict the member, so work that stops
// with the lease never overlaps with a successor's. A [Keeper] is the one heartbeat
// loop. At a [Pace], it renews the lease from a [Source], which is [Classic] or [Consumer] (KIP-848):
//
//	none ──Admit──► unconfirmed ──heartbeat──► valid ◄──heartbeat── suspended
//	  ▲             (classic only)               └──expiry, ErrLost──► ┘
//	  └──────────────────── Reset, from any state
//
// A source reports each heartbeat as one of four results:
//
//   - nil: the member is in a stable group.
//   - [ErrRebalancing]: the member is in the group, but must complete a rebalance in time.
//   - [ErrLost]: the member is not in the group.
//   - Any other error proves nothing.
//
// An expired Lease stays expired; a Keeper resumes with a new one. All methods are
// safe for concurrent use, and callbacks run without a lock held.
package lease
