package member

import (
	"cmp"
	"log/slog"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/events"
)

// An EventKind identifies the type of an [Event].
type EventKind string

// Group events, in the order in which they occur in a rebalance. Err is the
// field Event.Err. Lead, OnPlan, Weights, JoinData and ReplanOnLoad are fields
// of [HooksConfig].
const (
	// EventJoining: the member is sending JoinGroup. The first join takes two
	// requests, because the first only obtains a member ID (KIP-394); that
	// request is logged at debug level.
	EventJoining EventKind = "joining"
	// EventSyncing: the member joined as a follower, and is sending SyncGroup.
	EventSyncing EventKind = "syncing"
	// EventElected: the coordinator chose this member to compute the
	// assignment. Its term starts later, with EventLeading. In an [Election],
	// this process computes the election result, and another process may win.
	EventElected EventKind = "elected"
	// EventIsolated: the member named in Event.Subject has unreadable metadata,
	// and gets no partitions. Err is the cause.
	EventIsolated EventKind = "isolated"
	// EventVetoed: OnPlan vetoed the proposed plan, so members keep their
	// partitions.
	EventVetoed EventKind = "vetoed"
	// EventFallback: an assignor or hook failed with Err, so members keep their
	// partitions in this rebalance. If only Weights or the lag request failed,
	// the assignor runs with equal weights instead.
	EventFallback EventKind = "fallback"
	// EventPlanned: the leader is sending the plan in Event.Plan. Event.Stats
	// describes its balance and moves.
	EventPlanned EventKind = "planned"
	// EventAssigned: the member received the SyncGroup response, and
	// Event.Assigned is its complete new assignment. On the leader, this means
	// that the group has adopted the leader's plan.
	EventAssigned EventKind = "assigned"
	// EventLeading: this member's term started.
	EventLeading EventKind = "leading"
	// EventLeadFailed: Lead panicked, or returned during its term with anything
	// other than ErrTermDone. It is restarted after the delay given in
	// Event.Reason.
	EventLeadFailed EventKind = "lead-failed"
	// EventLeadDone: Lead returned ErrTermDone, and does not run again in this
	// term. Err is the returned error.
	EventLeadDone EventKind = "lead-done"
	// EventLoadUnknown: a check of ReplanOnLoad or AutoBalance failed with Err.
	// The next check runs on schedule.
	EventLoadUnknown EventKind = "load-unknown"
	// EventLoadRebalance: Config.AutoBalance is triggering a rebalance.
	// Event.Reason says why, and Event.Loads has each member's utilization
	// before and after the rebalance.
	EventLoadRebalance EventKind = "load-rebalance"
	// EventOversized: Config.AutoBalance found that, for a minute, a single
	// partition has needed more handler time than any one member can provide,
	// so no assignment can keep up with it. Event.Topic and Event.Partition
	// identify the partition. The leader emits this event.
	EventOversized EventKind = "oversized"
	// EventResigned: the term ended; Err is the cause. Lead may still be
	// running.
	EventResigned EventKind = "resigned"
	// EventLeadReturned: after the term ended, Lead and the term's other
	// goroutines have returned.
	EventLeadReturned EventKind = "lead-returned"
	// EventLeaderless: a KIP-848 member joined, so the group uses server-side
	// assignment and has no leader.
	EventLeaderless EventKind = "leaderless"
	// EventLed: after EventLeaderless, another member is now the leader.
	EventLed EventKind = "led"
	// EventLost: the member lost its membership and all its partitions, or the
	// group rejected its join; Err is the cause. The member rejoins. Repeated
	// rejections are reported every five minutes, and when the cause changes.
	EventLost EventKind = "lost"
	// EventDataDropped: the member joins without the result of JoinData, because
	// that panicked or does not fit. Err is the cause.
	EventDataDropped EventKind = "data-dropped"

	// EventUnattached: Hooks.Attach was not called within 3 s of the client's
	// first rebalance. Err lists the features that do not work without it. It
	// is emitted once.
	EventUnattached EventKind = "unattached"
	// EventClosed: the Hooks, the client or the Member was closed. It is a
	// Member's last event.
	EventClosed EventKind = "closed"
)

