package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/poll"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

func passedCheck(kind explain.CheckKind, text string) explain.Check {
	return explain.Check{Kind: kind, Result: explain.CheckPassed, Text: text}
}

func inconclusiveCheck(kind explain.CheckKind, text string) explain.Check {
	return explain.Check{Kind: kind, Result: explain.CheckInconclusive, Text: text}
}

func failedCheck(kind explain.CheckKind, confidence explain.Sureness, text string) explain.Check {
	return explain.Check{Kind: kind, Result: explain.CheckFailed, Sure: confidence, Text: text}
}

// failedPartitions returns a check that failed for partitions, which must be grouped by topic. Its
// text ends with their names.
func failedPartitions(kind explain.CheckKind, confidence explain.Sureness, text string, partitions []rpc.PartitionID) explain.Check {
	check := failedCheck(kind, confidence, text+" "+namePartitions(partitions))
	for i, p := range partitions {
		if i == 0 || p.Topic != partitions[i-1].Topic {
			check.Partitions = append(check.Partitions, watch.TopicPartitions{Topic: p.Topic})
		}
		topic := &check.Partitions[len(check.Partitions)-1]
		topic.Partitions = append(topic.Partitions, p.Partition)
	}
	return check
}

// unconsumable returns the partitions whose lag a failed check explains.
func unconsumable(checks []explain.Check) map[rpc.PartitionID]bool {
	partitions := map[rpc.PartitionID]bool{}
	for _, check := range checks {
		for _, failed := range check.Partitions {
			for _, n := range failed.Partitions {
				partitions[rpc.PartitionID{Topic: failed.Topic, Partition: n}] = true
			}
		}
	}
	return partitions
}

func namePartitions(partitions []rpc.PartitionID) string {
	names := make([]string, len(partitions))
	for i, p := range partitions {
		names[i] = fmt.Sprintf("%s-%d", p.Topic, p.Partition)
	}
	return problem.FewOf(names)
}

// brokerChecker checks the brokers that a group depends on, after the recorder has polled it.
type brokerChecker struct {
	in       *Inspector
	recorder *poll.Recorder
	offsets  *rpc.OffsetsTopic
	samples  lagSamples

	// skipped lists the checks that need optional permissions, and so do not lower the confidence. run sets it.
	skipped []string
}

// run checks the coordinator, and optionally the group's topics. The checks run concurrently,
// because a hung broker uses up the time of each.
func (c *brokerChecker) run(ctx context.Context, withTopics bool) []explain.Check {
	ctx, cancel := rpc.Step(ctx, rpc.Most)
	defer cancel()
	var topics []explain.Check
	var checking sync.WaitGroup
	if withTopics {
		checking.Go(func() { topics = c.topics(ctx) })
	}
	coordinator := c.coordinator(ctx)
	checking.Wait()
	return append([]explain.Check{coordinator}, topics...)
}

// inspector returns a copy of the Inspector with or without [CheckLiveness].
func (c *brokerChecker) inspector(checkLiveness bool) *Inspector {
	in := *c.in
	in.checkLiveness = checkLiveness
	return &in
}

func (c *brokerChecker) coordinator(ctx context.Context) explain.Check {
	const kind = explain.CheckCoordinator
	pollFailure := c.recorder.Problem
	if c.recorder.Last == nil { // a service that describes the group only conceals the topic
		required := c.in.cluster.RequiredBrokers(ctx, c.offsets)
		if required > len(c.offsets.Brokers) {
			return failedCheck(kind, explain.Certain, c.offsets.WhyNotCreated(required))
		}
	}
	var found Answer[[]Coordinator]
	if !c.offsets.MayBeAbsent() { // otherwise the lookup cannot show the replicas
		found, _ = c.inspector(pollFailure != nil).Coordinators(ctx, c.recorder.Group) // the error is also in Errors
	}
	for _, p := range found.Errors {
		switch p.Code {
		case CodeNoLeader, CodeUnderMinISR:
			return failedCheck(kind, explain.Certain, p.Message)
		case CodeNotResponding:
			return failedCheck(kind, explain.Likely, p.Message) // the members may still reach it
		}
	}
	switch {
	case pollFailure != nil && errors.Is(pollFailure.Cause, kerr.CoordinatorNotAvailable):
		return failedCheck(kind, explain.Likely, pollFailure.Message)
	case pollFailure != nil:
		return inconclusiveCheck(kind, "whether the coordinator is available: "+pollFailure.Message)
	case len(found.Data) > 0 && found.Data[0].UnderMinISR != nil:
		return passedCheck(kind, "the coordinator responds, and has enough in-sync replicas")
	case len(found.Errors) > 0:
		return inconclusiveCheck(kind, "whether the coordinator can write: "+found.Errors[0].Message)
	}
	if c.recorder.Last != nil {
		c.skipped = append(c.skipped, "whether the coordinator has enough in-sync replicas: that requires DESCRIBE and DESCRIBE_CONFIGS on "+rpc.OffsetsTopicName)
	}
	return passedCheck(kind, "the coordinator responds")
}

