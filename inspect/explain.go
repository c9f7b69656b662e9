package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/poll"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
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
	// hour.
	Since time.Duration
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
// reads the lag as [Inspector.DescribeGroups] does with [GroupDetails.Age]. This finds stalled
// partitions, growing lag and overloaded members. If Explaining.For is at least 5 seconds, and the
// group is then rebalancing or has not committed a partition with lag, polling lasts about 7 seconds
// or more, which exceeds the default commit interval of most clients.
//
// Explain also checks the coordinator as [Inspector.Coordinators] does, and the group's topics as
// [Inspector.Partitions] does, and contacts their leaders. A fault there is the first verdict, and
// adds nothing to Errors. Detecting too few in-sync replicas requires DESCRIBE_CONFIGS on the topic.
//
// A stall is [explain.Likely] only if offsets or a member's log confirm it, because a record's
// timestamp may not be its arrival time. If the local clock, the coordinator's clock and the
// timestamps of new records visibly disagree, Explain corrects for that and warns with [CodeClockSkew].
//
// From __consumer_offsets, Explain reads at most the latest 50,000 rebalance entries and 50,000
// commits, within [LogBudget]. Polling stops once it has recorded 200,000 events. If a limit is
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
	began := time.Now()
	recording, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		select {
		case <-how.Stop:
			stop()
		case <-recording.Done():
		}
	}()
	topic, clusterID, err := in.cluster.OffsetsTopic(recording)
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = clusterID
	recorder := &poll.Recorder{Source: in.source(), Group: group}
	samples := in.record(recording, recorder, how)
	interrupted := false
	if recorder.Problem != nil {
		answer.missing(*recorder.Problem)
	}
	answer.warn(recorder.Warnings()...)
	period := explain.Span{From: began.Add(-how.Since), To: recorder.End()}
	seen := append([]explain.Span{}, recorder.Covered...) // never nil, which would mean full coverage
	var lagging *Group
	var lagUnknown string
	var clocks clocks
	var checks []explain.Check
	var checking sync.WaitGroup
	checker := &brokerChecker{in: in, recorder: recorder, offsets: topic, samples: samples}
	checking.Go(func() { checks = checker.run(ctx, !how.NoLag) })
	if !how.NoLag && recorder.Last != nil && ctx.Err() == nil {
		lagging, lagUnknown = in.lagOf(ctx, group) // before the log, which then has every commit up to the lag
	}
	if lagging != nil {
		samples.add(lagging)
		clocks.producers = in.producerClocks(ctx, samples)
	}
	commits := newCommitHistory()
	var observed []explain.Observation
	var loggedFrom time.Time
	if !how.NoLog && (!topic.Absent || recorder.Last != nil) { // some services hide the topic
		var problems []Problem
		observed, loggedFrom, problems = in.logged(ctx, group, period.From, recorder.Last, commits)
		interrupted = errors.Is(ctx.Err(), context.Canceled)
		if interrupted {
			answer.missing(Problem{
				Code: CodeRequestFailed, Target: group, Cause: ctx.Err(),
				Message: "interrupted before the log was fully read, so the group's history is incomplete; run it again and let it finish",
			})
		} else {
			answer.warn(problems...)
		}
	}
	checking.Wait()
	clocks.compareWithLog(recorder.Seen, observed, commits.written, time.Now())
	answer.warn(clocks.warnings(group)...)
	// From here on, all times are by the coordinator's clock.
	skew := clocks.coordinator
	began, period.To = began.Add(skew), period.To.Add(skew)
	for i := range recorder.Seen {
		recorder.Seen[i].At = recorder.Seen[i].At.Add(skew)
	}
	for i := range samples {
		samples[i].at = samples[i].at.Add(skew)
	}
	for i, span := range seen {
		seen[i] = explain.Span{From: span.From.Add(skew), To: span.To.Add(skew)}
	}
	if period.From.After(began) { // the local clock is ahead by more than Since
		period.From = began
	} else if !loggedFrom.IsZero() {
		seen = append(seen, explain.Span{From: loggedFrom, To: period.To})
	}
	observed = slices.Concat(recorder.Seen, observed)
	if lagging != nil {
		commits.from = cmp.Or(commits.from, began)
		for _, o := range recorder.Seen {
			if c := o.Commit; c != nil {
				commits.addPolled(o.At, c)
			}
		}
		stallAfter := cmp.Or(max(how.Limits.StallAfter, 0), watch.DefaultStallAfter)
		backlogs, unclear := in.backlogs(ctx, lagging, observed, backlogTimer{
			now: period.To, commits: commits, samples: samples, clocks: clocks, stallAfter: stallAfter,
		})
		lagUnknown = cmp.Or(lagUnknown, postdatedRetries(lagging))
		checks = slices.Concat(checks, checkOwners(lagging, recorder.Last), checkShareProgress(lagging, samples, stallAfter))
		if len(unclear) > 0 {
			checks = append(checks, inconclusiveCheck(explain.CheckProgress, unclearProgress(unclear)))
		}
		observed = slices.Concat(observed, backlogs, samples.totals(lagging, unconsumable(checks)), loadsOf(lagging, period.To))
	}
	if lagUnknown != "" {
		checks = append(checks, inconclusiveCheck(explain.CheckProgress, lagUnknown))
	}
	if interrupted {
		checks = append(checks, inconclusiveCheck(explain.CheckProgress, "the history in __consumer_offsets: reading was interrupted"))
	}
	for _, check := range checks {
		observed = append(observed, explain.Observation{At: period.To, Source: explain.SourcePoll, Check: &check})
	}
	if how.Said != nil {
		since := began.Add(-how.Since)
		said, err := how.Said(ctx, since)
		if err != nil {
			answer.missing(Problem{Code: CodeRequestFailed, Target: group, Message: fmt.Sprintf("cannot read the member events: %v", err), Cause: err})
		}
		observed = append(observed, slices.DeleteFunc(said, func(o explain.Observation) bool { return o.At.Before(since) })...)
	}
	if recorder.Absent && len(recorder.Seen) == 1 {
		answer.missing(Problem{
			Code: CodeGroupNotFound, Target: group,
			Message: fmt.Sprintf("the group %q does not exist on this cluster; check its name, and that a member has joined it or committed an offset", group),
		})
	}
	if how.Timeline {
		answer.Data = explain.Replay(group, observed, how.Limits, explain.Period{Span: period, Seen: seen})
	} else {
		answer.Data = explain.Diagnose(group, observed, how.Limits)
	}
	answer.Data.Unknown = append(answer.Data.Unknown, checker.skipped...)
	return answer, nil
}

