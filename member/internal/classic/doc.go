// Package classic connects a kgo client to the classic rebalance protocol. It
// implements member.Hooks, and the group side of a classic member.Member.
//
// kgo calls a [Group] through its balancers, on the goroutine that manages the group:
//
//	JoinGroupMetadata ─► MemberBalancer, if elected ─► ParseSyncAssignment
//	  joining              planner.Rebalance              synced: a term starts or ends
//
// A Group guarantees that:
//
//   - A term starts only after the group has provably adopted this member's plan, and ends
//     as soon as another member may lead.
//   - Every rebalance that the member owes the group is triggered, also if the client is
//     attached late or a rebalance is interrupted.
//   - Evictions and protocol conversions that kgo does not report are detected.
//   - A member whose protocols all have a hard rule takes no partition from the broker, until SetAnnounce(false).
//
// One mutex guards the Group, apart from the state of a JoinGroup. It is never held during a
// request, an event or a callback. A second lock guards that state, and does span them. Only
// kgo's calls of the balancer take it, so a callback cannot wait for it.
// Each term has goroutines for its lease and for Lead; Stop waits for them.
package classic
