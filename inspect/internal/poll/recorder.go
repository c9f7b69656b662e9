package poll

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/explain"
	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	// recordInterval is the poll interval, and so the resolution of measured wait times.
	recordInterval = 500 * time.Millisecond
	// maxObservations bounds the observations in a recording.
	maxObservations = 200_000
	// searchInterval is the interval between searches of all brokers for a group without a
	// coordinator.
	searchInterval = 5 * time.Second
)

// Recorder polls one group's coordinator and records the changes.
type Recorder struct {
	Source
	Group   string
	Seen    []explain.Observation
	Problem *problem.Problem // why the last poll failed
	Absent  bool             // at the last poll
	// Covered are the periods in which every poll of the group succeeded.
	Covered []explain.Span
	// RefusedFor is how long the latest polls have all returned NOT_COORDINATOR.
	RefusedFor time.Duration
	refusedAt  time.Time // the first of those polls
	failing    bool      // the last poll failed
	polls      int
	stopped    <-chan struct{} // closed when the recording is interrupted
	missed     map[recordedPart]*failedPolls
	full       bool // maxObservations was exceeded
	// notFound caches the error of the last search of all brokers, made at searchedAt.
	notFound   error
	searchedAt time.Time

	coordinator *int32
	groupType   string
	committed   map[rpc.PartitionID]int64
	sizes       map[string]int
	// Last is the latest snapshot. repeated equals Last if it repeats the snapshot before it.
	Last, repeated *watch.Group
}

// Run records for the given duration, or until ctx is done.
func (r *Recorder) Run(ctx context.Context, duration time.Duration) {
	began := time.Now()
	for n := 0; ; n++ {
		at := time.Now()
		r.polls++
		r.stopped = ctx.Done()
		r.poll(ctx)
		r.measureRefusal(at)
		r.pollCommits(ctx)
		if n%4 == 0 {
			r.pollTopics(ctx)
		}
		next := at.Add(recordInterval)
		r.full = len(r.Seen) > maxObservations
		if r.full || next.Sub(began) > duration || !xtime.Sleep(ctx, time.Until(next)) {
			return
		}
	}
}

// measureRefusal sets RefusedFor after the poll that began at the given time.
func (r *Recorder) measureRefusal(at time.Time) {
	isRefused := r.Problem != nil && errors.Is(r.Problem.Cause, kerr.NotCoordinator)
	if !isRefused {
		r.refusedAt = time.Time{}
		r.RefusedFor = 0
		return
	}
	if r.refusedAt.IsZero() {
		r.refusedAt = at
	}
	r.RefusedFor = at.Sub(r.refusedAt)
}

// isStopped reports whether the recording was interrupted, in which case failures are expected.
func (r *Recorder) isStopped() bool {
	select {
	case <-r.stopped:
		return true
	default:
		return false
	}
}

// find looks up the group's coordinator. If FindCoordinator may not be sent, it describes the group
// on every broker instead.
func (r *Recorder) find(ctx context.Context) error {
	topic, metadata, err := r.Cluster.OffsetsTopicAndBrokers(ctx)
	if err != nil {
		return err
	}
	// Creating a topic that is reported as absent would reveal nothing about the group.
	grounds := rpc.LookupGrounds{MayCreate: r.CreateInternalTopics && !topic.Absent}
	if !topic.MayFindCoordinator(grounds) {
		if r.notFound == nil || time.Since(r.searchedAt) >= searchInterval {
			r.notFound = r.findByDescribing(ctx, topic, metadata.Brokers)
			r.searchedAt = time.Now()
		}
		return r.notFound
	}
	found := r.Cluster.FindCoordinators(ctx, []string{r.Group})[r.Group]
	if found.Problem != nil {
		return *found.Problem
	}
	r.coordinator = found.Node
	return nil
}

