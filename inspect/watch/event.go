package watch

import (
	"fmt"
	"strconv"
	"time"
)

// Kind is the type of an [Event], and determines which of its detail fields is set.
type Kind string

const (
	// KindSnapshot: the initial state of one part of the cluster.
	KindSnapshot Kind = "snapshot"
	// KindBroker: a broker came up or went down.
	KindBroker Kind = "broker"
	// KindController: the controller changed, or there is none.
	KindController Kind = "controller"
	// KindLeader: a partition had an election.
	KindLeader Kind = "leader"
	// KindTopic: a topic was created, deleted or given more partitions.
	KindTopic Kind = "topic"
	// KindISR: a partition's ISR or replica set changed.
	KindISR Kind = "isr"
	// KindCoordinator: a group's coordinator changed.
	KindCoordinator Kind = "coordinator"
	// KindGroup: a group appeared, disappeared, changed its type, or started to rebalance.
	KindGroup Kind = "group"
	// KindGeneration: a rebalance of a group completed.
	KindGeneration Kind = "generation"
	// KindLag: a group stalled on a partition, or resumed.
	KindLag Kind = "lag"
	// KindSight: polling a part of the cluster failed, or recovered.
	KindSight Kind = "sight"
)

// Event is one change. Exactly one of its pointer fields is set, and Event.Kind says which.
type Event struct {
	Kind Kind `json:"kind"`
	// At is when the change was observed. Package inspect reports times in UTC.
	At time.Time `json:"at"`
	// After is when the previous state was last observed, so the change happened between
	// Event.After and Event.At. It is zero, and omitted from JSON, if there is no previous
	// observation.
	After time.Time `json:"after,omitzero"`

	Snapshot    *Snapshot          `json:"snapshot,omitempty"`
	Broker      *BrokerChange      `json:"broker,omitempty"`
	Controller  *ControllerChange  `json:"controller,omitempty"`
	Leader      *LeaderChange      `json:"leader,omitempty"`
	Topic       *TopicChange       `json:"topic,omitempty"`
	ISR         *ISRChange         `json:"isr,omitempty"`
	Coordinator *CoordinatorChange `json:"coordinator,omitempty"`
	Group       *GroupChange       `json:"group,omitempty"`
	Generation  *GenerationChange  `json:"generation,omitempty"`
	Lag         *LagChange         `json:"lag,omitempty"`
	Sight       *SightChange       `json:"sight,omitempty"`
}

// Snapshot is the initial state of one part of the cluster. The fields for the other parts are nil.
type Snapshot struct {
	// Brokers and Partitions are set together: the live brokers, and the watched partitions sorted
	// by topic and number.
	Brokers    []int32     `json:"brokers,omitempty"`
	Partitions []Partition `json:"partitions,omitempty"`
	// Controller is the active controller.
	Controller *Controller `json:"controller,omitempty"`
	// Groups are the groups of one coordinator, sorted by name. A coordinator without groups
	// produces no snapshot.
	Groups []Group `json:"groups,omitempty"`
	// Absent are groups that are watched by name and do not exist.
	Absent []string `json:"absent,omitempty"`
	// AbsentTopics are topics that are watched by name but do not exist or are not authorized. It
	// is set together with Brokers and Partitions.
	AbsentTopics []string `json:"absentTopics,omitempty"`
	// NewClusterID means that the brokers' address now leads to another cluster, which has this ID. All earlier
	// state ends with this event, including outages and stalls, and new snapshots follow.
	NewClusterID string `json:"newClusterId,omitempty"`
}

// BrokerChange reports that a broker joined or left the set of live brokers. It also reports a live
// broker whose address changed between two polls, which means that the broker was replaced or
// moved.
type BrokerChange struct {
	Node int32 `json:"node"`
	Up   bool  `json:"up"`
	// Address is the advertised address, and WasAt is the previous one if it differs. Each is
	// empty if it was not reported.
	Address string `json:"address,omitempty"`
	WasAt   string `json:"wasAt,omitempty"`
}

