package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/groupkit/groupkit/assign"
	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/private"
)

// streamsAssignor is the protocol of Kafka Streams in a classic group.
const streamsAssignor = "stream"

// checkAssignment checks a stable group by the rules of [assign.Validate]. A violation counts only if
// both the last poll and the later description show it. It returns nothing if the assignments are
// unknown, in transition or paused for a reset.
func checkAssignment(group *Group, lastPoll *watch.Group, partitions []Partition, samples lagSamples) []explain.Check {
	current := watchGroup(described{group: group})
	if !hasFinalAssignment(lastPoll) {
		return nil
	}
	if !hasFinalAssignment(&current) {
		return []explain.Check{inconclusiveCheck(explain.CheckAssignment, "whether the assignment is valid: it began to change after the last poll")}
	}
	topics := topicSizes(group.Lag, partitions)
	earlier := map[assign.Violation]bool{}
	for _, v := range violationsIn(lastPoll, topics) {
		earlier[v] = true
	}
	// Members of a share group share partitions, and adopt assignments while the group is stable.
	hasOwners := current.Type != wire.TypeShare
	var checks []explain.Check
	for _, v := range violationsIn(&current, topics) {
		if !earlier[v] {
			continue
		}
		p := rpc.PartitionID{Topic: v.Topic, Partition: v.Partition}
		// RulePartition is ignored: the topic may be hidden, and a Streams task spans topics of any size.
		// The unowned partitions of the lag replace RuleComplete.
		switch {
		case v.Rule == assign.RuleOnce && hasOwners:
			checks = append(checks, failedCheck(explain.CheckAssignment, explain.Certain, v.Detail))
		case v.Rule == assign.RuleSubscription && hasOwners:
			checks = append(checks, unsubscribedOwner(v, samples.advanced(p)))
		}
	}
	unowned := maps.Clone(private.Of(group.Lag))
	for _, m := range lastPoll.Members {
		deleteAssigned(unowned, m.Assigned)
	}
	owners := checkUnowned(unowned)
	if topics := maybeHiddenFromLeader(&current, unowned); len(topics) > 0 {
		owners.Do = fmt.Sprintf("Grant every member's principal DESCRIBE on %s. The members' subscriptions differ, and the group's leader cannot assign a topic that it may not describe. Then restart one member. If the partitions stay unassigned, and not on purpose (assign.Partial), check the group leader's log (--events).",
			problem.FewOf(topics))
	}
	return append(checks, owners)
}

// maybeHiddenFromLeader returns the topics of unowned partitions to which some member does not subscribe.
// That member may be the leader, whose own subscription needs no ACL for them.
func maybeHiddenFromLeader(group *watch.Group, unowned unownedPartitions) (hidden []string) {
	if group.Type != wire.TypeClassic {
		return nil // the coordinator assigns
	}
	topics := map[string]bool{}
	for p := range unowned {
		topics[p.Topic] = true
	}
	for _, topic := range wire.SortedKeys(topics) {
		lacksTopic := func(m watch.Member) bool { return m.Topics != nil && !slices.Contains(m.Topics, topic) }
		if slices.ContainsFunc(group.Members, lacksTopic) {
			hidden = append(hidden, topic)
		}
	}
	return hidden
}

func hasFinalAssignment(group *watch.Group) bool {
	isUnknown := slices.ContainsFunc(group.Members, func(m watch.Member) bool { return m.Assigned == nil || m.Resetting })
	return group.State == stateStable && !isUnknown && len(consumedTopics(group)) > 0
}

// topicSizes returns the group's topics. It counts rows, because the partition numbers in an
// assignment are untrusted. The rows of the lag stand in for metadata that could not be read.
func topicSizes(lag *GroupLag, partitions []Partition) []assign.Topic {
	inLag, inMetadata := map[string]int32{}, map[string]int32{}
	for _, row := range lag.Partitions {
		inLag[row.Topic]++
	}
	for _, row := range partitions {
		inMetadata[row.Topic]++
	}
	var topics []assign.Topic
	for _, name := range wire.SortedKeys(inLag) {
		topics = append(topics, assign.Topic{Name: name, Partitions: cmp.Or(inMetadata[name], inLag[name])})
	}
	return topics
}

func violationsIn(group *watch.Group, topics []assign.Topic) []assign.Violation {
	subscribers := assign.Group{Topics: topics}
	plan := assign.Plan{Assignment: assign.Assignment{}}
	for _, m := range group.Members {
		// The broker does not report the topics that match a pattern. A Streams instance accepts
		// topics that match its pattern without rejoining.
		mayUsePattern := m.Topics == nil || wire.OrEmpty(group.Assignor) == streamsAssignor
		subscribed := slices.Clone(m.Topics)
		for _, assigned := range m.Assigned {
			plan.Assignment[m.ID] = append(plan.Assignment[m.ID], assign.TopicPartitions(assigned))
			if mayUsePattern {
				subscribed = append(subscribed, assigned.Topic)
			}
		}
		subscribers.Members = append(subscribers.Members, assign.Member{ID: m.ID, Topics: wire.SortedTopics(subscribed)})
	}
	err := assign.Validate(subscribers, plan)
	if invalid, ok := errors.AsType[*assign.PlanError](err); ok {
		return invalid.Violations
	}
	return nil
}

// unsubscribedOwner returns the check for a partition whose owner does not subscribe to its topic.
// Some clients consume such a partition anyway.
func unsubscribedOwner(v assign.Violation, isConsumed bool) explain.Check {
	if isConsumed {
		return failedCheck(explain.CheckAssignment, explain.Possible, v.Detail+", but its committed offset advances")
	}
	check := failedCheck(explain.CheckAssignment, explain.Likely, v.Detail)
	check.Partitions = []watch.TopicPartitions{{Topic: v.Topic, Partitions: []int32{v.Partition}}}
	return check
}

// checkUnowned returns the check for the partitions without an owner, of which there may be none.
func checkUnowned(unowned unownedPartitions) explain.Check {
	if len(unowned) == 0 {
		return passedCheck(explain.CheckOwners, "every partition has an owner")
	}
	var unconsumed int64
	for _, records := range unowned {
		if records != nil {
			unconsumed += *records
		}
	}
	sorted := slices.SortedFunc(maps.Keys(unowned), rpc.PartitionID.Compare)
	check := failedPartitions(explain.CheckOwners, explain.Possible, "no member owns", sorted)
	if unconsumed > 0 {
		check.Text += fmt.Sprintf(", with a backlog of %d", unconsumed)
	}
	return check
}

// neverOwnedBacklogs returns the backlogs of the excused partitions that have neither an owner nor a committed offset.
func neverOwnedBacklogs(lag *GroupLag, excused map[rpc.PartitionID]bool, now time.Time) (found []explain.Observation) {
	for _, row := range lag.Partitions {
		size := private.Of(lag)[row.id()]
		if excused[row.id()] && row.Uncommitted && size != nil && *size > 0 {
			backlog := &explain.Backlog{Topic: row.Topic, Partition: row.Partition, Lag: *size, Unconfirmed: true}
			found = append(found, explain.Observation{At: now, Source: explain.SourcePoll, Backlog: backlog})
		}
	}
	return found
}