// findByDescribing sets the coordinator, or returns why there is none.
func (r *Recorder) findByDescribing(ctx context.Context, topic *rpc.OffsetsTopic, brokers []kmsg.MetadataResponseBroker) error {
	at, failed := r.Cluster.CoordinatorsByDescribing(ctx, brokers, []string{r.Group})
	if node, ok := at[r.Group]; ok {
		r.coordinator = &node
		return nil
	}
	if err := failed[r.Group]; err != nil {
		return err
	}
	listing := r.Cluster.Groups(ctx, brokers, nil)
	r.Cluster.DetectConcealed(ctx, topic, listing)
	switch {
	case !topic.MayBeAbsent():
		return kerr.CoordinatorNotAvailable // the topic was just created
	case topic.IsKnownAbsent():
		return kerr.GroupIDNotFound
	case len(listing.Problems) > 0:
		return listing.Problems[0]
	}
	return rpc.HiddenGroup(r.Group, kerr.TopicAuthorizationFailed)
}

func (r *Recorder) poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	if r.coordinator == nil {
		if err := r.find(ctx); err != nil {
			r.recordError(err)
			return
		}
	}
	types := rpc.GroupTypes()
	if r.groupType != "" {
		types = append([]string{r.groupType}, slices.DeleteFunc(types, func(t string) bool { return t == r.groupType })...)
	}
	failure := error(kerr.GroupIDNotFound)
	for _, groupType := range types {
		at := time.Now()
		req := rpc.DescribeRequest(groupType, []string{r.Group})
		resp, err := rpc.One[kmsg.Response](ctx, r.Cluster, *r.coordinator, req)
		err = r.Cluster.UnsupportedAs(ctx, *r.coordinator, req.Key(), err)
		if err == nil {
			err = rpc.ErrOmitted
			for _, d := range r.Descriptions(resp) {
				if d.Name == r.Group {
					err = d.Err
					if err == nil {
						r.groupType = groupType
						r.recordSnapshot(at, d.Group)
						return
					}
				}
			}
		}
		if !rpc.RulesOutType(err) {
			failure = err
			break
		}
	}
	if errors.Is(failure, kerr.GroupIDNotFound) && !r.Absent {
		coordinator := kmsg.MetadataResponseBroker{NodeID: *r.coordinator}
		if _, listed := r.Cluster.Groups(ctx, []kmsg.MetadataResponseBroker{coordinator}, []string{r.Group}).Groups[r.Group]; listed {
			failure = rpc.ListedOnly(r.Group)
		}
	}
	r.recordError(failure)
}

// recordError records a poll that failed or found no group.
func (r *Recorder) recordError(err error) {
	if errors.Is(err, kerr.GroupIDNotFound) {
		r.Problem = nil
		r.succeeded(time.Now())
		if !r.Absent {
			r.Seen = append(r.Seen, explain.Observation{At: time.Now(), Source: explain.SourcePoll, Absent: true})
		}
		r.Absent = true
		r.Last = nil
		r.repeated = nil
		return
	}
	if r.isStopped() && r.polls > 1 {
		r.polls-- // an interrupted poll does not count
		return
	}
	r.coordinator = nil
	p, ok := errors.AsType[problem.Problem](err)
	if !ok {
		p = rpc.DescribeProblem(err, r.Group)
	}
	r.Problem, r.failing = &p, true
	r.miss(recordedGroup, p)
}

// End returns the time of the last poll if it succeeded, and otherwise the current time.
func (r *Recorder) End() time.Time {
	if r.failing || len(r.Covered) == 0 {
		return time.Now()
	}
	return r.Covered[len(r.Covered)-1].To
}

// CommittedTopics returns the topics in which a poll found a committed offset, sorted.
func (r *Recorder) CommittedTopics() []string {
	topics := map[string]bool{}
	for p := range r.committed {
		topics[p.Topic] = true
	}
	return wire.SortedKeys(topics)
}

// succeeded extends the covered period to a successful poll.
func (r *Recorder) succeeded(at time.Time) {
	if r.failing || len(r.Covered) == 0 {
		r.Covered = append(r.Covered, explain.Span{From: at})
	}
	r.Covered[len(r.Covered)-1].To, r.failing = at, false
}