// ControllerChange reports a controller election.
type ControllerChange struct {
	// From and To are node IDs, or nil if there is no controller or it is unknown.
	From *int32 `json:"from"`
	To   *int32 `json:"to"`
	// FromEpoch and ToEpoch are the controller epochs.
	FromEpoch *int32 `json:"fromEpoch"`
	ToEpoch   *int32 `json:"toEpoch"`
	// Unseen is the number of epochs between FromEpoch and ToEpoch that no poll observed. Each such
	// epoch had either a short-lived controller or an election without a winner.
	Unseen int32 `json:"unseen"`
}

// Cause is the reason for a partition leader change.
type Cause string

const (
	// CauseBrokerGone: the previous leader was killed, fenced or shut down. Either an in-sync
	// replica took over, or the partition went offline.
	CauseBrokerGone Cause = "broker-gone"
	// CauseBrokerBack: the partition was offline, and an electable replica returned.
	CauseBrokerBack Cause = "broker-back"
	// CausePreferred: a manual or automatic preferred election moved leadership back to the first
	// replica.
	CausePreferred Cause = "preferred-election"
	// CauseReassignment: the partition was reassigned.
	CauseReassignment Cause = "reassignment"
	// CauseUnclean: the new leader was not in sync, and records may be lost.
	CauseUnclean Cause = "unclean-election"
	// CauseUnknown: the observations do not determine the cause.
	CauseUnknown Cause = "unknown"
)

// LeaderChange reports a leader election in one partition.
type LeaderChange struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// From and To are broker IDs, or nil for no leader. They are equal if the leader epoch
	// increased between two polls, but the same broker leads in both.
	From *int32 `json:"from"`
	To   *int32 `json:"to"`
	// FromEpoch and ToEpoch are the leader epochs, or nil if not reported.
	FromEpoch *int32 `json:"fromEpoch"`
	ToEpoch   *int32 `json:"toEpoch"`
	// Unseen is the number of leader epochs between FromEpoch and ToEpoch that no poll observed.
	// Each is normally a missed election. With ZooKeeper, and before Kafka 3.6, the epoch also
	// increases when a follower leaves the ISR.
	Unseen int32 `json:"unseen"`
	// Cause is the cause of the last election, and Evidence lists the observations behind it.
	Cause    Cause    `json:"cause"`
	Evidence []string `json:"evidence"`
}

// TopicChange reports that a topic was created, deleted or given more partitions. Losing access to
// a topic is reported as a deletion.
type TopicChange struct {
	Topic string `json:"topic"`
	// From and To are the old and new partition counts. From is nil for a created topic, and To is
	// nil for a deleted one.
	From *int `json:"from"`
	To   *int `json:"to"`
	// Anew reports that the topic was deleted and recreated between two polls. TopicChange.From is
	// then the partition count of the deleted topic, none of whose data remains.
	Anew bool `json:"anew"`
	// Partitions are the new partitions as first observed, sorted by number.
	Partitions []Partition `json:"partitions"`
}

// ISRChange reports a change of a partition's ISR or replica set.
type ISRChange struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Left      []int32 `json:"left"`
	Joined    []int32 `json:"joined"`
	// ISR is the new ISR, a subset of Replicas.
	ISR      []int32 `json:"isr"`
	Replicas []int32 `json:"replicas"`
	// WereReplicas is the previous replica list, set only if the replicas or their order changed.
	// If the ISR stayed the same, ISRChange.Left and ISRChange.Joined are empty.
	WereReplicas []int32 `json:"wereReplicas,omitempty"`
}

