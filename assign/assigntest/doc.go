// Package assigntest checks an assignor against the contract of package assign,
// on random groups and without a broker:
//
//	func TestAssignor(t *testing.T) {
//		assigntest.Check(t, billing.Assignor())
//	}
//
// # The groups
//
// Each history starts with a random group of 1 to 30 members and a few small
// topics. Members then join, leave, drain, refuse partitions, change their
// subscriptions and return with stale claims, and topics grow. Each rebalance
// starts from the assignor's previous plan. One member is the leader until it
// leaves.
//
// Some groups have unequal subscriptions, missing topics (with 0 partitions),
// invalid claims, static members, racks, weights, capacities and caps. Members
// have no labels or data unless [Label] or [EachMember] supplies them. [Topics],
// [EqualSubscriptions] and [Where] rule out groups that you never have.
//
// The topics have generated names. A pin or a rule that names one of your topics is
// therefore tested only if you pass that topic to [Topics].
//
// # The rules
//
//   - The assignor has a name, and neither returns an error nor panics.
//   - The plan passes [assign.Validate], withholds nothing, and has at most
//     2 KiB of data per member.
//   - The assignment and its data do not depend on the order of members,
//     topics, subscriptions or claims, on map iteration, or on earlier calls.
//   - The plans converge: if the group does not change, repeated rebalances
//     eventually stop moving partitions.
//   - By then, a draining member has no partition that another subscriber can
//     take, unless [assign.Plan.Unmet] lists it. See [IgnoreDraining].
//   - Every plan satisfies each [Invariant] that you add.
//
// Balance and speed are not checked; use [assign.Measure] and a benchmark.
package assigntest
