package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/looking"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// Explaining says what [Inspector.Explain] looks at. Its zero value is ready to use.
type Explaining struct {
	// For is how long to record the answers of the group's coordinator. 0 means five seconds,
	// enough to see the group's state. Record for a minute or more to see what happens in it.
	For time.Duration
	// Stop ends the recording when it is closed. The verdicts then follow from what was
	// recorded and from the log. If it is closed before the coordinator was asked, Explain
	// returns. Nil records for [Explaining.For]. If the context ends instead, everything ends:
	// an error says that the log was not read, and no verdict is certain that all is well.
	Stop <-chan struct{}
	// Since is how far back the log and the members' own events are read. 0 means an hour.
	Since time.Duration
	// Said returns the events that members logged since a time, as [explain.ReadSaid] reads
	// them. It is called once, after the recording. Observations that it returns with an error
	// are used. Nil means that there are none.
	Said func(ctx context.Context, since time.Time) ([]explain.Observation, error)
	// NoLog skips __consumer_offsets.
	NoLog bool
	// Limits are the thresholds for verdicts.
	Limits explain.Limits
	// Timeline asks for [explain.Diagnosis.Timeline], from which package explain/webpage draws a
	// page.
	Timeline bool
}

const (
	defaultRecording = 5 * time.Second
	defaultLookback  = time.Hour
)

// Explain answers why a group keeps rebalancing. It returns verdicts with their evidence, the
// most likely first, each with what to change. See package explain for how it judges.
//
// It reads the group's generations, members and commits from its partition of
// __consumer_offsets. It also asks the coordinator twice a second for [Explaining.For], which
// shows how long the coordinator waits for members, and rebalances that never complete and so
// are in no log. If the log may not be read, a warning says so and only those answers are
// left. Record for a minute or more then. The log has the coordinator's times. They are
// compared with this machine's to within about two seconds.
//
// Explain reads at most the newest 50,000 entries of rebalances and as many commits, within
// [LogBudget]. The recording ends at 200,000 observations. If that is less than was asked for,
// or if some looks failed, a warning names the time of which nothing is known.
//
// It creates no topic. If __consumer_offsets is hidden, every broker is asked for the group.
// FindCoordinator is sent then only with [CreateInternalTopics].
//
// A group that does not exist is [CodeGroupNotFound] among the Errors, with a diagnosis that
// says so. It takes DESCRIBE on the group and its topics; for the log also DESCRIBE and READ
// on the topic __consumer_offsets. It runs for [Explaining.For] and the time to read the log,
// and sends about five requests a second.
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
	recorder := &looking.Recorder{Source: in.source(), Group: group}
	recorder.Run(recording, how.For)
	observed, interrupted := recorder.Seen, false
	if recorder.Problem != nil {
		answer.missing(*recorder.Problem)
	}
	answer.warn(recorder.Warnings()...)
	asked := explain.Span{From: began.Add(-how.Since), To: recorder.End()}
	seen := append([]explain.Span{}, recorder.Sights...)       // not nil, which stands for all
	if !how.NoLog && (!topic.Absent || recorder.Last != nil) { // some services hide the topic
		logged, from, problems := in.logged(ctx, group, began.Add(-how.Since), recorder.Last)
		if !from.IsZero() {
			seen = append(seen, explain.Span{From: from, To: asked.To})
		}
		observed = append(observed, logged...)
		if interrupted = errors.Is(ctx.Err(), context.Canceled); interrupted {
			answer.missing(Problem{
				Code: CodeRequestFailed, Target: group, Cause: ctx.Err(),
				Message: "interrupted: what the group did before is not known, as the log was not read, or not all of it; ask again, and let it finish",
			})
		} else {
			answer.warn(problems...)
		}
	}
	if how.Said != nil {
		since := began.Add(-how.Since)
		said, err := how.Said(ctx, since)
		if err != nil {
			answer.missing(Problem{Code: CodeRequestFailed, Target: group, Message: fmt.Sprintf("cannot read what members said: %v", err), Cause: err})
		}
		observed = append(observed, slices.DeleteFunc(said, func(o explain.Observation) bool { return o.At.Before(since) })...)
	}
	if recorder.Absent && len(recorder.Seen) == 1 {
		answer.missing(Problem{
			Code: CodeGroupNotFound, Target: group,
			Message: fmt.Sprintf("the group %q does not exist on this cluster; check its name, and that a member has joined it or an offset was committed to it", group),
		})
	}
	if how.Timeline {
		answer.Data = explain.Replay(group, observed, how.Limits, explain.Period{Span: asked, Seen: seen})
	} else {
		answer.Data = explain.Diagnose(group, observed, how.Limits)
	}
	if interrupted {
		answer.Data.Unknown = append(answer.Data.Unknown, "what the log tells: it was interrupted")
		for i := range answer.Data.Verdicts {
			if v := &answer.Data.Verdicts[i]; v.Cause == explain.Fine {
				v.Sure = explain.Possible
			}
		}
	}
	return answer, nil
}