// CoordinatorChange reports that a group's partition of __consumer_offsets has a new leader.
type CoordinatorChange struct {
	Group     string `json:"group"`
	Partition int32  `json:"partition"`
	// From and To are brokers, nil for none.
	From *int32 `json:"from"`
	To   *int32 `json:"to"`
	// Cause is the reason why the group's partition of __consumer_offsets changed its leader, and
	// Evidence lists the observations that show it.
	Cause    Cause    `json:"cause"`
	Evidence []string `json:"evidence"`
}

// GroupChange reports a change to a group other than a completed rebalance.
type GroupChange struct {
	Group string `json:"group"`
	// From and To are group states. From is nil for a new group, and To is nil for a group that
	// disappeared.
	From *string `json:"from"`
	To   *string `json:"to"`
	// FromType and ToType are group types. They differ if the group was converted.
	FromType *string `json:"fromType"`
	ToType   *string `json:"toType"`
	// Members is the number of members, or nil if unknown.
	Members *int `json:"members"`
	// Joined lists the members of a newly created group. It is empty if a [KindGeneration] event
	// follows, because that event lists them.
	Joined []MemberRef `json:"joined,omitempty"`
}

// MemberRef identifies a member in human-readable terms.
type MemberRef struct {
	ID       string  `json:"id"`
	Instance *string `json:"instance"`
	ClientID string  `json:"clientId"`
	Host     string  `json:"host"`
}

// Source is the origin of an observation.
type Source string

const (
	// SourceLog: from __consumer_offsets.
	SourceLog Source = "log"
	// SourcePoll: from polling the coordinator.
	SourcePoll Source = "poll"
)

// GenerationChange reports a completed rebalance. If several rebalances happened between two polls,
// one GenerationChange covers them all.
type GenerationChange struct {
	Group string `json:"group"`
	// From and To are the old and new generation; with server-side assignment, they are group
	// epochs. They are equal if a static member was replaced without a rebalance. They are nil if
	// unknown, for example for a classic group if you may not read __consumer_offsets.
	From *int32 `json:"from"`
	To   *int32 `json:"to"`
	// Unseen is the number of unobserved generations between the old and the new generation, or nil
	// if unknown.
	Unseen *int32 `json:"unseen"`
	// Joined and Left list the members that joined and left. A replaced static member is in both.
	Joined []MemberRef `json:"joined"`
	Left   []MemberRef `json:"left"`
	// Members is the number of members.
	Members int `json:"members"`
	// FromLeader and ToLeader are the member IDs of the old and new group leader, or nil if
	// unknown. For the winner of a leader election run with member.Elect, see ToElected.
	FromLeader *string `json:"fromLeader"`
	ToLeader   *string `json:"toLeader"`
	// FromElected and ToElected are the old and new winner of a member.Elect election. Nil, and
	// omitted from JSON, for other groups or if unknown.
	FromElected *Elected `json:"fromElected,omitempty"`
	ToElected   *Elected `json:"toElected,omitempty"`
	// Assignor is the assignor in use, or nil if unknown.
	Assignor *string `json:"assignor"`
	// Moved is the number of partitions that were assigned to a member that did not own them in
	// the previous generation, or nil if unknown.
	Moved *int `json:"moved"`
	// Revoked is the number of partitions that lost their owner and have none now. A cooperative
	// move takes two rebalances: the first counts it in Revoked, and the second in Moved.
	Revoked int `json:"revoked,omitempty"`
	// AutoBalance reports that member.Config.AutoBalance triggered the rebalance, or the move that
	// the rebalance continues. It is also true for moves that a move limit postponed, and false if
	// members also joined or left.
	AutoBalance bool `json:"autoBalance,omitempty"`
	// NotStable is how long the group was not stable. It is zero if __consumer_offsets shows that a
	// static member was replaced without a rebalance.
	NotStable Span `json:"notStable"`
	// Source says whether the rebalance was found in __consumer_offsets or by polling.
	Source Source `json:"source"`
}

// Span is a duration for which polling gives only a lower and an upper bound.
type Span struct {
	AtLeast Millis `json:"atLeastMs"`
	AtMost  Millis `json:"atMostMs"`
}

