package offsetslog

import (
	"time"

	"github.com/groupkit/groupkit/inspect/watch"
)

// Kind is the kind of an [Entry].
type Kind string

// Entry kinds. The record type numbers are those of CoordinatorRecordType in Kafka 4.4.
const (
	// KindGeneration: the state of a classic group, written when a rebalance completes, when the
	// group becomes empty, and when a static member rejoins with a new member ID. Record type 2.
	KindGeneration Kind = "generation"
	// KindCommit: an offset was committed or deleted. Record types 0 and 1.
	KindCommit Kind = "commit"
	// KindTransactionEnd: a transaction that held commits of the group was
	// committed or aborted (a control record).
	KindTransactionEnd Kind = "transactionEnd"
	// KindEpoch: the group epoch of a consumer, share or streams group, which increases when
	// members or topics change. Record types 3, 11 and 17.
	KindEpoch Kind = "epoch"
	// KindMember: a member joined, changed its metadata, or left. Record types 5, 10 and 19.
	KindMember Kind = "member"
	// KindTargetEpoch: a target assignment was made for a group epoch. Record types 6, 12 and 20.
	KindTargetEpoch Kind = "targetEpoch"
	// KindTarget: a member's target assignment. Record types 7, 13 and 21.
	KindTarget Kind = "target"
	// KindCurrent: a member's current assignment and reconciliation state. Record types 8, 14 and
	// 22.
	KindCurrent Kind = "current"
	// KindTopics: a consumer group's subscribed topics, written by brokers before 4.1. Record type
	// 4.
	KindTopics Kind = "topics"
	// KindPattern: the topics that match a consumer group's subscription pattern. Record type 16.
	KindPattern Kind = "pattern"
	// KindShareState: the partitions for which a share group keeps state. Record type 15.
	KindShareState Kind = "shareState"
	// KindTopology: the topology of a streams group. Record type 23.
	KindTopology Kind = "topology"
)

// Entry is one decoded record of __consumer_offsets. Entry.Kind determines which of the detail
// fields (Generation through ShareState) are set; the others are nil and omitted from JSON. A
// tombstone or an unreadable record has no details, except that a commit still has its topic and
// partition in [Entry.Commit].
type Entry struct {
	// Offset is the record's offset in its partition.
	Offset int64 `json:"offset"`
	// Timestamp is when the coordinator wrote the record, by its clock. Zero if it is outside the
	// years 1970 to 9999.
	Timestamp time.Time `json:"timestamp"`
	Kind      Kind      `json:"kind"`
	// Type is the group type that writes such records: "classic", "consumer", "share" or "streams".
	// Nil for commits and transaction markers, which are not specific to one group type.
	Type *string `json:"type"`
	// Deleted reports whether the record is a tombstone. A [KindMember] tombstone means that the
	// member left. A [KindGeneration] or [KindEpoch] tombstone means that the group was deleted or
	// converted to another type.
	Deleted bool `json:"deleted"`
	// Member is the ID of the member that the record is about, nil if it is
	// about the group.
	Member *string `json:"member"`
	// Unreadable is the reason why the record's value could not be decoded, or nil.
	Unreadable *string `json:"unreadable"`

	Generation  *Generation  `json:"generation,omitempty"`  // set for KindGeneration
	Commit      *Commit      `json:"commit,omitempty"`      // set for KindCommit
	Transaction *Transaction `json:"transaction,omitempty"` // set for KindTransactionEnd, and for KindCommit in a transaction
	// Epoch is the group epoch (KindEpoch), the target assignment's epoch (KindTargetEpoch), or the
	// topology epoch (KindTopology).
	Epoch      *int32      `json:"epoch,omitempty"`
	Details    *Member     `json:"details,omitempty"`    // set for KindMember
	Assignment *Assignment `json:"assignment,omitempty"` // set for KindTarget and KindCurrent
	Topics     *Topics     `json:"topics,omitempty"`     // set for KindTopics, KindPattern and KindTopology
	ShareState *ShareState `json:"shareState,omitempty"` // set for KindShareState
}

// Generation is the state of a classic group (GroupMetadataValue).
type Generation struct {
	// Generation counts the rebalances that were completed.
	Generation int32 `json:"generation"`
	// ProtocolType is the group's protocol type, such as "consumer".
	ProtocolType *string `json:"protocolType"`
	// Assignor is the protocol that the members agreed on, nil for a group
	// without members.
	Assignor *string `json:"assignor"`
	// Leader is the member ID of the group leader, or nil for an empty group. If the group is a
	// leader election run with member.Elect, the winner is in Elected and may be another member.
	Leader *string `json:"leader"`
	// Elected is the winner of a member.Elect election. Nil, and omitted from JSON, for other
	// groups, for an empty group, or if it cannot be decoded.
	Elected *watch.Elected `json:"elected,omitempty"`
	// Reason is the cause of the rebalance according to the group leader, such as "forced: tenants changed" after
	// member.Member.Replan. It is untrusted text. Nil, and omitted from JSON, unless the leader has
	// member.HooksConfig.Announce.
	Reason *string `json:"reason,omitempty"`
	// Since is when the group entered the recorded state. Nil before record version 2.
	Since *time.Time `json:"since"`
	// Members are sorted by ID.
	Members []Member `json:"members"`
	// Joined and Left list the IDs of the members that were added and removed since the group's
	// previous record. Nil if no previous record was read. A static member that rejoins gets a new
	// ID, and so appears in both.
	Joined []string `json:"joined"`
	Left   []string `json:"left"`
}

