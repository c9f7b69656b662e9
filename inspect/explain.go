package inspect

import (
	"context"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/problem"
)

// Explaining configures [Inspector.Explain]. The zero value is ready to use.
type Explaining struct {
	// For is how long to poll the group's coordinator. 0 means 5 seconds, which is enough to see
	// the current state. Use a minute or more to observe rebalances as they happen.
	For time.Duration
	// Stop ends polling early when it is closed. Explain then bases its diagnosis on the polls so
	// far and on __consumer_offsets. If Stop is closed before the first poll, Explain returns
	// immediately. Stop may be nil.
	//
	// Prefer Stop to canceling the context, which also aborts reading __consumer_offsets. Explain
	// then reports an error, and cannot confirm that the group is healthy.
	Stop <-chan struct{}
	// Since is how far back to read __consumer_offsets and the members' event logs. 0 means one
	// hour. Up to two minutes of earlier commits are read too, to explain a rebalance at the start.
	Since time.Duration
	// Until, if it is in the past, ends the period, and Since counts back from it. Explain then seeks to that time in
	// __consumer_offsets, and diagnoses only rebalances: it does not poll, or check lag and brokers. If it finds
	// neither a generation nor a member event, Errors has [CodeRecordNotFound].
	Until time.Time
	// Said optionally supplies events from the members' own logs, which can reveal causes that the
	// brokers do not show. It should return the events logged since the given time, for example by
	// calling [explain.ReadMemberEvents]. It is called once, after polling. If it returns both events and
	// an error, the events are still used.
	Said func(ctx context.Context, since time.Time) ([]explain.Observation, error)
	// NoLog skips reading __consumer_offsets. Without that history, Explain can miss rebalances
	// that happened before it started polling.
	NoLog bool
	// NoLag skips reading the group's lag and checking its topics. Explain then diagnoses only
	// rebalances and the coordinator, not partitions.
	NoLag bool
	// Limits are the thresholds above which a rebalance counts as slow, or a partition as stalled.
	Limits explain.Limits
	// Timeline enables [explain.Diagnosis.Timeline], which package explain/webpage renders as HTML.
	Timeline bool
}

const (
	defaultRecording = 5 * time.Second
	defaultLookback  = time.Hour
)

// Explain diagnoses why a group keeps rebalancing or makes no progress. It returns verdicts, the most
// likely first. Each verdict names a cause, with evidence and a remedy. Package explain describes the
// analysis.
//
// Explain reads the group's generations, members and commits from __consumer_offsets (the log). It
// also polls the coordinator twice a second, for the duration [Explaining.For]. Polling shows how
// long the coordinator waits for members, and reveals rebalances that never complete and so never
// reach the log. If access to the log is denied, Explain warns and relies on polling alone; poll
// for a minute or more in that case.
//
// While polling, it samples the group's offsets, once a second or at most 30 times. Afterwards it
// reads the lag as [Inspector.DescribeGroups] does with [GroupDetails.Age]. For lagging
// partitions, it looks up the log end offsets at the times of earlier commits, with up to 34
// lookups per leader. This finds stalled partitions, growing lag, abandoned topics and
// overloaded members, whatever the commit interval. Three of these lookups also cover the other
// partitions with uneven traffic, to measure their rates over a longer period.
//
// If Explaining.For is at least 5 seconds, and the group is then rebalancing or has not committed a
// partition with lag, polling lasts about 7 seconds or more, which exceeds the default commit interval
// of most clients.
//
// Explain also checks the coordinator as [Inspector.Coordinators] does, and the group's topics as
// [Inspector.Partitions] does, and contacts their leaders. A fault there is the first verdict, and
// adds nothing to Errors. Detecting too few in-sync replicas requires DESCRIBE_CONFIGS on the topic.
//
// The verdict is not [explain.Fine] if one of these calls reports a fault of the group, such as
// [CodeCommittedBeyondEnd], or if a partition of a stable group does not have exactly one owner that
// subscribes to its topic. Fine is not [explain.Certain] if part of the history was compacted or not read.
// If the lag of a partition is unknown, the others are still judged; see [explain.Diagnosis.Progress].
//
// A stall is [explain.Likely] only if offsets or a member's log confirm it, because a record's
// timestamp may not be its arrival time. If the local clock, the coordinator's clock and the
// timestamps of new records visibly disagree, Explain corrects for that and warns with [CodeClockSkew].
//
// From __consumer_offsets, Explain reads at most the latest 50,000 rebalance entries and 50,000
// commits. Unless [LogBudget] is set, it reads back to the last rebalance before the period, however many
// commits follow that. Rebalances and commits may each take half of the time until the context's
// deadline, or 30 seconds if it has none. Polling stops once it has recorded 200,000 events. If a limit is
// reached or some polls fail, a warning gives the period that is not covered.
//
// If the brokers hide __consumer_offsets, Explain looks for the group on every broker. It then
// sends FindCoordinator, which could create that topic, only if [CreateInternalTopics] is set.
//
// If the group does not exist, Errors has [CodeGroupNotFound] and the diagnosis says so. Explain
// requires DESCRIBE on the group and its topics, and for the log DESCRIBE and READ on
// __consumer_offsets. It takes [Explaining.For] plus the time to read the log, and sends about ten
// requests per second.
func (in *Inspector) Explain(ctx context.Context, group string, how Explaining) (Answer[explain.Diagnosis], error) {
	answer := newAnswer[explain.Diagnosis]()
	if _, invalid := uniqueNames("group", []string{group}); invalid != nil {
		return answer.fail(*invalid)
	}
	if how.For <= 0 {
		how.For = defaultRecording
	}
	if how.Since <= 0 {
		how.Since = defaultLookback
	}
	facts, err := in.gatherFacts(ctx, group, how)
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = facts.clusterID
	answer.Data = facts.diagnose()
	answer.missing(facts.errors()...)
	answer.warn(facts.warnings(answer.Data)...)
	return answer, nil
}