// Consumer events, which a [Member] emits in addition to the group events.
// Event.Topic and Event.Partition identify the affected partition. Event.Offset
// is the offset of the first affected record, and Event.Records is their
// number. Err, Reason and Attempt are also fields of [Event].
const (
	// EventWaiting: the member cannot try to join, because no broker is
	// reachable, a topic does not exist, or no topic matches the patterns. Err
	// is the cause. It is checked every heartbeat interval until the member has
	// joined, and reported again when the cause changes.
	EventWaiting EventKind = "waiting"
	// EventRevoked: the partitions in Event.Assigned were drained, committed
	// and released.
	EventRevoked EventKind = "revoked"
	// EventAbandoned: a handler did not return in time when its partition was
	// revoked or the member closed; see Config.DrainTimeout. Offset and Records
	// identify the records that it has not marked with Progress. They are not
	// committed, and another member may handle them concurrently.
	EventAbandoned EventKind = "abandoned"
	// EventHandlerFailed: a handler call failed with Event.Err on the records
	// identified by Event.Offset and Event.Records. Event.Attempt is the number
	// of the attempt. Event.Records is 0 if the handler had marked all of them
	// with Progress. The event is also emitted when a write to the dead-letter
	// topic or a retry topic is not acknowledged, and, with Event.Records 0,
	// when the open function of [Member.RunPartitions], or the Start or Close
	// method of its [PartitionHandler], fails.
	EventHandlerFailed EventKind = "handler-failed"
	// EventProduceFailed: a record that the handler produced with
	// [Member.Client] failed with Err before the handler finished its input,
	// which Offset and Records identify. The input is committed without that
	// output.
	EventProduceFailed EventKind = "produce-failed"
	// EventSkipped: OnFailure returned Skip for the records identified by
	// Offset and Records.
	EventSkipped EventKind = "skipped"
	// EventRetryLater: the handler failed with Err on the record at Offset,
	// which was written to a retry topic. It is redelivered after the next
	// delay in Config.RetryDelays.
	EventRetryLater EventKind = "retry-later"
	// EventRetryTopic: the retry topic named in Topic cannot be created or
	// used; Err is the cause. It is checked at startup, and then every minute
	// until it is fixed.
	EventRetryTopic EventKind = "retry-topic"
	// EventDeadLettered: OnFailure returned DeadLetter for the records
	// identified by Offset and Records, and the brokers acknowledged the write.
	EventDeadLettered EventKind = "dead-lettered"
	// EventDeadLetterTopic: Config.DeadLetterTopic, named in Topic, is missing
	// or not writable; Err is the cause. It is checked at startup, and then
	// every minute until it is fixed.
	EventDeadLetterTopic EventKind = "dead-letter-topic"
	// EventPartitionStopped: OnFailure returned StopPartition for the records
	// identified by Offset and Records. Err is the *Failure.
	EventPartitionStopped EventKind = "partition-stopped"
	// EventStalled: the handler has made no progress for Config.StallTimeout on
	// the records identified by Offset and Records. The event is also emitted,
	// without applying Config.OnStall, if the handler cannot be called for that
	// long: an abandoned handler of the partition is still running, stalled
	// handlers of other partitions occupy all of Config.Concurrency, or
	// dead-letter records or handler output are unacknowledged.
	EventStalled EventKind = "stalled"
	// EventBlocked: the partition has made no progress for a minute, or for
	// Config.StallTimeout if that is shorter. Reason is the [Blocker], and Err
	// has the details. Config.OnStall does not apply. Conditions that have
	// their own event, such as a stalled handler, are not reported again.
	EventBlocked EventKind = "blocked"
	// EventHeldUp: with [ByKey], the unhandled record at Event.Offset has
	// blocked further records for a second, because Config.MaxAhead or
	// Config.BufferBytes was reached. Event.Records is the number of later
	// records already handled. The event is emitted at most every five minutes.
	EventHeldUp EventKind = "held-up"
	// EventRecovered: a partition is no longer stalled or blocked, or can be fetched again.
	EventRecovered EventKind = "recovered"
	// EventFenced: the coordinator did not acknowledge the member in time, or
	// rejected it, so another member may own its partitions. Err is the cause.
	// All handler contexts are canceled. The member has not left the group, so
	// its State is unchanged.
	EventFenced EventKind = "fenced"
	// EventAcknowledged: after EventFenced, the coordinator acknowledged the
	// member again, and handlers resume.
	EventAcknowledged EventKind = "acknowledged"
	// EventCommitFailed: an offset commit failed, and will be retried. Attempt
	// counts consecutive failures.
	EventCommitFailed EventKind = "commit-failed"
	// EventFetchFailed: a fetch failed, and will be retried within 5 s. Attempt
	// counts consecutive failures. A persistent error is reported once, and
	// then every five minutes. A Partition of -1 means the whole topic. With
	// KIP-848, an empty Topic means that heartbeats keep failing.
	EventFetchFailed EventKind = "fetch-failed"
	// EventOutOfRange: the group's offset is outside the log. If records were
	// deleted before the group handled them, Event.Offset is the first deleted
	// offset and Event.Records is their number. If the group's offset is past
	// the log end, Event.Offset is the log end offset and Event.Records is the
	// distance between the two. Event.Err says which case applies, and where
	// the member continues. See Config.OnOutOfRange.
	EventOutOfRange EventKind = "out-of-range"
	// EventRecreated: the topic in Event.Topic was deleted, and possibly
	// recreated; see Config.OnRecreated.
	EventRecreated EventKind = "recreated"
)

