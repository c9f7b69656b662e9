package inspect

import (
	"errors"
	"fmt"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/progress"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/shell"
)

// lagWarnings reports committed offsets outside the log, with one warning for each direction.
func lagWarnings(group string, lag *GroupLag) []Problem {
	var warnings []Problem
	lost, beyond := 0, 0
	var lostIn, beyondIn *PartitionLag
	for i := range lag.Partitions {
		row := &lag.Partitions[i]
		switch {
		case row.Committed == nil, row.Unsubscribed:
		case row.Lost > 0:
			lost++
			if lostIn == nil || row.Lost > lostIn.Lost {
				lostIn = row
			}
		case row.isBeyondEnd():
			beyond++
			if beyondIn == nil {
				beyondIn = row
			}
		}
	}
	if lostIn != nil {
		warnings = append(warnings, Problem{
			Code: CodeCommittedBeforeStart, Target: group, Cause: lossCause(lostIn),
			Message: fmt.Sprintf("the group %q has committed offsets before the log start offset in %s, so records were deleted unconsumed: most in %s-%d (committed %d, log start %d); its members resume according to auto.offset.reset",
				group, countPartitions(lost), lostIn.Topic, lostIn.Partition, *lostIn.Committed, *lostIn.Start),
		})
	}
	if beyondIn != nil {
		warnings = append(warnings, Problem{
			Code: CodeCommittedBeyondEnd, Target: group,
			Message: fmt.Sprintf("the group %q has committed offsets past the log end offset in %s, such as %d in %s-%d, which ends at %d: the topic was recreated, or records were lost in an unclean election",
				group, countPartitions(beyond), *beyondIn.Committed, beyondIn.Topic, beyondIn.Partition, *beyondIn.End),
		})
	}
	return warnings
}

// errRecordsLost is the cause of a [CodeCommittedBeforeStart] that a transaction marker cannot explain.
var errRecordsLost = errors.New("records were deleted unconsumed")

func lossCause(row *PartitionLag) error {
	if progress.HasRecords(*row.Committed, *row.Start) {
		return errRecordsLost
	}
	return nil
}

func countPartitions(n int) string {
	if n == 1 {
		return "1 partition"
	}
	return fmt.Sprintf("%d partitions", n)
}

// currentTopics returns the topics that a stable group's members consume. It returns nil if they are unknown, or if
// there are none.
func currentTopics(group *Group) map[string]bool {
	if wire.OrEmpty(group.State) != stateStable {
		return nil
	}
	consumed := map[string]bool{}
	for i := range group.Members {
		m := &group.Members[i]
		if m.Assigned == nil {
			return nil
		}
		for _, topic := range m.Topics {
			consumed[topic] = true
		}
		for _, of := range m.Assigned { // the broker does not report the topics that match a pattern
			consumed[of.Topic] = true
		}
	}
	if len(consumed) == 0 {
		return nil
	}
	return consumed
}

// markUnsubscribed marks the partitions of topics that the group's members no longer consume, and
// returns a warning for each such topic with lag.
func markUnsubscribed(group *Group) []Problem {
	consumed := currentTopics(group)
	if consumed == nil {
		return nil
	}
	for i := range group.Lag.Partitions {
		row := &group.Lag.Partitions[i]
		row.Unsubscribed = !consumed[row.Topic]
	}
	return unsubscribedWarnings(group, deletionAdvice)
}

// unsubscribedWarnings returns a warning for each marked topic with lag. advise returns the end of the message,
// unless the topic may hold retries.
func unsubscribedWarnings(group *Group, advise func(group, topic string) string) []Problem {
	consumed := currentTopics(group)
	lags := map[string]int64{}
	for _, row := range group.Lag.Partitions {
		if row.Unsubscribed && row.Lag != nil && *row.Lag > 0 {
			lags[row.Topic] += *row.Lag
		}
	}
	var warnings []Problem
	for _, topic := range wire.SortedKeys(lags) {
		advice := advise(group.Group, topic)
		if mayHoldRetries(topic, consumed, group.Lag) {
			advice = pendingRetriesAdvice
		}
		warnings = append(warnings, Problem{
			Code: CodeTopicUnsubscribed, Target: group.Group,
			Message: fmt.Sprintf("the group %q has a lag of %d in the topic %q, to which none of its members subscribes%s", group.Group, lags[topic], topic, advice),
		})
	}
	return warnings
}

// mayHoldRetries reports whether a topic is named like a retry topic, of a topic that the group consumes or once did.
func mayHoldRetries(topic string, consumed map[string]bool, lag *GroupLag) bool {
	for source := range consumed {
		if memberbytes.MayBeRetryTopic(topic, source) {
			return true
		}
	}
	isSource := func(row PartitionLag) bool { return memberbytes.MayBeRetryTopic(topic, row.Topic) }
	return memberbytes.NamedDelay(topic) > 0 || slices.ContainsFunc(lag.Partitions, isSource)
}

// pendingRetriesAdvice replaces deletionAdvice, because the offsets are the group's only trace of its pending retries.
const pendingRetriesAdvice = "; if it is a retry topic, these are failed records that still wait for their retry: keep its offsets, and run a member that consumes it"

// deletionAdvice returns the usual end of a [CodeTopicUnsubscribed] warning.
func deletionAdvice(group, topic string) string {
	return "; if that is intended, preview the deletion of its offsets: groupctl " + shell.OfGroup("delete-offsets", group, "--topic", topic)
}
