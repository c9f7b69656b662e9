// Package member runs a member of a Kafka consumer group, which decides for the whole group if
// Kafka elects it.
//
// It has three layers, each useful alone:
//
//   - [Hooks] bring assignors of package assign, the leader hooks and events to a kgo client of
//     yours, whose poll loop you keep.
//   - [Elect] finds a leader among processes that consume nothing, in a group without topics, with
//     the same terms, leases and fences.
//   - [Member] is a client that runs handlers and commits. It uses the hooks, or KIP-848, in which
//     the brokers plan and nobody leads ([ConsumerProtocol]).
//
// # What happens in a round
//
// The group's coordinator starts a round whenever members come, go or change their subscription.
// These are the requests of the classic protocol, and what this package does at each:
//
//	JoinGroup ─► each member sends its topics, what it owns, capacity and labels
//	            the coordinator elects a member: the first to join
//	 elected:   Assignor.Assign ─► OnPlan ─► validate ─► withhold what still moves
//	SyncGroup ─► every member gets its part of the plan: the group has adopted it
//	 elected:   Lead runs, from the first adopted plan until leadership is lost
//
// The same member is elected in later rounds too, as long as it is in the group. If it leaves, dies
// or does not join in time, the coordinator elects another.
//
// # What cannot happen
//
// The code of one process, or the bytes of one member, must not stop the group:
//
//   - A member whose metadata cannot be decoded is isolated: it is given nothing, an event names it,
//     and the round goes on for the others. In a cooperative group it may still hold partitions. If
//     this leader has made no plan yet, or could read the member in its last one, it withholds
//     partitions that no other member claims for one round, and starts the next. That is enough if
//     the member follows its assignment. One that never reads it may go on consuming.
//   - Impossible topic names are removed from subscriptions.
//   - If an assignor or hook panics, fails, takes too long or returns an invalid plan, assign.Keep
//     plans this round: members keep what they own, and partitions without an owner go to the member
//     with the fewest. An event gives the reason.
//
// # What leadership means
//
// [HooksConfig].Lead runs in one member at a time. Its context ends as soon as the client learns that
// it no longer leads, and at the latest when its lease runs out. The coordinator may elect another
// member if it has not acknowledged the leader for the session timeout, or if the leader could not
// take part in a round for the rebalance timeout. The lease ends before that, by a tenth of the
// shorter of the two. To renew it, the package sends heartbeats of its own during a term. If the
// process was stopped or its machine suspended, Err of the context returns an error at the first
// call afterwards, and Done is closed a moment later.
//
// No client can guarantee all of this, and this package does not guarantee
//
//   - that work stops if it does not look at its context;
//   - that a virtual machine notices that it was paused or restored, if its clocks stood still;
//   - that nothing overlaps if an administrator removes the member, or a second process joins with
//     the same instance id: the successor may lead before the coordinator can inform this member;
//   - the same if the client is closed, or leaves the group, before Hooks.Close: the term ends when
//     LeaveGroup is written, which is not before the coordinator reads it. For this case and the one
//     above, [HooksConfig].TakeoverDelay makes the successor wait;
//   - that a broker does not acknowledge heartbeats if it is cut off from its cluster and does not
//     know that the group has another coordinator.
//
// Work that must not overlap even then needs a fence where it takes effect: [Term.Fence] orders
// terms, and [Term.Check] asks the coordinator.
//
// If Lead returns or panics during its term it is called again, after longer and longer pauses. If
// its work is done it returns [ErrTermDone], and does not run again before the next term.
//
// # Elected, leading, fenced
//
// A member is elected if the coordinator chose it to plan a round. It leads from the time at which
// the group has adopted its first plan.
//
// A member is fenced if others may have its place, so that nothing of it may run. [StateFenced] says
// that it is out of the group, [EventFenced] that the coordinator has not acknowledged it in time, and
// [ErrFenced] that another process has its instance id. [HealthFenced] stands for the last two. A
// [Fence] is how a store outside of Kafka refuses writes of a fenced leader.
//
// # States
//
// A member is in one of the states below. An [Event] reports each change.
//
//	    ┌────────◄─ a round begins ◄────────────┐
//	    ▼                                       │
//	joining ──► syncing ──► following ──► leading ──► resigning ──► following, or
//	    ▲          │   plan adopted   term begins  term ends        where it is by then
//	    │          └──► leaderless: the broker assigns (KIP-848)
//	 fenced: out of the group          closed: for good
//
// # What Run promises
//
// [Member.RunUntil] is for programs that end by a signal: it runs, stops in order and closes the
// member. [Member.Run] does not close it, and can be called again. Both call the handler with the
// records of each partition in order, one call at a time, and for several partitions at the same
// time. With [ByKey] only records of the same key are in order, and others of the partition are
// handled at the same time. Memory for waiting records is limited: a partition that has its share is not fetched.
//
//	assigned ─► open ── revoked, the handler may finish ─► draining ── committed ─► gone
//	              │                                                                 ▲
//	              └──── lost: the handler's context ends, nothing is committed ─────┘
//
// In words:
//
//   - At least once: an offset is committed only after everything below it was handled. If a commit
//     fails it is tried again for as long as the member has the partition.
//   - Before a partition is given up its handler may finish, and what was handled is committed. If
//     the handler takes too long its context ends, and later the member stops waiting for it:
//     [Config].DrainTimeout.
//   - The context of a handler ends before another member can have its partition, because handlers
//     run under a lease as Lead does, in followers too. If the coordinator acknowledges the member
//     again before it gave the partitions to others, the handler is called again.
//   - If a handler fails or panics it is called again, and then [Config].OnFailure decides.
//   - A member stops within [Config].StopTimeout, whatever handlers and brokers do.
//   - If a handler makes no progress for [Config].StallTimeout that is reported, and the member can
//     release the partition or leave the group.
//   - A partition that has work and makes no progress is reported with its [Blocker], and its lag
//     stays current.
//
// What no client can guarantee for Lead, it cannot guarantee for handlers either.
//
// # Goroutines
//
// Each callback says on which goroutine it runs. Hooks start goroutines for each term of this member,
// one that asks whether a broker assigns the group's partitions (after each round in which another
// member was elected, and before each round that a leader joins), and one for each call of an assignor
// or hook that has a deadline. Hooks.Close waits for all but the last. Those end with their call. The
// client's Close waits for a call that is part of a round, until its deadline.
//
// A Member has a goroutine that keeps the lease, and one that looks for the reason until it is in the
// group. During Run it has one for each partition, on which the handler is called, one that commits,
// one that tracks end offsets and progress, and the watchdog. With ByKey there is another for each record
// that is being handled. Run and Close wait for all of them, except for abandoned
// handlers.
package member