// explainedEntries is how many entries of rebalances are read, and as many of commits. A
// KIP-848 group writes one for each member and epoch.
const explainedEntries = 50_000

// logged reads from the log what a group did since some time, and the generation before that.
// now is the group as its coordinator describes it, nil if it does not. from is the time from
// which on every rebalance was read, zero if there is none.
func (in *Inspector) logged(ctx context.Context, group string, since time.Time, now *watch.Group) (all []explain.Observation, from time.Time, problems []Problem) {
	const notKnown = " before is not known, or not all of it: "
	causes := map[string]int{} // why something is not known → its place in problems
	warn := func(p Problem) {
		p.Target = group
		if !slices.ContainsFunc(problems, func(known Problem) bool { return known.Message == p.Message }) {
			problems = append(problems, p)
		}
	}
	read := func(what string, within LogRange) (entries []LogEntry, whole bool) {
		within.Limit = explainedEntries
		answer, _ := in.OffsetsLog(ctx, group, within) // its error is among the Errors
		h, told := answer.Data, false
		reaches := h != nil && len(h.Entries) > 0 && h.Entries[0].Timestamp.Before(since)
		for _, p := range append(answer.Errors, answer.Warnings...) {
			if p.Code == CodeStateTopicResized && h != nil { // the log was read nevertheless
				warn(p)
				continue
			}
			if told = told || p.Code == CodeLogTruncated; told && reaches {
				continue
			}
			if i, known := causes[p.Message]; known {
				problems[i].Message = "what the group did and committed" + notKnown + p.Message
				continue
			}
			causes[p.Message] = len(problems)
			p.Message = what + notKnown + p.Message
			warn(p)
		}
		if h == nil {
			return nil, false
		}
		if cut := !h.Complete && len(h.Entries) >= within.Limit; cut && !told && !reaches {
			warn(Problem{
				Code:    CodeLogTruncated,
				Message: fmt.Sprintf("%s before %s is not known: only the newest %d entries of the log are read", what, h.Entries[0].Timestamp.UTC().Format(time.DateTime+"Z"), within.Limit),
			})
		}
		return h.Entries, h.Complete
	}
	entries, whole := read("what the group did", LogRange{Kinds: []LogKind{LogGeneration, LogEpoch, LogMember, LogTarget}})
	switch {
	case len(entries) == 0: // some servers keep groups elsewhere
	case whole || entries[0].Timestamp.Before(since):
		from = since
	default:
		from = entries[0].Timestamp
	}
	members := map[string]watch.Member{}
	if !whole {
		members = looking.MembersBefore(entries, now)
		if members == nil && slices.ContainsFunc(entries, func(e LogEntry) bool { return e.Kind == LogEpoch && e.Epoch != nil }) {
			from = time.Time{}
			warn(Problem{
				Code:    CodeLogTruncated,
				Message: "what the log tells of the group's epochs is left out: it was not read back to its beginning, and the coordinator does not show the group, so who was a member is not known",
			})
		}
	}
	all = looking.Generations(entries, members)
	first := 0
	for i, o := range all {
		if o.At.Before(since) {
			first = i
		}
	}
	all = slices.Clone(all[min(first, len(all)):])
	entries, _ = read("what the group committed", LogRange{Since: since, Kinds: []LogKind{LogCommit}})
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