// An Event reports something that happened to a member. Fields that do not
// apply to its Kind, or whose value is unknown, are zero.
type Event struct {
	Kind       EventKind
	Time       time.Time
	Group      string
	Member     string // this member's ID
	Generation int32  // 0 if unknown
	Protocol   string

	// From and State are the member's states before and after the event. They
	// differ only if the event changed the state.
	From, State State

	// Reason is a human-readable cause, if one is known and it is not an error.
	Reason string

	Topics   []string                 // EventJoining: the subscribed topics; empty with KIP-848
	Subject  string                   // EventIsolated: the isolated member's ID
	Plan     *assign.Plan             // EventPlanned
	Stats    *assign.Stats            // EventPlanned
	Causes   []Cause                  // EventPlanned: the causes of the rebalance
	Took     time.Duration            // EventPlanned: the time taken to compute the plan
	Assigned []assign.TopicPartitions // EventAssigned, EventRevoked
	Data     []byte                   // EventAssigned: this member's entry in assign.Plan.Data
	Leader   bool                     // EventAssigned: this member is the leader
	LeaderID string                   // EventAssigned: the leader's ID, if it is this member or uses Announce; always set in an Election
	Loads    []LoadChange             // EventLoadRebalance: sorted by member ID
	Err      error

	// These fields are set in the consumer events of a Member. Offset and
	// Records give the first offset and the number of the affected records.
	Topic     string
	Partition int32
	Offset    int64
	Records   int
	Attempt   int
}

// newEmitter returns an emitter that delivers to the user's logger and OnEvent, either of which may be nil.
func newEmitter(cfg events.Config, onEvent func(Event)) *events.Emitter {
	cfg.Logger, cfg.Panicked, cfg.ErrAttrs = orDiscard(cfg.Logger), panicked, errAttrs
	if onEvent != nil {
		cfg.OnEvent = func(e events.Event) { onEvent(newEvent(e)) }
	}
	return events.New(cfg)
}

func orDiscard(logger *slog.Logger) *slog.Logger {
	return cmp.Or(logger, slog.New(slog.DiscardHandler))
}

func newEvent(e events.Event) Event {
	var loads []LoadChange
	for _, c := range e.Loads {
		loads = append(loads, LoadChange(c))
	}
	return Event{
		Kind: EventKind(e.Kind), Time: e.Time, Group: e.Group, Member: e.Member, Generation: e.Generation, Protocol: e.Protocol,
		From: State(e.From), State: State(e.State), Reason: e.Reason,
		Topics: e.Topics, Subject: e.Subject, Plan: e.Plan, Stats: e.Stats, Causes: newCauses(e.Causes), Took: e.Took, Loads: loads,
		Assigned: e.Assigned, Data: e.Data, Leader: e.Leader, LeaderID: e.LeaderID, Err: e.Err,
		Topic: e.Topic, Partition: e.Partition, Offset: e.Offset, Records: e.Records, Attempt: e.Attempt,
	}
}
