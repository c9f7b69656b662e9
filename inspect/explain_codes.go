package inspect

import (
	"cmp"
	"errors"
	"slices"

	"github.com/groupkit/groupkit/inspect/explain"
)

// codeClass says what a problem means for the health of a group.
type codeClass int

const (
	// classLimit: something could not be observed. It is the zero value, because a Kafka error
	// without a constant is a failed request.
	classLimit codeClass = iota
	// classRoutine: a working group can have the problem.
	classRoutine
	// classFault: the group is not fine.
	classFault
)

// codeMeaning classifies a [Code].
type codeMeaning struct {
	class codeClass
	// fails is the check that a fault fails. It is empty for the fault of a broker, where it
	// depends on the broker's role.
	fails explain.CheckKind
	// confidence is the confidence that a fault harms the group.
	confidence explain.Sureness
}

// codeMeanings classifies every code of package problem.
var codeMeanings = map[Code]codeMeaning{
	CodeNoLeader:      {class: classFault, confidence: explain.Certain},
	CodeUnderMinISR:   {class: classFault, confidence: explain.Certain},
	CodeNotResponding: {class: classFault, confidence: explain.Likely}, // the members may still reach it

	CodeTopicNotFound:        {classFault, explain.CheckTopics, explain.Certain},
	CodeMemberUnreadable:     {classFault, explain.CheckMetadata, explain.Certain},
	CodeElectionUnclear:      {classFault, explain.CheckAssignment, explain.Likely},
	CodeCommittedBeyondEnd:   {classFault, explain.CheckOffsets, explain.Likely},
	CodeCommittedBeforeStart: {classFault, explain.CheckOffsets, explain.Possible}, // only transaction markers may be gone

	CodeUnreachable:           {class: classLimit},
	CodeTimeout:               {class: classLimit},
	CodeCanceled:              {class: classLimit},
	CodeRequestFailed:         {class: classLimit},
	CodeNotAuthorized:         {class: classLimit},
	CodeUnsupported:           {class: classLimit},
	CodeInvalidName:           {class: classLimit},
	CodeGroupNotFound:         {class: classLimit}, // polling yields the verdict Empty
	CodeNodeNotFound:          {class: classLimit},
	CodeUnconfirmed:           {class: classLimit},
	CodeVoterReplaced:         {class: classLimit},
	CodeOffsetsTopicAbsent:    {class: classLimit},
	CodeOffsetsTopicConcealed: {class: classLimit},
	CodeStateTopicAbsent:      {class: classLimit},
	CodeCoordinatorMismatch:   {class: classLimit}, // normal on servers with another hash
	CodeNoController:          {class: classLimit}, // consumers need none, but metadata may be stale
	CodeRecordNotFound:        {class: classLimit},
	CodeRecordUnreadable:      {class: classLimit},
	CodeRecordStale:           {class: classLimit},
	CodeLogTruncated:          {class: classLimit},
	CodeTimestampUnusable:     {class: classLimit},
	CodeClockSkew:             {class: classLimit},
	CodeSubscribedByPattern:   {class: classLimit},
	CodeEventsSkipped:         {class: classLimit},

	CodeRebalancing:       {class: classRoutine},
	CodeReassigning:       {class: classRoutine},
	CodeMigrating:         {class: classRoutine},
	CodeNoEffect:          {class: classRoutine},
	CodeStateTopicResized: {class: classRoutine}, // harmless until a broker restarts
	CodeTopicUnsubscribed: {class: classRoutine}, // offsets outlive a subscription
}

// meaningOf returns the meaning of a problem's code, unless its cause rules out the harmless explanation.
func meaningOf(p Problem) codeMeaning {
	meaning := codeMeanings[p.Code]
	switch {
	case errors.Is(p.Cause, errDisputed):
		meaning = codeMeaning{class: classFault, confidence: explain.Possible}
	case errors.Is(p.Cause, errRecordsLost):
		meaning.confidence = explain.Likely
	}
	return meaning
}

// ofClass returns the problems of one class.
func ofClass(class codeClass, problems ...[]Problem) []Problem {
	return slices.DeleteFunc(slices.Concat(problems...), func(p Problem) bool { return meaningOf(p).class != class })
}

// faultChecks returns a failed check for each fault among the problems. role is the check that the
// fault of a broker fails.
func faultChecks(role explain.CheckKind, problems ...[]Problem) []explain.Check {
	var checks []explain.Check
	for _, p := range ofClass(classFault, problems...) {
		meaning := meaningOf(p)
		checks = append(checks, failedCheck(cmp.Or(meaning.fails, role), meaning.confidence, p.Message))
	}
	return checks
}
