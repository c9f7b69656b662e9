package deadletters

import (
	"context"
	"fmt"
	"time"

	"github.com/groupkit/groupkit/inspect"
)

// Counts summarizes the records of a dead-letter topic by kind.
type Counts struct {
	Topic string `json:"topic"`
	// Letters is the total number of dead-letter records.
	Letters int64 `json:"letters"`
	// Ordinary is the number of records in the topic that have no dead-letter headers.
	Ordinary int64 `json:"ordinary"`
	// Kinds has one entry per combination of error, origin topic and group, sorted by descending
	// count. It holds at most the 1,000 most frequent combinations. If the topic has more, the
	// counts are approximate: each can be too low by up to 0.1% of Letters.
	Kinds []Kind `json:"kinds"`
	// Others is the number of dead-letter records that Kinds leaves out because of its size limit.
	Others int64 `json:"others"`
	// Hidden is the number of offsets that cannot be read until an open transaction ends. The
	// filter does not apply to this count.
	Hidden int64 `json:"hidden"`
}

// Kind counts the dead-letter records with the same error, origin topic and group.
type Kind struct {
	// Topic is the topic that the records came from, and Group is the group that failed to process
	// them. Each is nil if not in the headers.
	Topic *string `json:"topic"`
	Group *string `json:"group"`
	// Error is the error message, with IDs replaced by # so that similar errors count together. It
	// is nil if the headers have no error.
	Error   *string `json:"error"`
	Letters int64   `json:"letters"`
	// Replayed is the number of these records that were replayed before and failed again.
	Replayed int64 `json:"replayed"`
	// First and Last are when the first and the last record were dead-lettered, or nil if there is
	// no usable timestamp.
	First *time.Time `json:"first"`
	Last  *time.Time `json:"last"`
	// Example is the position of the latest record in the dead-letter topic.
	Example Place `json:"example"`
}

// Count counts the dead-letter records that match a filter. It reads the topic up to its current
// end, and skips records of aborted transactions. An open transaction hides all later records of
// its partition, and causes the warning [CodeOpenTransaction].
//
// Memory use is bounded: Count fetches 4 MiB at a time, and decompresses about 8 MiB at a time. A
// larger record batch is still decompressed as a whole. If a batch exceeds 256 MiB, it is skipped
// and reported in Errors.
//
// If ctx is done first, the answer has the partial counts, and Errors has
// [inspect.CodeLogTruncated]. If the topic does not exist, Data is nil. Records without dead-letter
// headers cause the warning [CodeOriginUnknown].
//
// It requires DESCRIBE and READ on the topic.
func (t *Topic) Count(ctx context.Context, filter Filter) (inspect.Answer[*Counts], error) {
	var answer inspect.Answer[*Counts]
	l, err := find(ctx, t, &filter, &answer)
	if l == nil {
		return answer, err
	}
	counts := &Counts{Topic: t.name, Kinds: []Kind{}, Hidden: l.hidden}
	answer.Data = counts
	tally := kinds{families: map[familyKey]*family{}}
	answer.Errors = append(answer.Errors, t.visit(ctx, l, &filter, func(record Record) bool {
		if record.format == ordinary {
			counts.Ordinary++
			return true
		}
		counts.Letters++
		tally.add(record)
		return true
	})...)
	counts.Kinds, counts.Others = tally.list()
	if n := counts.Ordinary; n > 0 {
		description := fmt.Sprintf("%d ordinary records", n)
		if n == 1 {
			description = "1 ordinary record"
		}
		answer.Warnings = append(answer.Warnings, t.ordinaryRecords(description, counts.Letters > 0))
	}
	if counts.Others > 0 {
		answer.Warnings = append(answer.Warnings, inspect.Problem{
			Code: CodeManyKinds, Target: t.name,
			Message: fmt.Sprintf("the %d most frequent kinds leave out %d of the records; narrow the filters to see rarer errors", maxKinds, counts.Others),
		})
	}
	return answer, nil
}

// ordinaryRecords warns about records without dead-letter headers. has
// describes them, and hasDeadLetters is whether the topic also has dead-letter
// records.
func (t *Topic) ordinaryRecords(description string, hasDeadLetters bool) inspect.Problem {
	message := fmt.Sprintf("%q has %s without the dead-letter headers of groupkit, Spring Kafka, Kafka Connect or Kafka Streams", t.name, description)
	if !hasDeadLetters {
		message += "; name the group's dead-letter topic (Kafka Connect adds headers only with errors.deadletterqueue.context.headers.enable=true)"
	}
	return inspect.Problem{Code: CodeOriginUnknown, Target: t.name, Message: message}
}

// CodeManyKinds means that you need a narrower [Filter]. [Topic.Count] warns with it if
// [Counts.Kinds] is incomplete. [Topic.PlanReplay] fails with it if the records come from too many
// groups and topics.
const CodeManyKinds inspect.Code = "MANY_KINDS"
