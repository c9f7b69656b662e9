package watch

import (
	"slices"
	"time"
)

// PartitionsLook is a consistent snapshot of brokers and partitions from one response.
//
// Low-level: needed only to feed a [Differ].
type PartitionsLook struct {
	At time.Time
	// Brokers are the live brokers.
	Brokers []int32
	// Addresses are the brokers' advertised addresses as host:port. Unknown addresses are omitted.
	Addresses map[int32]string
	// Partitions are the partitions of the requested topics.
	Partitions []Partition
	// Unanswered lists the topics for which the response had an error, and may list healthy topics
	// that have not changed. The Differ keeps their previous state.
	Unanswered []string
}

// Partition is the polled state of one partition.
type Partition struct {
	Topic string `json:"topic"`
	// TopicID distinguishes a topic from an earlier one of the same name. Zero if not reported.
	TopicID   [16]byte `json:"-"`
	Partition int32    `json:"partition"`
	// Leader is the partition leader, or nil if there is none.
	Leader *int32 `json:"leader"`
	// LeaderEpoch is the leader epoch, or nil if not reported.
	LeaderEpoch *int32  `json:"leaderEpoch"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr"`
	// ELR are the eligible leader replicas (KIP-966), or nil if unknown.
	ELR []int32 `json:"elr,omitempty"`
	// LastKnownELR are the last known eligible leader replicas, or nil if unknown.
	LastKnownELR []int32 `json:"lastKnownElr,omitempty"`
	// Offline are replicas whose broker or disk is down.
	Offline []int32 `json:"offline,omitempty"`
}

// Degraded reports whether some replicas are out of sync. Only such a partition can have eligible
// leader replicas; see [Differ.Eligible].
func (p Partition) Degraded() bool { return len(p.ISR) < len(p.Replicas) }

// ControllerLook is the result of one poll of the controller.
//
// Low-level: needed only to feed a [Differ].
type ControllerLook struct {
	At time.Time
	Controller
}

// Controller is the active controller.
type Controller struct {
	// Node is nil if there is none.
	Node *int32 `json:"node"`
	// Epoch is the controller epoch.
	Epoch int32 `json:"epoch"`
}

// GroupsLook is the result of one poll of a coordinator's groups.
//
// Low-level: needed only to feed a [Differ].
type GroupsLook struct {
	At time.Time
	// Answered is when the response arrived. If it is zero, the field At is used.
	Answered time.Time
	// Node is the coordinator that responded.
	Node int32
	// Groups are the groups that the coordinator described.
	Groups []Group
	// Absent lists the requested groups that do not exist.
	Absent []string
	// Forgotten lists the groups in Absent that the caller will stop polling, so that the Differ
	// can discard their state.
	Forgotten []string
	// Appeared names the entries of GroupsLook.Groups that were created since the caller last
	// listed the cluster's groups. The Differ reports them as new. Any other unfamiliar group
	// counts as already existing, and is reported in a [Snapshot].
	Appeared []string
}

// Group is the polled state of one group.
type Group struct {
	Group string `json:"group"`
	// Type is "classic", "consumer", "share" or "streams".
	Type         string  `json:"type"`
	State        string  `json:"state"`
	ProtocolType string  `json:"protocolType,omitempty"`
	Assignor     *string `json:"assignor"`
	// Generation is a classic group's latest generation in __consumer_offsets. With server-side
	// assignment, it is the group epoch. Nil if unknown.
	Generation *int32 `json:"generation"`
	// Leader is the member ID of the latest group leader in __consumer_offsets, or nil if unknown.
	Leader *string `json:"leader"`
	// Elected is the winner of a member.Elect election. Nil, and omitted from JSON, for other
	// groups or if unknown, as during a rebalance.
	Elected *Elected `json:"elected,omitempty"`
	// OffsetsPartition is the partition of __consumer_offsets that holds the group,
	// nil if not known.
	OffsetsPartition *int32   `json:"offsetsPartition"`
	Members          []Member `json:"members"`
}

// Settled reports whether no rebalance is in progress.
func (g Group) Settled() bool { return g.State == "Stable" || g.State == "Empty" }

// A WarmUp is a set of partitions that a member is preparing to take over, for example by loading
// state, while their current owner still consumes them. See member.Config.WarmUp.
type WarmUp struct {
	Partitions []TopicPartitions `json:"partitions"`
	// Since is when the member began to prepare, by its own clock. It is nil if the warm-up began
	// in the current generation, because the member reports the time only when it next rejoins.
	Since *time.Time `json:"since"`
	// Ready reports whether the member has finished preparing, or has run out of time to prepare.
	// Once Ready is true, the current owner revokes the partitions.
	Ready bool `json:"ready"`
	// Failing reports whether the member's open function was failing or stalled when the member last
	// joined. A failure triggers no rebalance, so it may show only much later.
	Failing bool `json:"failing,omitempty"`
	// Timeout is the member's member.Config.WarmUp, or 0 if unknown. Only a failing warm-up lasts longer.
	Timeout Millis `json:"timeoutMs,omitempty"`
}

