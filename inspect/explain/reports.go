package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/groupkit/groupkit/internal/topicpart"
)

// reportOn returns the latest event in which a member reported that it cannot advance past a
// backlog's committed offset, or nil. Offsets and member IDs, not times, show that it still applies.
func reportOn(h *history, b *Backlog) *Observation {
	var failure, state *Observation
	events := h.partitionEvents[topicpart.Of(b.Topic, b.Partition)]
	for i := range events {
		e := events[i].Said
		isOwner := b.Owner == nil || b.Owner.ID == e.Member
		switch {
		case e.Kind == eventRecovered:
			if isOwner {
				failure, state = nil, nil
			}
		case e.Kind == eventHandlerFailed && b.Owner != nil && isOwner && e.Attempt < minRepeats:
			// The next attempt may have succeeded, which logs nothing.
		case e.Records > 0 && e.Kind != eventStalled:
			if b.Committed == nil || e.Offset+int64(e.Records) > *b.Committed {
				failure = &events[i]
			}
		case isOwner && e.Kind != eventHandlerFailed:
			state = &events[i]
		case isOwner && (b.Committed == nil || isRecent(h, events[i].At)): // a successful open logs nothing
			failure = &events[i]
		}
	}
	if failure == nil {
		return state
	}
	// A partition that is blocked by something else, such as a write, is not held up by its record.
	if state != nil && state.Said.Reason != "handler-failing" && (state.Said.Kind == eventBlocked || state.At.After(failure.At)) {
		return state
	}
	return failure
}

// retriedWithin is how recent a failure must be to count as ongoing. Members retry much sooner.
const retriedWithin = 2 * time.Minute

func isRecent(h *history, at time.Time) bool {
	return len(h.polls) == 0 || h.polls[len(h.polls)-1].At.Sub(at) <= retriedWithin
}

// namesFirstRecord reports whether the event blames a single record, and no other record waits before it.
func (e *MemberEvent) namesFirstRecord(b *Backlog) bool {
	first := b.Record
	if first == nil {
		first = b.Committed
	}
	blames := e.Kind == eventPartitionStopped || e.Attempt > 0 // otherwise the output of another call may have failed
	return blames && e.Records == 1 && e.Topic == b.Topic && e.Partition == b.Partition && b.Committed != nil && e.Offset == *first
}

// describeReport describes an event about a partition.
func describeReport(h *history, e *MemberEvent) string {
	name := fmt.Sprintf("%s-%d", e.Topic, e.Partition)
	var description string
	switch {
	case e.Kind == eventBlocked:
		description = fmt.Sprintf("%s is blocked (%s)", name, e.Reason)
	case e.Kind == eventStalled:
		description = name + " is stalled"
	case e.Records == 1:
		description = fmt.Sprintf("it failed on the record at offset %d of %s", e.Offset, name)
	case e.Records > 1:
		description = fmt.Sprintf("it failed on a batch of %d records from offset %d of %s", e.Records, e.Offset, name)
	default:
		description = "it failed in " + name
	}
	if e.Kind == eventHandlerFailed { // Attempt says little, because its count restarts
		events := h.partitionEvents[topicpart.Of(e.Topic, e.Partition)]
		first := events[slices.IndexFunc(events, func(o Observation) bool { return o.Said.repeats(e) })]
		if first.Said != e {
			description += ", first at " + first.At.UTC().Format(time.TimeOnly+"Z")
		}
	}
	return fmt.Sprintf("%s logged that %s: %s", memberName(refOf(*e)), description, quoteUpTo(e.Error, longQuote))
}

// failedAlike returns the latest failure with the error of e on another record, which is in the
// backlog or just before it, or nil. Numbers in the errors, such as ports, may differ.
func failedAlike(h *history, b *Backlog, e *MemberEvent) *Observation {
	if e.Records == 0 || b.Committed == nil {
		return nil
	}
	words := func(e *MemberEvent) []string { return strings.FieldsFunc(e.Error, unicode.IsDigit) }
	for _, o := range slices.Backward(h.partitionEvents[topicpart.Of(b.Topic, b.Partition)]) {
		other := o.Said
		end := other.Offset + int64(other.Records)
		isApart := end <= e.Offset || other.Offset >= e.Offset+int64(e.Records)
		if other.Records > 0 && isApart && end >= *b.Committed && slices.Equal(words(other), words(e)) {
			return &o
		}
	}
	return nil
}
