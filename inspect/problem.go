package inspect

import "github.com/groupkit/groupkit/inspect/problem"

// Problem is an error or warning in an [Answer]. It implements error, so
// errors.AsType[inspect.Problem] matches it. Its fields, which [problem.Problem] documents, are:
//
//	Code    Code   // the machine-readable kind, such as CodeTimeout
//	Target  string // a group, a topic, a partition ("topic-3"), a broker ("broker 3") or "cluster"
//	Message string // what is wrong and, if possible, how to fix it
//	Cause   error  // the underlying error, or nil; not in JSON
type Problem = problem.Problem

// Code is the machine-readable kind of a [Problem], as a string such as "TIMEOUT". A Kafka error
// without a constant here uses Kafka's error name.
type Code = problem.Code

// Problem codes, documented in package problem.
const (
	CodeUnreachable           = problem.Unreachable
	CodeTimeout               = problem.Timeout
	CodeCanceled              = problem.Canceled
	CodeRequestFailed         = problem.RequestFailed
	CodeNotAuthorized         = problem.NotAuthorized
	CodeUnsupported           = problem.Unsupported
	CodeInvalidName           = problem.InvalidName
	CodeGroupNotFound         = problem.GroupNotFound
	CodeTopicNotFound         = problem.TopicNotFound
	CodeNodeNotFound          = problem.NodeNotFound
	CodeReassigning           = problem.Reassigning
	CodeNoEffect              = problem.NoEffect
	CodeUnconfirmed           = problem.Unconfirmed
	CodeVoterReplaced         = problem.VoterReplaced
	CodeOffsetsTopicAbsent    = problem.OffsetsTopicAbsent
	CodeOffsetsTopicConcealed = problem.OffsetsTopicConcealed
	CodeStateTopicAbsent      = problem.StateTopicAbsent
	CodeCoordinatorMismatch   = problem.CoordinatorMismatch
	CodeStateTopicResized     = problem.StateTopicResized
	CodeUnderMinISR           = problem.UnderMinISR
	CodeNoController          = problem.NoController
	CodeNotResponding         = problem.NotResponding
	CodeNoLeader              = problem.NoLeader
	CodeMigrating             = problem.Migrating
	CodeRebalancing           = problem.Rebalancing
	CodeRecordNotFound        = problem.RecordNotFound
	CodeRecordUnreadable      = problem.RecordUnreadable
	CodeRecordStale           = problem.RecordStale
	CodeLogTruncated          = problem.LogTruncated
	CodeCommittedBeforeStart  = problem.CommittedBeforeStart
	CodeCommittedBeyondEnd    = problem.CommittedBeyondEnd
	CodeTopicUnsubscribed     = problem.TopicUnsubscribed
	CodeClockSkew             = problem.ClockSkew
	CodeTimestampUnusable     = problem.TimestampUnusable
	CodeMemberUnreadable      = problem.MemberUnreadable
	CodeElectionUnclear       = problem.ElectionUnclear
	CodeSubscribedByPattern   = problem.SubscribedByPattern
	CodeEventsSkipped         = problem.EventsSkipped
)