// explainedEntries bounds the rebalance entries read, and separately the commits. A KIP-848 group
// writes one entry per member and epoch.
const explainedEntries = 50_000

// logged reads the group's history since the given time, plus the preceding generation. now is the
// current description of the group, or nil. from is the start of the period whose rebalances were
// all read, or zero if there is none. It also adds the commits to commits.
func (in *Inspector) logged(ctx context.Context, group string, since time.Time, now *watch.Group, commits *commitHistory) (all []explain.Observation, from time.Time, problems []Problem) {
	const notKnown = " is missing or incomplete: "
	causes := map[string]int{} // index in problems, by message
	warn := func(p Problem) {
		p.Target = group
		if !slices.ContainsFunc(problems, func(known Problem) bool { return known.Message == p.Message }) {
			problems = append(problems, p)
		}
	}
	read := func(what string, within LogRange) (entries []LogEntry, complete bool) {
		within.Limit = explainedEntries
		answer, _ := in.OffsetsLog(ctx, group, within) // the error is also in Errors
		h, reported := answer.Data, false
		reaches := h != nil && len(h.Entries) > 0 && h.Entries[0].Timestamp.Before(since)
		for _, p := range append(answer.Errors, answer.Warnings...) {
			if p.Code == CodeStateTopicResized && h != nil { // the log was still read
				warn(p)
				continue
			}
			reported = reported || p.Code == CodeLogTruncated
			if reported && reaches {
				continue
			}
			if i, known := causes[p.Message]; known {
				problems[i].Message = "the group's rebalance and commit history" + notKnown + p.Message
				continue
			}
			causes[p.Message] = len(problems)
			p.Message = what + notKnown + p.Message
			warn(p)
		}
		if h == nil {
			return nil, false
		}
		if cut := !h.Complete && len(h.Entries) >= within.Limit; cut && !reported && !reaches {
			warn(Problem{
				Code:    CodeLogTruncated,
				Message: fmt.Sprintf("%s before %s is missing: only the latest %d log entries are read", what, h.Entries[0].Timestamp.UTC().Format(time.DateTime+"Z"), within.Limit),
			})
		}
		return h.Entries, h.Complete
	}
	entries, complete := read("the group's rebalance history", LogRange{Kinds: []LogKind{LogGeneration, LogEpoch, LogMember, LogTarget}})
	switch {
	case len(entries) == 0: // some servers store groups elsewhere
	case complete || entries[0].Timestamp.Before(since):
		from = since
	default:
		from = entries[0].Timestamp
	}
	members := map[string]watch.Member{}
	if !complete {
		members = poll.MembersBefore(entries, now)
		if members == nil && slices.ContainsFunc(entries, func(e LogEntry) bool { return e.Kind == LogEpoch && e.Epoch != nil }) {
			from = time.Time{}
			warn(Problem{
				Code:    CodeLogTruncated,
				Message: "the group's epochs in the log are ignored: its membership is unknown, because the log was not read back to the group's creation and the coordinator does not describe the group",
			})
		}
	}
	all = poll.Generations(entries, members)
	first := 0
	for i, o := range all {
		if o.At.Before(since) {
			first = i
		}
	}
	all = slices.Clone(all[min(first, len(all)):])
	entries, complete = read("the group's commit history", LogRange{Since: since, Kinds: []LogKind{LogCommit}})
	switch {
	case complete && (len(entries) > 0 || !from.IsZero()):
		commits.from = since
	case len(entries) > 0:
		commits.from = entries[0].Timestamp
	}
	commits.addLogged(entries)
	for _, entry := range entries {
		if c := entry.Commit; c != nil && c.Offset != nil {
			all = append(all, explain.Observation{
				At: entry.Timestamp, Source: explain.SourceLog,
				Commit: &explain.Commit{Topic: c.Topic, Partition: c.Partition, Offset: *c.Offset},
			})
		}
	}
	return all, from, problems
}
