package explain

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/groupkit/groupkit/inspect/watch"
)

// MemberEvent is an event logged by a member, or by a client that has not joined yet. Its JSON encoding is
// a valid line for [ReadMemberEvents].
type MemberEvent struct {
	// Member is the member's ID, empty if it has none yet.
	Member string `json:"member,omitempty"`
	// Instance, ClientID and Host further identify the member.
	Instance string `json:"instance,omitempty"`
	ClientID string `json:"clientId,omitempty"`
	Host     string `json:"host,omitempty"`
	// Kind is a member.EventKind value. The analysis uses "joining", "syncing", "elected",
	// "planned", "assigned", "isolated", "fenced", "acknowledged", "lost", "leaderless", "led",
	// "closed" and "left". For a partition, it uses "handler-failed", "partition-stopped", "blocked",
	// "stalled" and "recovered". Warnings of any other kind are only quoted.
	Kind string `json:"kind"`
	// Subject is the ID of another member that the event is about, such as the member with
	// unreadable metadata in an "isolated" event.
	Subject string `json:"subject,omitempty"`
	// Generation is the generation of the event, 0 if it is not known.
	Generation int32 `json:"generation,omitempty"`
	// Error is the error message, or empty. The analysis recognizes Kafka error names in it, such
	// as UNKNOWN_MEMBER_ID, unless the event reports a failure of the application's own code.
	Error string `json:"error,omitempty"`
	// Protocol is the name of the assignor. Topics are what the member subscribes to.
	Protocol string   `json:"protocol,omitempty"`
	Topics   []string `json:"topics,omitempty"`
	// State is the member's new member.State, if the event changed it. For example, a member is
	// "leaderless" if the broker assigns the partitions (KIP-848).
	State string `json:"state,omitempty"`
	// SessionTimeout and RebalanceTimeout are the timeouts that the member joins with, or 0 if
	// unknown.
	SessionTimeout   watch.Millis `json:"sessionTimeoutMs,omitempty"`
	RebalanceTimeout watch.Millis `json:"rebalanceTimeoutMs,omitempty"`
	// Causes are the reasons for a rebalance, as the group leader logged them.
	Causes []MemberEventCause `json:"causes,omitempty"`
	// Topic and Partition name the partition that the event is about, if Topic is not empty.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition,omitempty"`
	// Offset and Records are the first offset and the number of the records on which a handler
	// failed. Records is 0 if the failure concerns no record.
	Offset  int64 `json:"offset,omitempty"`
	Records int   `json:"records,omitempty"`
	// Attempt is the number of the attempt that failed, or 0 if unknown.
	Attempt int `json:"attempt,omitempty"`
	// Reason is the member.Blocker of a "blocked" event.
	Reason string `json:"reason,omitempty"`
	// Level is the log level, or empty. A level that starts with "warn" or "error", in any case,
	// marks a warning; see [LoggedWarnings].
	Level string `json:"level,omitempty"`
}

// MemberEventCause is one reason for a rebalance, like member.Cause.
type MemberEventCause struct {
	Kind   string `json:"kind"`
	Member string `json:"member,omitempty"`
	Topic  string `json:"topic,omitempty"`
	Detail string `json:"detail,omitempty"`
}

// String describes the cause in a few words.
func (c MemberEventCause) String() string {
	description := c.Kind
	if subject := cmp.Or(c.Member, c.Topic); subject != "" {
		description += fmt.Sprintf(" %q", subject)
	}
	if c.Detail != "" {
		description += ": " + c.Detail
	}
	return description
}

func isTypeMismatch(err error) bool {
	_, is := errors.AsType[*json.UnmarshalTypeError](err)
	return is
}

// The values of MemberEvent.Kind that the analysis uses.
const (
	eventJoining          = "joining"
	eventSyncing          = "syncing"
	eventElected          = "elected"
	eventPlanned          = "planned"
	eventAssigned         = "assigned"
	eventIsolated         = "isolated"
	eventFallback         = "fallback"
	eventFenced           = "fenced"
	eventAcknowledged     = "acknowledged"
	eventLost             = "lost"
	eventLeaderless       = "leaderless"
	eventLed              = "led"
	eventClosed           = "closed"
	eventLeft             = "left"
	eventHandlerFailed    = "handler-failed"
	eventPartitionStopped = "partition-stopped"
	eventBlocked          = "blocked"
	eventStalled          = "stalled"
	eventRecovered        = "recovered"
)