// Member is a member as recorded in __consumer_offsets.
type Member struct {
	ID       string  `json:"id"`
	Instance *string `json:"instance"`
	Rack     *string `json:"rack"`
	ClientID string  `json:"clientId"`
	Host     string  `json:"host"`
	// SessionTimeout and RebalanceTimeout are in milliseconds, or nil if not recorded.
	SessionTimeout   *int32 `json:"sessionTimeout"`
	RebalanceTimeout *int32 `json:"rebalanceTimeout"`
	// Topics are the subscribed topics, sorted. Nil if not recorded.
	Topics []string `json:"topics"`
	// Pattern is the regular expression subscribed to, nil if there is none.
	Pattern *string `json:"pattern"`
	// Owned lists the partitions that a classic member reported as owned when it joined, or is nil
	// if it reported none.
	Owned []watch.TopicPartitions `json:"owned"`
	// Assigned is the assignment from a classic group's leader, or nil if not recorded.
	Assigned []watch.TopicPartitions `json:"assigned"`
	// WarmUps lists the partitions that the member is preparing to take over; see
	// member.Config.WarmUp.
	WarmUps []watch.WarmUp `json:"warmUps,omitempty"`
	// LoadRebalances counts the rebalances that the member, as group leader, has triggered to even
	// out load; see member.Config.AutoBalance.
	LoadRebalances int32 `json:"loadRebalances,omitempty"`
	// Assignor is the server-side assignor that a member of a consumer group requests, or nil for
	// the broker's default.
	Assignor *string `json:"assignor"`
	// Classic reports whether a member of a KIP-848 group uses the classic protocol, as during an
	// online migration.
	Classic bool `json:"classic"`
	// Traits are the capacity, limits, labels and draining flag that a groupkit member sent to the
	// group leader.
	Traits *Traits `json:"traits"`
	// Resetting reports whether the member joined only to pause the running group while its offsets
	// are reset.
	Resetting bool `json:"resetting,omitempty"`
	// ProcessID and Tags are set for members of streams groups.
	ProcessID *string           `json:"processId,omitempty"`
	Tags      map[string]string `json:"tags,omitempty"`
}

// Traits are the properties that a groupkit member reports to the group leader. See member.Traits.
type Traits struct {
	// Capacity is the member's relative share of the load; 0 means 1.
	Capacity float64 `json:"capacity"`
	// MaxPartitions and MaxWeight limit the member's assignment; 0 means no limit.
	MaxPartitions int32             `json:"maxPartitions,omitempty"`
	MaxWeight     float64           `json:"maxWeight,omitempty"`
	Labels        map[string]string `json:"labels"`
	// Draining reports whether the member is about to leave, and has asked the leader to move all
	// its partitions to other members.
	Draining bool `json:"draining"`
}

// Commit is a committed offset.
type Commit struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Offset is the next offset to consume, or nil if the commit was deleted.
	Offset *int64 `json:"offset"`
	// LeaderEpoch is the leader epoch of the last consumed record, or nil if not recorded.
	LeaderEpoch *int32 `json:"leaderEpoch"`
	// Metadata is the commit's metadata string.
	Metadata string `json:"metadata"`
	// CommittedAt is the commit time by the coordinator's clock, or nil if the commit was deleted.
	CommittedAt *time.Time `json:"committedAt"`
}

// Transaction is the producer and the outcome of a transactional offset commit.
type Transaction struct {
	ProducerID    int64 `json:"producerId"`
	ProducerEpoch int16 `json:"producerEpoch"`
	// Outcome is "committed", "aborted" or "open". It is "open" if no commit or abort marker was
	// read for the transaction. While the transaction is open, its offset commit is not in effect.
	Outcome string `json:"outcome"`
}

// Transaction outcomes.
const (
	transactionOpen      = "open"
	TransactionCommitted = "committed"
	TransactionAborted   = "aborted"
)

// Assignment is the current or target assignment of a member of a consumer, share or streams group.
type Assignment struct {
	// Epoch and PreviousEpoch are the member's current and previous member epoch. They are set only
	// in a current assignment ([KindCurrent]).
	Epoch         *int32 `json:"epoch"`
	PreviousEpoch *int32 `json:"previousEpoch"`
	// State is the member's reconciliation state (KindCurrent only): "Stable", "Unrevoked" (it must
	// still revoke partitions), "Unreleased" (it waits for other members to revoke partitions) or
	// "Unknown".
	State *string `json:"state"`
	// Assigned lists the partitions, and is nil for a streams group. A deleted or unauthorized
	// topic is named by its ID.
	Assigned []watch.TopicPartitions `json:"assigned"`
	// Revoking lists the partitions that the member still has to revoke. It is set only in the
	// current assignment ([KindCurrent]) of a member of a consumer group.
	Revoking []watch.TopicPartitions `json:"revoking"`
	// Tasks are the member's tasks in a streams group. It is nil for other group types.
	Tasks *Tasks `json:"tasks,omitempty"`
}

// Tasks are the tasks of a member of a streams group. In each entry, the Topic field holds the ID
// of the subtopology.
type Tasks struct {
	Active   []watch.TopicPartitions `json:"active"`
	Standby  []watch.TopicPartitions `json:"standby"`
	Warmup   []watch.TopicPartitions `json:"warmup"`
	Revoking []watch.TopicPartitions `json:"revoking"` // active tasks pending revocation
}

// Topics are topics that a group subscribes to, sorted.
type Topics struct {
	// Pattern is the regular expression that the topics match (KindPattern).
	Pattern *string  `json:"pattern"`
	Topics  []string `json:"topics"`
}

// ShareState lists the partitions for which a share group keeps state.
type ShareState struct {
	Initializing []watch.TopicPartitions `json:"initializing"`
	Initialized  []watch.TopicPartitions `json:"initialized"`
	// Deleting lists the topics whose state is being deleted.
	Deleting []string `json:"deleting"`
}