// Millis is a duration that is a whole number of milliseconds in JSON.
type Millis time.Duration

// Duration returns the value as a time.Duration.
func (m Millis) Duration() time.Duration { return time.Duration(m) }

// String formats the value as a duration, rounded to milliseconds.
func (m Millis) String() string { return m.Duration().Round(time.Millisecond).String() }

// MarshalJSON implements [encoding/json.Marshaler].
func (m Millis) MarshalJSON() ([]byte, error) {
	return strconv.AppendInt(nil, m.Duration().Milliseconds(), 10), nil
}

// UnmarshalJSON implements [encoding/json.Unmarshaler].
func (m *Millis) UnmarshalJSON(raw []byte) error {
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err != nil {
		return fmt.Errorf("invalid duration %s: use a number of milliseconds: %w", raw, err)
	}
	*m = Millis(time.Duration(n) * time.Millisecond)
	return nil
}

// LagChange reports that a group stopped making progress on an assigned partition, or resumed.
type LagChange struct {
	Group     string `json:"group"`
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Stalled is true when the partition stalls, and false when the stall ends.
	Stalled bool `json:"stalled"`
	// Abandoned reports that the stall ended without progress, because the partition has had no
	// owner for ten minutes, the restarts of a crash loop have ceased, or its topic or offset was deleted.
	Abandoned bool `json:"abandoned,omitempty"`
	// Committed is the committed offset, End is the high watermark, and Lag is the distance between
	// them. If the group has never committed, Committed is -1 and Lag counts the offsets written
	// since the partition was assigned.
	Committed int64 `json:"committed"`
	End       int64 `json:"end"`
	Lag       int64 `json:"lag"`
	// For is how long records have been waiting without a new commit. In a retry topic, the time
	// before a record is due does not count.
	For Millis `json:"forMs"`
	// Age is the age of the oldest unprocessed record. In a retry topic, it is how long that record
	// is overdue. Age is nil if unknown, or if this event reports that commits have resumed.
	Age *Millis `json:"ageMs"`
	// LostIn is the time until retention may delete the oldest unprocessed record, or nil if
	// unknown.
	LostIn *Millis `json:"lostInMs"`
	// Owner is the member that owns the partition, or last did. Nil if that is unknown.
	Owner *MemberRef `json:"owner"`
	// Transaction is the open transaction that causes the stall. Nil, and omitted from JSON, if there
	// is none.
	Transaction *Transaction `json:"transaction,omitempty"`
}

// SightChange reports that polling a part of the cluster failed or recovered. If the cluster
// changed during the outage, events report that after the recovery. Their Event.After is the time
// of the last successful poll before the outage.
type SightChange struct {
	// Part names the data that was polled:
	//
	//   - "partitions", "controller", "groups" or "offsets". Without a Node, "groups" means the
	//     groups whose partition of __consumer_offsets has no leader;
	//   - "controllers": the active controller, polled through the controllers' own listeners;
	//   - "elr": the eligible leader replicas of under-replicated partitions;
	//   - "configs": topic configs, while ZooKeeper may be down. They are read only for a stall, so
	//     the recovery is reported with a later stall;
	//   - "log": the records of __consumer_offsets;
	//   - "topic NAME" or "group NAME": a single topic or group.
	Part string `json:"part"`
	// Node is the broker that was polled, or nil if any broker could serve the request.
	Node *int32 `json:"node"`
	// Lost is true on failure, and false on recovery or with Superseded.
	Lost bool `json:"lost"`
	// For is the duration of the outage, set on recovery. It includes a superseded outage.
	For Millis `json:"forMs,omitempty"`
	// Code and Message describe the failure, as in inspect.Problem.
	Code    string `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	// Superseded means that the outage ended without a recovery: the broker responds again, but denies
	// the request. Lost is false, and the next event reports the missing ACL as a new outage.
	Superseded bool `json:"superseded,omitempty"`
}
