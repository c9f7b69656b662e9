package member

import (
	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/planner"
)

// A Round describes a rebalance to OnPlan: the group and the proposed plan.
type Round struct {
	Group      string // the group ID
	Generation int32  // the generation that the plan is for
	Leader     string // this member's ID
	Protocol   string // the protocol that the coordinator chose

	// Cooperative is true if moving partitions are withheld until their owners
	// have revoked them.
	Cooperative bool

	// Problem is the assignor's input: the members and topics. It must not be
	// modified. A partition whose move is waiting for [Config.WarmUp] counts as
	// owned by its next owner.
	Problem assign.Group

	// Held lists the IDs of departed members whose partitions [Hold] reserves.
	// They still appear in Round.Problem. Partitions assigned to them stay
	// unowned.
	Held []string

	// Causes are the known reasons for the rebalance.
	Causes []Cause

	// Isolated lists the IDs of members with unreadable metadata. They are not
	// in Round.Problem, and cannot be assigned partitions.
	Isolated []string

	// Proposed is the plan that the assignor returned, and Stats describes its
	// balance and moves. OnPlan may modify Proposed in place and return it.
	Proposed assign.Plan
	Stats    assign.Stats

	// Previous is the last assignment that the group adopted in this term, and
	// PreviousMembers are its members. Both are nil in the first rebalance of a
	// term.
	Previous        assign.Assignment
	PreviousMembers []assign.Member
}

func newRound(p planner.Proposal) Round {
	return Round{
		Group: p.Group, Generation: p.Generation, Leader: p.Leader, Protocol: p.Protocol, Cooperative: p.Cooperative,
		Problem: p.Problem, Held: p.Held, Causes: newCauses(p.Causes), Isolated: p.Isolated,
		Proposed: p.Proposed, Stats: p.Stats, Previous: p.Previous, PreviousMembers: p.PreviousMembers,
	}
}

// A CauseKind classifies the reason for a rebalance.
type CauseKind string

// The kinds of causes. Except for CauseFirst, CauseForced and CauseUnknown, the
// leader derives them by comparing the group with the last rebalance in which
// its plan was adopted.
const (
	// CauseFirst means that this is the leader's first rebalance, so it has
	// nothing to compare with.
	CauseFirst CauseKind = "first"
	// CauseJoined means that Cause.Member joined the group.
	CauseJoined CauseKind = "joined"
	// CauseLeft means that Cause.Member left or was evicted.
	CauseLeft CauseKind = "left"
	// CauseRestarted means that a member restarted and rejoined. Cause.Member
	// is its new member ID. The leader recognizes a restarted member by its
	// group.instance.id or, for a dynamic member, by its value for the label
	// that [Hold.Label] names, such as a pod name.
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

	// CauseForced means that this member triggered the rebalance. Cause.Detail
	// gives the reason.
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
	Member string    `json:"member,omitempty"`
	Topic  string    `json:"topic,omitempty"`
	Detail string    `json:"detail,omitempty"`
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
