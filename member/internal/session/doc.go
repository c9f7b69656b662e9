// Package session tracks a consumer's membership in its group, on both rebalance
// protocols, and keeps the lease under which its handlers run.
//
// A [Session] observes the member's own group requests on the wire, records them in a
// membership.Tracker, and feeds a lease.Keeper from the source that fits the
// protocol in use. It also:
//
//   - guards a classic member against conversions of its group, also after a fallback from KIP-848;
//   - emits the group events of a KIP-848 member, which has no classic.Group;
//   - reads the brokers' session timeout for KIP-848;
//   - polls for the partitions of a new KIP-848 member;
//   - keeps a rejected KIP-848 member from interrupting classic rebalances repeatedly;
//   - detects a second process with the same instance ID;
//   - explains why a member cannot join for the first time.
//
// Run owns all lasting goroutines. Callbacks are called without a lock held, on those
// goroutines or on kgo's.
package session
