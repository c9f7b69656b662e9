package events

import (
	"cmp"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/member/internal/autobalance"
)

// A Kind is a member.EventKind.
type Kind string

// The kinds of events.
const (
	Joining        Kind = "joining"
	Syncing        Kind = "syncing"
	Elected        Kind = "elected"
	Isolated       Kind = "isolated"
	Vetoed         Kind = "vetoed"
	Fallback       Kind = "fallback"
	Planned        Kind = "planned"
	Assigned       Kind = "assigned"
	Leading        Kind = "leading"
	LeadFailed     Kind = "lead-failed"
	LeadDone       Kind = "lead-done"
	LoadUnknown    Kind = "load-unknown"
	LoadRebalance  Kind = "load-rebalance"
	LoadProposal   Kind = "load-proposal"
	HotPartition   Kind = "oversized"
	Resigned       Kind = "resigned"
	LeadReturned   Kind = "lead-returned"
	Leaderless     Kind = "leaderless"
	LeaderRestored Kind = "led"
	Lost           Kind = "lost"
	DataDropped    Kind = "data-dropped"
	Unattached     Kind = "unattached"
	Closed         Kind = "closed"

	Waiting          Kind = "waiting"
	Revoked          Kind = "revoked"
	Abandoned        Kind = "abandoned"
	HandlerFailed    Kind = "handler-failed"
	ProduceFailed    Kind = "produce-failed"
	Skipped          Kind = "skipped"
	RetryLater       Kind = "retry-later"
	RetryTopic       Kind = "retry-topic"
	DeadLettered     Kind = "dead-lettered"
	DeadLetterTopic  Kind = "dead-letter-topic"
	PartitionStopped Kind = "partition-stopped"
	Stalled          Kind = "stalled"
	Blocked          Kind = "blocked"
	HeldUp           Kind = "held-up"
	Recovered        Kind = "recovered"
	Fenced           Kind = "fenced"
	Acknowledged     Kind = "acknowledged"
	CommitFailed     Kind = "commit-failed"
	FetchFailed      Kind = "fetch-failed"
	OutOfRange       Kind = "out-of-range"
	Recreated        Kind = "recreated"
)

// An Event is a member.Event. The Emitter fills in Time, Group, From and State, and also Member and
// Generation if they are zero.
type Event struct {
	Kind        Kind
	Time        time.Time
	Group       string
	Member      string
	Generation  int32
	Protocol    string
	From, State State
	Reason      string

	Topics   []string
	Subject  string
	Plan     *assign.Plan
	Stats    *assign.Stats
	Causes   []Cause
	Took     time.Duration
	Loads    []autobalance.Change
	Moves    []autobalance.Move
	Assigned []assign.TopicPartitions
	Data     []byte
	Leader   bool
	LeaderID string
	Err      error

	Topic     string
	Partition int32
	Offset    int64
	Records   int
	Attempt   int
}

// A CauseKind is a member.CauseKind.
type CauseKind string

// The kinds of causes.
const (
	CauseFirst        CauseKind = "first"
	CauseJoined       CauseKind = "joined"
	CauseLeft         CauseKind = "left"
	CauseRestarted    CauseKind = "restarted"
	CauseSubscription CauseKind = "subscription"
	CauseTraits       CauseKind = "traits"
	CauseTopic        CauseKind = "topic"
	CauseRevoked      CauseKind = "revoked"
	CauseWarmedUp     CauseKind = "warmed-up"
	CauseForced       CauseKind = "forced"
	CausePaused       CauseKind = "paused"
	CauseResumed      CauseKind = "resumed"
	CauseUnknown      CauseKind = "unknown"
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
	s := string(c.Kind)
	if subject := cmp.Or(c.Member, c.Topic); subject != "" {
		s += " " + subject
	}
	if c.Detail != "" {
		s += ": " + c.Detail
	}
	return s
}