// topics checks that the group's topics exist and have leaders. An empty or rebalancing group
// reports no subscriptions, so the topics of its commits stand in for them.
func (c *brokerChecker) topics(ctx context.Context) []explain.Check {
	topics := consumedTopics(c.recorder.Last)
	isSubscribed := len(topics) > 0
	if !isSubscribed {
		topics = c.recorder.CommittedTopics()
	}
	if len(topics) == 0 {
		return nil
	}
	// Its own liveness check would include the controller, which consumers do not need.
	found, _ := c.inspector(false).Partitions(ctx, topics...) // the error is also in Errors
	checks := c.leaderFaults(ctx, found.Data)
	unreadable := slices.IndexFunc(found.Errors, func(p Problem) bool { return p.Code != CodeTopicNotFound })
	if unreadable >= 0 {
		checks = append(checks, inconclusiveCheck(explain.CheckLeaders, "whether every topic exists and has leaders: "+found.Errors[unreadable].Message))
	}
	if len(checks) == 0 {
		checks = append(checks, passedCheck(explain.CheckLeaders, "every partition has a leader that responds"))
	}
	if !isSubscribed {
		return checks
	}
	for _, p := range found.Errors {
		if p.Code == CodeTopicNotFound {
			checks = append(checks, failedCheck(explain.CheckTopics, explain.Certain, p.Message))
		}
	}
	if len(found.Errors) == 0 {
		checks = append(checks, passedCheck(explain.CheckTopics, "every subscribed topic exists"))
	}
	return checks
}

// leaderFaults returns a check for each way in which the brokers fail to serve the partitions.
func (c *brokerChecker) leaderFaults(ctx context.Context, rows []Partition) []explain.Check {
	const kind = explain.CheckLeaders
	var offline, underMinISR []rpc.PartitionID
	byLeader := map[int32][]rpc.PartitionID{}
	for _, row := range rows {
		if row.Offline {
			offline = append(offline, row.id())
			continue
		}
		byLeader[*row.Leader] = append(byLeader[*row.Leader], row.id())
		if row.UnderMinISR != nil && *row.UnderMinISR {
			underMinISR = append(underMinISR, row.id())
		}
	}
	var checks []explain.Check
	if len(offline) > 0 {
		checks = append(checks, failedPartitions(kind, explain.Certain, "there is no leader for", offline))
	}
	if len(underMinISR) > 0 { // earlier records stay readable, so this explains no backlog
		text := "there are fewer in-sync replicas than min.insync.replicas requires, so writes with acks=all fail, in " + namePartitions(underMinISR)
		checks = append(checks, failedCheck(kind, explain.Certain, text))
	}
	// A leader that returned an offset for the last sample is alive, even if it is too slow for this check.
	unconfirmed := slices.DeleteFunc(leadersOf(rows), func(broker int32) bool { return slices.ContainsFunc(byLeader[broker], c.samples.lastHas) })
	_, unresponsive := c.inspector(true).unresponsive(ctx, unconfirmed, "a partition leader")
	if len(unresponsive) > 0 && ctx.Err() != nil {
		return append(checks, inconclusiveCheck(kind, "whether the partition leaders respond: "+ctx.Err().Error()))
	}
	for _, broker := range wire.SortedKeys(unresponsive) {
		text := fmt.Sprintf("broker %d does not respond to this client (%v), but is listed as the leader of", broker, unresponsive[broker])
		checks = append(checks, failedPartitions(kind, explain.Likely, text, byLeader[broker]))
	}
	return checks
}

// consumedTopics returns the subscribed and assigned topics of a group, which may be nil.
func consumedTopics(group *watch.Group) []string {
	if group == nil {
		return nil
	}
	topics := map[string]bool{}
	for _, m := range group.Members {
		for _, topic := range m.Topics {
			topics[topic] = true
		}
		for _, assigned := range m.Assigned { // the broker does not report the topics that match a pattern
			topics[assigned.Topic] = true
		}
	}
	return wire.SortedKeys(topics)
}

// checkOwners checks that a stable group has assigned every partition, either in the last poll or
// when its lag was read. It returns nothing if the assignments are unknown or paused for a reset.
func checkOwners(group *Group, lastPoll *watch.Group) []explain.Check {
	isStable := wire.OrEmpty(group.State) == stateStable && lastPoll.State == stateStable
	isUnknown := slices.ContainsFunc(lastPoll.Members, func(m watch.Member) bool { return m.Assigned == nil || m.Resetting })
	if !isStable || isUnknown || len(consumedTopics(lastPoll)) == 0 {
		return nil
	}
	assigned := poll.Assigned(lastPoll.Members)
	var unowned []rpc.PartitionID
	var unconsumed int64
	for _, row := range group.Lag.Partitions {
		if row.Member != nil || row.Unsubscribed || assigned.Has(row.id()) {
			continue
		}
		unowned = append(unowned, row.id())
		if row.Lag != nil {
			unconsumed += *row.Lag
		} else if row.Uncommitted && row.Start != nil && row.End != nil {
			unconsumed += *row.End - *row.Start
		}
	}
	if len(unowned) == 0 {
		return []explain.Check{passedCheck(explain.CheckOwners, "every partition has an owner")}
	}
	check := failedPartitions(explain.CheckOwners, explain.Possible, "no member owns", unowned)
	if unconsumed > 0 {
		check.Text += fmt.Sprintf(", with a backlog of %d", unconsumed)
	}
	return []explain.Check{check}
}

// checkShareProgress checks a share group, which has no commit history, for old records in
// partitions whose start offset stood still during the polling.
func checkShareProgress(group *Group, samples lagSamples, stallAfter time.Duration) []explain.Check {
	if wire.OrEmpty(group.Type) != wire.TypeShare || len(group.Members) == 0 {
		return nil
	}
	idle := samples.idle()
	var stalled []rpc.PartitionID
	for _, row := range group.Lag.Partitions {
		if idle[row.id()] && row.Age != nil && row.Age.Duration() >= stallAfter {
			stalled = append(stalled, row.id())
		}
	}
	if len(stalled) == 0 {
		return nil
	}
	text := fmt.Sprintf("records are older than %s, and the start offset did not move during the polling, in", stallAfter)
	return []explain.Check{failedPartitions(explain.CheckProgress, explain.Possible, text, stalled)}
}
