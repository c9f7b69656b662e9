package inspect

import (
	"time"

	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/watch"
)

// Group is a group as described by its coordinator. Fields have the same meaning for every group
// type, and are nil for types to which they do not apply.
type Group struct {
	Group string `json:"group"`
	// Type is "classic", "consumer" (KIP-848), "share" (KIP-932) or "streams" (KIP-1071), or nil if
	// unknown. Brokers before 3.8 report no type and have only classic groups.
	Type *string `json:"type"`
	// State is the state that the coordinator reports, such as "Stable", "Empty",
	// "PreparingRebalance" or "Reconciling".
	State *string `json:"state"`
	// ProtocolType is the protocol type of a classic group, such as "consumer" or "connect". A
	// group that only stores committed offsets has none.
	ProtocolType *string `json:"protocolType"`
	// Assignor is the protocol that the members of a classic group selected, or the server-side
	// assignor of any other group type.
	Assignor *string `json:"assignor"`
	// Generation is the rebalance counter: the generation of a classic group's last completed
	// rebalance, or the group epoch for the other types. The two are the same counter. A classic
	// group that is converted to a consumer group continues from its generation, and offset commits
	// carry either value in the same field.
	Generation *int32 `json:"generation"`
	// Epoch is the group epoch of a consumer, share or streams group. It increases when members,
	// subscriptions or topics change. Nil for a classic group.
	Epoch *int32 `json:"epoch"`
	// TargetEpoch is the group epoch for which the target assignment was computed. While it is less
	// than Epoch, a new target assignment is pending. Nil for a classic group.
	TargetEpoch *int32 `json:"targetEpoch"`
	// Since is when Generation began, by the coordinator's clock, or nil if unknown. For a classic
	// group it is the time of the state change in its latest record. For a stable group that is the
	// end of the last rebalance; a static member that rejoins does not change it. For the other
	// types it is when the epoch was incremented.
	Since *time.Time `json:"since"`
	// HeldUpBy lists the members of a consumer or streams group that have not reached the target
	// epoch, sorted by ID. Empty if there are none, and nil for the other types.
	HeldUpBy []HoldUp `json:"heldUpBy"`
	// Lag is the group's consumer lag. Nil unless requested with [GroupDetails], or if neither the
	// members nor the committed offsets could be read.
	Lag *GroupLag `json:"lag"`
	// Leader is the member ID of a classic group's leader, which computes the assignment in each
	// rebalance. Nil for an empty group and for the other types, which have no leader. In a
	// member.Elect election, the group leader only counts the votes; the winner is in Elected.
	Leader *string `json:"leader"`
	// Elected is the winner of a member.Elect election, read from the coordinator's response. Nil
	// for other groups and for an election without members. It is also nil, with a warning, if the
	// winner is unknown, as during a rebalance.
	Elected *Elected `json:"elected"`
	// Coordinator is the broker that described the group.
	Coordinator *int32 `json:"coordinator"`
	// OffsetsPartition is the partition of __consumer_offsets that stores the group.
	OffsetsPartition *int32 `json:"offsetsPartition"`
	// Members are sorted by ID. Nil if unknown.
	Members []Member `json:"members"`
}

// Member is one member of a group.
type Member struct {
	ID string `json:"id"`
	// Instance is the static member's group.instance.id, nil for a dynamic
	// member.
	Instance *string `json:"instance"`
	ClientID string  `json:"clientId"`
	// Host is the member's client host as the coordinator reports it, such as "/10.0.0.7".
	Host string `json:"host"`
	// Rack is the member's rack, nil if it sends none.
	Rack *string `json:"rack"`
	// Leader reports whether the member is the group leader, or is nil if unknown. It is true only
	// in classic groups. For the winner of a member.Elect election, see [Group.Elected].
	Leader *bool `json:"leader"`
	// Epoch is the member epoch. It is the epoch of the target assignment that the member has
	// reached or, while the member revokes partitions, is moving to. Nil in a classic group.
	Epoch *int32 `json:"epoch"`
	// Topics are the subscribed topics, sorted. Nil if unknown: while a classic group rebalances,
	// for a regular expression that the broker resolves, and for protocol types that do not use
	// Kafka's consumer format.
	Topics []string `json:"topics"`
	// Assigned is the member's current assignment, by topic. Nil if unknown, as for Topics.
	Assigned []TopicPartitions `json:"assigned"`
	// Owned lists the partitions that the member owns. In a classic group these are the partitions
	// that it reported when it joined, before the latest assignment: nil if it reported none, and
	// empty with an eager assignor. In a consumer or streams group it is Assigned plus the
	// partitions pending revocation. Nil in a share group, whose members share partitions.
	Owned []TopicPartitions `json:"owned"`
	// Target is the member's target assignment in a consumer or streams group. Nil for the other
	// types.
	Target []TopicPartitions `json:"target"`
	// WarmUps are the partitions that a groupkit member prepares before it takes them over. Nil if
	// there are none, and while a classic group rebalances.
	WarmUps []WarmUp `json:"warmUps"`
	// Classic reports whether a member of a consumer group uses the classic protocol, as happens
	// during a migration. Nil if unknown.
	Classic *bool `json:"classic"`
	// Traits are the member.Traits that a groupkit member sent. Nil for other clients, and in
	// groups that are not classic.
	Traits *Traits `json:"traits"`
	// Candidacy is the metadata of a participant in a member.Elect election. Nil in other groups.
	Candidacy *Candidacy `json:"candidacy"`
	// Lag is the member's lag in records, summed over those of its partitions whose lag is known.
	// Nil unless requested, if no lag is known, and in a share group.
	Lag *int64 `json:"lag"`
	// Load is the load that member.Config.AutoBalance measured. It is requested together with Lag.
	// Nil if the group reports no load, and while it rebalances.
	Load *MemberLoad `json:"load,omitempty"`
}

// HoldUp is a member that has not reached the group's target epoch.
type HoldUp struct {
	Member string `json:"member"`
	// Epoch is the member epoch.
	Epoch *int32 `json:"epoch"`
	// Revoke lists the partitions that the member must revoke. If it is empty, the member only has
	// to receive its target assignment with its next heartbeat.
	Revoke []TopicPartitions `json:"revoke"`
	// Waiting lists the IDs of the members that are waiting for those partitions, sorted.
	Waiting []string `json:"waiting"`
}

// TopicPartitions are partitions of one topic, sorted.
type TopicPartitions = watch.TopicPartitions

// A WarmUp is a set of partitions that a member prepares while another member still consumes them.
type WarmUp = watch.WarmUp

// Elected is the winner of a member.Elect election, as announced to the members in the group's last
// rebalance. Kafka's group leader only counts the votes, and may be another member.
type Elected = watch.Elected

// Candidacy is the metadata that an election participant sent in the last completed rebalance.
type Candidacy = offsetslog.Candidacy

// Traits are the properties that a groupkit member reports to the group leader. See member.Traits.
type Traits = offsetslog.Traits
