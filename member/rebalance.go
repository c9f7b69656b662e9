package member

import (
	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/planner"
)

// A Rebalance is the argument of [HooksConfig.OnPlan]. It describes one rebalance:
// the group, and the plan that the assignor proposes. Only the plan that OnPlan
// returns has an effect.
type Rebalance struct {
	Group      string // the group ID
	Generation int32  // the generation that the plan is for
	Leader     string // this member's ID
	Protocol   string // the protocol that the coordinator chose

	// Cooperative is true if the group rebalances cooperatively (KIP-429): a
	// partition reaches its new owner only after the old owner has revoked it.
	Cooperative bool

	// Problem is the assignor's input: the members and topics. If a member is
	// preparing to take over a partition (see [Config.WarmUp]), Problem already
	// shows that member as the owner.
	Problem assign.Group

	// Held lists the IDs of members that have left, but whose partitions [Hold]
	// reserves. These members still appear in Problem. If the plan assigns a
	// partition to one of them, no member consumes that partition while the
	// reservation lasts.
	Held []string

	// Causes are the known reasons for the rebalance.
	Causes []Cause

	// Isolated lists the IDs of members with unreadable metadata. They are not
	// in Rebalance.Problem, and cannot be assigned partitions.
	Isolated []string

	// Proposed is the plan that the assignor returned, and Stats describes its
	// balance and moves.
	Proposed assign.Plan
	Stats    assign.Stats

	// Previous is the last assignment that this leader sent and the group
	// received, and PreviousMembers are the members at that time. Both are nil in
	// the first rebalance of a [Term].
	Previous        assign.Assignment
	PreviousMembers []assign.Member
}

func newRebalance(p planner.Proposal) Rebalance {
	return Rebalance{
		Group: p.Group, Generation: p.Generation, Leader: p.Leader, Protocol: p.Protocol, Cooperative: p.Cooperative,
		Problem: p.Problem, Held: p.Held, Causes: newCauses(p.Causes), Isolated: p.Isolated,
		Proposed: p.Proposed, Stats: p.Stats, Previous: p.Previous, PreviousMembers: p.PreviousMembers,
	}
}

// A CauseKind classifies the reason for a rebalance.
type CauseKind string

// The kinds of causes.
const (
	// CauseFirst means that this is the member's first rebalance as leader. It
	// has no earlier state of the group to compare with, so it cannot tell what
	// changed.
	CauseFirst CauseKind = "first"
	// CauseJoined means that Cause.Member joined the group.
	CauseJoined CauseKind = "joined"
	// CauseLeft means that Cause.Member left or was evicted.
	CauseLeft CauseKind = "left"
	// CauseRestarted means that a member restarted and rejoined. Cause.Member is
	// its new member ID. The leader recognizes a static member by its
	// group.instance.id. It recognizes a dynamic member only if [Hold.Label] is
	// set, by the value of that label.
	CauseRestarted CauseKind = "restarted"
	// CauseSubscription means that Cause.Member changed its subscription.
	CauseSubscription CauseKind = "subscription"
	// CauseTraits means that Cause.Member changed its rack or its [Traits]:
	// capacity, limits on partitions and weight, labels or draining flag.
	CauseTraits CauseKind = "traits"
	// CauseTopic means that Cause.Topic was created or deleted, or its
	// partition count changed.
	CauseTopic CauseKind = "topic"
	// CauseRevoked marks the second step of a cooperative rebalance: members
	// revoked the partitions that the previous plan moves, and their new owners
	// now receive them.
	CauseRevoked CauseKind = "revoked"
	// CauseWarmedUp means that partitions can now move to a member that was
	// preparing for them (see [Config.WarmUp]): the member is ready, or its
	// time to prepare has run out.
	CauseWarmedUp CauseKind = "warmed-up"

	// CauseForced means that the leader itself triggered the rebalance, for
	// example through [Hooks.Replan]. Cause.Detail gives the reason.
	CauseForced CauseKind = "forced"
	// CausePaused means that Cause.Member is a tool, such as 'groupctl group
	// reset --live', that joined to change the group's offsets. The group is
	// paused: no partitions are assigned until the tool leaves.
	CausePaused CauseKind = "paused"
	// CauseResumed means that the pause reported by [CausePaused] ended, and
	// members get their partitions back.
	CauseResumed CauseKind = "resumed"
	// CauseUnknown means that no other cause applies.
	CauseUnknown CauseKind = "unknown"
)

// A Cause is one reason for a rebalance. A rebalance can have several.
type Cause struct {
	Kind   CauseKind `json:"kind"`
	Member string    `json:"member,omitempty"` // the ID of the member that caused the rebalance, if any
	Topic  string    `json:"topic,omitempty"`  // the topic that changed; set for CauseTopic
	Detail string    `json:"detail,omitempty"` // a human-readable explanation; may be empty
}

// String returns a short description of the cause.
func (c Cause) String() string {
	return events.Cause{Kind: events.CauseKind(c.Kind), Member: c.Member, Topic: c.Topic, Detail: c.Detail}.String()
}

func newCauses(causes []events.Cause) (list []Cause) {
	for _, c := range causes {
		list = append(list, Cause{Kind: CauseKind(c.Kind), Member: c.Member, Topic: c.Topic, Detail: c.Detail})
	}
	return list
}