// membershipKinds are the kinds of membership events that the analysis uses.
var membershipKinds = map[string]bool{
	eventJoining: true, eventSyncing: true, eventElected: true, eventPlanned: true, eventAssigned: true, eventIsolated: true,
	eventFenced: true, eventAcknowledged: true, eventLost: true, eventLeaderless: true, eventLed: true, eventClosed: true, eventLeft: true,
}

// isWarning reports whether the event was logged as a warning or an error.
func (s *MemberEvent) isWarning() bool {
	level := strings.ToLower(s.Level)
	return strings.HasPrefix(level, "warn") || strings.HasPrefix(level, "error")
}

// isLoss reports whether an error evicted the member from the group.
func (s *MemberEvent) isLoss() bool {
	return s.Error != "" && (s.Kind == eventLost || s.Kind == eventFenced)
}

// isAnalyzed reports whether a detector uses the event.
func (s *MemberEvent) isAnalyzed() bool {
	return membershipKinds[s.Kind] || s.isAboutPartition() || hasMembershipError(s.kafkaError())
}

// isRelevant reports whether a diagnosis can use the event. Without a member's name, it can use a
// rejection, and quote a warning that names the group.
func (s *MemberEvent) isRelevant(namesGroup bool) bool {
	if s.namesMember() {
		return s.isAnalyzed() || s.isWarning()
	}
	isOnlyQuoted := s.isWarning() && !s.isAnalyzed()
	return hasMembershipError(s.kafkaError()) || (namesGroup && isOnlyQuoted)
}

func (s *MemberEvent) namesMember() bool {
	return s.Member != "" || s.ClientID != "" || s.Instance != ""
}

// isAboutPartition reports whether the event tells why a partition does not advance, or that it does again.
func (s *MemberEvent) isAboutPartition() bool {
	switch s.Kind {
	case eventHandlerFailed, eventPartitionStopped, eventBlocked, eventStalled, eventRecovered:
		return s.Topic != ""
	}
	return false
}

// repeats reports whether two events in a partition are of the same kind, and begin at the same record or at none.
func (s *MemberEvent) repeats(other *MemberEvent) bool {
	return s.Kind == other.Kind && s.Offset == other.Offset && (s.Records > 0) == (other.Records > 0)
}

// kafkaError returns the event's error, or "" if it comes from the application's assignor, handler or
// Lead function. Such an error can have any text, including Kafka's errors about another group.
func (s *MemberEvent) kafkaError() string {
	switch s.Kind {
	case eventFallback, eventPlanned, eventIsolated, eventHandlerFailed, eventPartitionStopped,
		"vetoed", "lead-failed", "lead-returned", "load-unknown", "skipped", "retry-later", "dead-lettered":
		return ""
	}
	return s.Error
}

// hasMembershipError reports whether text names a Kafka error about membership.
func hasMembershipError(text string) bool {
	for _, name := range []string{"INCONSISTENT_GROUP_PROTOCOL", "UNKNOWN_MEMBER_ID", "FENCED_INSTANCE_ID", "UNRELEASED_INSTANCE_ID", "GROUP_ID_NOT_FOUND", "custom assignor"} {
		if strings.Contains(text, name) {
			return true
		}
	}
	return false
}

// nameByID sets the client ID from the member ID if the event names neither client nor
// instance.
func (s *MemberEvent) nameByID() {
	if s.ClientID == "" && s.Instance == "" {
		s.ClientID = nameIn(s.Member)
	}
}

// nameIn returns the prefix of a classic member ID, which is the instance ID or
// client ID followed by a UUID (GroupMetadataManager.generateMemberId). It
// returns "" for other IDs.
func nameIn(id string) string {
	const uuid = len("-00000000-0000-0000-0000-000000000000")
	if len(id) <= uuid {
		return ""
	}
	name := id[:len(id)-uuid]
	rest := id[len(id)-uuid:]
	for i, c := range rest {
		allowed := "0123456789abcdefABCDEF"
		if i == 0 || i == 9 || i == 14 || i == 19 || i == 24 {
			allowed = "-"
		}
		if !strings.ContainsRune(allowed, c) {
			return ""
		}
	}
	return name
}

func refOf(s MemberEvent) watch.MemberRef {
	ref := watch.MemberRef{ID: s.Member, ClientID: s.ClientID, Host: s.Host}
	if s.Instance != "" {
		ref.Instance = &s.Instance
	}
	return ref
}