// recordSnapshot stores a snapshot. Of a run of equal snapshots, only the first and the last are
// kept.
func (r *Recorder) recordSnapshot(at time.Time, group watch.Group) {
	r.Problem, r.Absent = nil, false
	r.succeeded(at)
	same := r.Last != nil && reflect.DeepEqual(*r.Last, group)
	if same && r.repeated != nil {
		for i := len(r.Seen) - 1; i >= 0; i-- {
			if r.Seen[i].Look == r.repeated {
				r.Seen = slices.Delete(r.Seen, i, i+1)
				break
			}
		}
	}
	snapshot := &group
	r.Seen = append(r.Seen, explain.Observation{At: at, Source: explain.SourcePoll, Look: snapshot})
	if same {
		r.repeated = snapshot
	} else {
		r.repeated = nil
	}
	r.Last = snapshot
}

// pollCommits records the committed offsets that have changed.
func (r *Recorder) pollCommits(ctx context.Context) {
	if r.coordinator == nil || r.Last == nil {
		return
	}
	at := time.Now()
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	groups := []string{r.Group}
	resp, err := rpc.One[*kmsg.OffsetFetchResponse](ctx, r.Cluster, *r.coordinator, rpc.BatchedOffsetFetch{OffsetFetchRequest: rpc.CommitsRequest(groups)})
	results := map[string]rpc.GroupResult[*rpc.GroupCommits]{}
	if err == nil {
		rpc.ReadCommits(resp, groups, results)
		err = results[r.Group].Err
	}
	if err == nil && results[r.Group].Value == nil {
		err = rpc.ErrOmitted
	}
	if err != nil {
		r.miss(recordedCommits, problem.From(err, r.Group, fmt.Sprintf("read the committed offsets of the group %q", r.Group), fmt.Sprintf("DESCRIBE on the group %q", r.Group)))
		return
	}
	first := r.committed == nil
	if first {
		r.committed = map[rpc.PartitionID]int64{}
	}
	commits := results[r.Group].Value.ByName
	for _, topic := range wire.SortedKeys(commits) {
		for _, partition := range wire.SortedKeys(commits[topic]) {
			name := rpc.PartitionID{Topic: topic, Partition: partition}
			offset := commits[topic][partition].Offset
			previous, known := r.committed[name]
			isUnchanged := known && previous == offset
			if offset < 0 || isUnchanged {
				continue
			}
			r.committed[name] = offset
			if !first {
				r.Seen = append(r.Seen, explain.Observation{
					At: at, Source: explain.SourcePoll,
					Commit: &explain.Commit{Topic: topic, Partition: partition, Offset: offset},
				})
			}
		}
	}
}

// pollTopics records changes in the partition counts of the subscribed topics.
func (r *Recorder) pollTopics(ctx context.Context) {
	wanted := map[string]bool{}
	if r.Last != nil {
		for _, m := range r.Last.Members {
			for _, topic := range m.Topics {
				wanted[topic] = true
			}
		}
	}
	for topic := range r.sizes {
		wanted[topic] = true
	}
	if len(wanted) == 0 {
		return
	}
	at := time.Now()
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	resp, err := r.Cluster.Metadata(ctx, wire.SortedKeys(wanted))
	if err != nil {
		r.miss(recordedTopics, problem.From(err, r.Group, fmt.Sprintf("read the partition counts of the topics of the group %q", r.Group), "DESCRIBE on its topics"))
		return
	}
	if r.sizes == nil {
		r.sizes = map[string]int{}
	}
	var hidden []string
	for _, topic := range resp.Topics {
		if topic.Topic != nil && topic.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			hidden = append(hidden, *topic.Topic)
		}
		if topic.Topic == nil || topic.ErrorCode != 0 || r.sizes[*topic.Topic] == len(topic.Partitions) {
			continue
		}
		r.sizes[*topic.Topic] = len(topic.Partitions)
		r.Seen = append(r.Seen, explain.Observation{
			At: at, Source: explain.SourcePoll,
			Topic: &explain.TopicSize{Topic: *topic.Topic, Partitions: len(topic.Partitions)},
		})
	}
	if len(hidden) > 0 {
		// The coordinator also omits these topics' committed offsets.
		slices.Sort(hidden)
		action := fmt.Sprintf("describe %s or read the group's committed offsets there", problem.FewOf(hidden))
		r.miss(recordedTopics, problem.From(kerr.TopicAuthorizationFailed, r.Group, action, "DESCRIBE on the topics "+problem.FewOf(hidden)))
	}
}