// Member is the polled state of one group member.
type Member struct {
	MemberRef
	// Topics are the subscribed topics, sorted. Nil if not reported, as while a classic group
	// rebalances.
	Topics []string `json:"topics"`
	// Assigned is the member's assignment, sorted. Nil if not reported.
	Assigned []TopicPartitions `json:"assigned"`
	// Owned lists the partitions that a KIP-848 member owns now. During a rebalance, they can differ
	// from its target assignment (Member.Assigned). Nil if not reported.
	Owned []TopicPartitions `json:"owned,omitempty"`
	// WarmUps lists the partitions that the member is preparing to take over; see
	// member.Config.WarmUp.
	WarmUps []WarmUp `json:"warmUps,omitempty"`
	// LoadRebalances counts the rebalances that the member, as group leader, has triggered to even
	// out load (member.Config.AutoBalance) or to make postponed moves (assign.LimitMoves).
	LoadRebalances int32 `json:"loadRebalances,omitempty"`
	// JoinedWith is the generation that a classic member reported in its JoinGroup request, which
	// is the last generation that it took part in. It is nil if the member is new or reported none.
	JoinedWith *int32 `json:"joinedWith,omitempty"`
	// Epoch is the group epoch that a KIP-848 member has reached.
	Epoch *int32 `json:"epoch,omitempty"`
	// Classic reports whether a member of a KIP-848 group still uses the classic protocol. Nil if
	// not reported.
	Classic *bool `json:"classic,omitempty"`
	// Unreadable is the reason why the member's subscription cannot be decoded. Empty if it was
	// decoded or not reported.
	Unreadable string `json:"unreadable,omitempty"`
	// SessionTimeout and RebalanceTimeout are a classic member's timeouts, or 0 if unknown. They
	// are available only from __consumer_offsets.
	SessionTimeout   Millis `json:"sessionTimeoutMs,omitempty"`
	RebalanceTimeout Millis `json:"rebalanceTimeoutMs,omitempty"`
	// UserData reports whether the member's assignment includes user data.
	UserData bool `json:"userData,omitempty"`
	// Resetting reports whether the member joined only to pause the running group while its offsets
	// are reset.
	Resetting bool `json:"resetting,omitempty"`
}

// TopicPartitions are partitions of one topic, sorted.
type TopicPartitions struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
}

// RecordsLook is the result of one read of __consumer_offsets: records of classic groups, in log
// order.
//
// Low-level: needed only to feed a [Differ].
type RecordsLook struct {
	At time.Time
	// Answered is when the response arrived. If it is zero, the field At is used.
	Answered time.Time
	Records  []GroupRecord
	// Begun lists the partitions of __consumer_offsets that the caller is reading for the first
	// time.
	Begun []int32
	// Partitions lists the partitions of __consumer_offsets that were read to the end, so that no
	// record written before At is still unread.
	Partitions []int32
	// Gaps lists the partitions of __consumer_offsets in which the caller skipped records, because
	// it could not keep up or can no longer read the partition.
	Gaps []int32
}

// GroupRecord is one record of a classic group in __consumer_offsets.
type GroupRecord struct {
	Group string
	// Written is the record's timestamp: when the coordinator received the group leader's
	// assignment.
	Written time.Time
	// Entered is when the group entered the recorded state. For a rebalance, that is when all
	// members had joined. Zero if not recorded.
	Entered    time.Time
	Generation int32
	Leader     *string
	Elected    *Elected
	Protocol   *string
	Members    []Member
	// Reason is the cause of the rebalance that a groupkit leader announced, or "". It is untrusted text.
	Reason string
	// Tombstone reports that the group was deleted or converted to another type. The record then
	// has no generation, leader or members.
	Tombstone bool
}

// OffsetsLook is the result of one poll of a group's offsets in its assigned partitions.
//
// Low-level: needed only to feed a [Differ].
type OffsetsLook struct {
	At      time.Time
	Group   string
	Offsets []Offset
}

// Offset is a group's position in one partition.
type Offset struct {
	Topic     string
	Partition int32
	// Committed is -1 if nothing is committed.
	Committed int64
	End       int64
	// From is the first unprocessed offset. Leave it 0 if that is Offset.Committed. If retention
	// has deleted unprocessed records, set From to the log start offset. If the group has no
	// commit, set it to the log end offset at the time when the partition was assigned.
	From int64
	// CaughtUp reports that the group has no records to process even if Committed is less than End,
	// for example because only transaction markers remain.
	CaughtUp bool
	// Transaction is the open transaction that keeps read_committed consumers from reading the
	// unprocessed records, or nil.
	Transaction *Transaction
	// Due is set only for a retry topic. It is the time from which the record at the committed
	// offset may be retried.
	Due time.Time
}

// FailedLook is a failed poll.
//
// Low-level: needed only to feed a [Differ].
type FailedLook struct {
	// Began is when the poll started, and At is when it failed. If Began is zero, the poll counts
	// as having started when it failed.
	Began, At time.Time
	// Part and Node name the data and the broker that were polled; see [SightChange].
	Part string
	Node *int32
	// Of identifies the request, if polling one FailedLook.Part takes several requests. It can be
	// any unique string, and does not appear in events. An outage ends only when every failed
	// request has succeeded again.
	Of            string
	Code, Message string
}

func equal[T comparable](a, b *T) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

func without(all, excluded []int32) []int32 {
	left := []int32{}
	for _, n := range all {
		if !slices.Contains(excluded, n) {
			left = append(left, n)
		}
	}
	return left
}
