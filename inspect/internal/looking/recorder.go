package looking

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
	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

const (
	// recordEvery is the time between two looks at a recorded group. Waits are known to within
	// that time.
	recordEvery = 500 * time.Millisecond
	// mostRecorded bounds how many observations a recording holds.
	mostRecorded = 200_000
	// lookAgain is how often every broker is asked for a group that has no coordinator.
	lookAgain = 5 * time.Second
)

// Recorder asks the coordinator of one group again and again, and keeps what changed.
type Recorder struct {
	Source
	Group   string
	Seen    []explain.Observation
	Problem *problem.Problem // why the last look failed
	Absent  bool             // at the last look
	// Sights are the times in which every look at the group succeeded.
	Sights  []explain.Span
	isBlind bool // since the last look
	looks   int
	stopped <-chan struct{} // when the recording is interrupted
	missed  map[recordedPart]*missedLooks
	full    bool // there is no room for more
	// notFound is why no broker coordinates the group, as of looked.
	notFound error
	looked   time.Time

	coordinator *int32
	groupType   string
	committed   map[ask.PartitionID]int64
	sizes       map[string]int
	// Last is the last look. again is the same if the look before was equal.
	Last, again *watch.Group
}

// Run records for some time, or until ctx ends.
func (r *Recorder) Run(ctx context.Context, lasts time.Duration) {
	began := time.Now()
	for n := 0; ; n++ {
		at := time.Now()
		r.looks++
		r.stopped = ctx.Done()
		r.look(ctx)
		r.lookAtCommits(ctx)
		if n%4 == 0 {
			r.lookAtTopics(ctx)
		}
		next := at.Add(recordEvery)
		if r.full = len(r.Seen) > mostRecorded; r.full || next.Sub(began) > lasts || !ask.Pause(ctx, time.Until(next)) {
			return
		}
	}
}

// isStopped reports whether the recording was interrupted. A look that fails then means
// nothing.
func (r *Recorder) isStopped() bool {
	select {
	case <-r.stopped:
		return true
	default:
		return false
	}
}

// find looks up the group's coordinator. If __consumer_offsets may not exist, it asks every
// broker for the group, because FindCoordinator would create the topic.
func (r *Recorder) find(ctx context.Context) error {
	topic, metadata, err := r.Cluster.OffsetsTopicAndBrokers(ctx)
	switch {
	case err != nil:
		return err
	case topic.Absent, topic.Hidden && !r.CreateInternalTopics:
		if r.notFound == nil || time.Since(r.looked) >= lookAgain {
			r.notFound, r.looked = r.findByDescribing(ctx, topic, metadata.Brokers), time.Now()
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

// findByDescribing returns why the group has no coordinator, nil if it has one.
func (r *Recorder) findByDescribing(ctx context.Context, topic *ask.OffsetsTopic, brokers []kmsg.MetadataResponseBroker) error {
	at, failed := r.Cluster.CoordinatorsByDescribing(ctx, brokers, []string{r.Group})
	if node, ok := at[r.Group]; ok {
		r.coordinator = &node
		return nil
	}
	if err := failed[r.Group]; err != nil {
		return err
	}
	listing := r.Cluster.Groups(ctx, brokers, nil)
	r.Cluster.TellConcealed(ctx, topic, listing)
	switch {
	case !topic.MayBeAbsent():
		return kerr.CoordinatorNotAvailable // the topic was just created
	case topic.Absent && !topic.Concealed:
		return kerr.GroupIDNotFound
	case len(listing.Problems) > 0:
		return listing.Problems[0]
	}
	return ask.HiddenGroup(r.Group, kerr.TopicAuthorizationFailed)
}

func (r *Recorder) look(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	if r.coordinator == nil {
		if err := r.find(ctx); err != nil {
			r.note(err)
			return
		}
	}
	types := ask.GroupTypes()
	if r.groupType != "" {
		types = append([]string{r.groupType}, slices.DeleteFunc(types, func(t string) bool { return t == r.groupType })...)
	}
	failure := error(kerr.GroupIDNotFound)
	for _, groupType := range types {
		at := time.Now()
		req := ask.DescribeRequest(groupType, []string{r.Group})
		resp, err := ask.One[kmsg.Response](ctx, r.Cluster, *r.coordinator, req)
		err = r.Cluster.UnsupportedAs(ctx, *r.coordinator, req.Key(), err)
		if err == nil {
			err = ask.ErrLeftOut
			for _, d := range r.Descriptions(resp) {
				if d.Name == r.Group {
					err = d.Err
					if err == nil {
						r.groupType = groupType
						r.keep(at, d.Group)
						return
					}
				}
			}
		}
		if !errors.Is(err, kerr.GroupIDNotFound) && !errors.Is(err, kerr.UnsupportedVersion) {
			failure = err
			break
		}
	}
	if errors.Is(failure, kerr.GroupIDNotFound) && !r.Absent {
		coordinator := kmsg.MetadataResponseBroker{NodeID: *r.coordinator}
		if _, listed := r.Cluster.Groups(ctx, []kmsg.MetadataResponseBroker{coordinator}, []string{r.Group}).Groups[r.Group]; listed {
			failure = ask.ListedOnly(r.Group)
		}
	}
	r.note(failure)
}

// note takes the error of a look that failed.
func (r *Recorder) note(err error) {
	if errors.Is(err, kerr.GroupIDNotFound) {
		r.Problem = nil
		r.saw(time.Now())
		if !r.Absent {
			r.Seen = append(r.Seen, explain.Observation{At: time.Now(), Source: explain.SourcePoll, Absent: true})
		}
		r.Absent, r.Last, r.again = true, nil, nil
		return
	}
	if r.isStopped() && r.looks > 1 {
		r.looks-- // this one was not to be
		return
	}
	r.coordinator = nil
	p, ok := errors.AsType[problem.Problem](err)
	if !ok {
		p = ask.UndescribedGroup(err, r.Group)
	}
	r.Problem, r.isBlind = &p, true
	r.miss(recordedGroup, p)
}

// End returns the time up to which the recording shows the group, or now if looks fail.
func (r *Recorder) End() time.Time {
	if r.isBlind || len(r.Sights) == 0 {
		return time.Now()
	}
	return r.Sights[len(r.Sights)-1].To
}

// saw notes that a look at the group succeeded.
func (r *Recorder) saw(at time.Time) {
	if r.isBlind || len(r.Sights) == 0 {
		r.Sights = append(r.Sights, explain.Span{From: at})
	}
	r.Sights[len(r.Sights)-1].To, r.isBlind = at, false
}

// keep stores a look. Of several equal looks in a row it keeps the first and the last.
func (r *Recorder) keep(at time.Time, group watch.Group) {
	r.Problem, r.Absent = nil, false
	r.saw(at)
	same := r.Last != nil && reflect.DeepEqual(*r.Last, group)
	if same && r.again != nil {
		for i := len(r.Seen) - 1; i >= 0; i-- {
			if r.Seen[i].Look == r.again {
				r.Seen = slices.Delete(r.Seen, i, i+1)
				break
			}
		}
	}
	look := &group
	r.Seen = append(r.Seen, explain.Observation{At: at, Source: explain.SourcePoll, Look: look})
	if same {
		r.again = look
	} else {
		r.again = nil
	}
	r.Last = look
}

// lookAtCommits stores the committed offsets that have moved.
func (r *Recorder) lookAtCommits(ctx context.Context) {
	if r.coordinator == nil || r.Last == nil {
		return
	}
	at := time.Now()
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	asked := []string{r.Group}
	resp, err := ask.One[*kmsg.OffsetFetchResponse](ctx, r.Cluster, *r.coordinator, ask.BatchedOffsetFetch{OffsetFetchRequest: ask.CommitsRequest(asked)})
	answered := map[string]ask.OfGroup[*ask.GroupCommits]{}
	if err == nil {
		ask.ReadCommits(resp, asked, answered)
		err = answered[r.Group].Err
	}
	if err == nil && answered[r.Group].Value == nil {
		err = ask.ErrLeftOut
	}
	if err != nil {
		r.miss(recordedCommits, problem.From(err, r.Group, fmt.Sprintf("read the committed offsets of the group %q", r.Group), fmt.Sprintf("DESCRIBE on the group %q", r.Group)))
		return
	}
	first := r.committed == nil
	if first {
		r.committed = map[ask.PartitionID]int64{}
	}
	commits := answered[r.Group].Value.ByName
	for _, topic := range wire.SortedKeys(commits) {
		for _, partition := range wire.SortedKeys(commits[topic]) {
			name, offset := ask.PartitionID{Topic: topic, Partition: partition}, commits[topic][partition].Offset
			was, known := r.committed[name]
			if offset < 0 || known && was == offset {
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

// lookAtTopics stores how many partitions the subscribed topics have.
func (r *Recorder) lookAtTopics(ctx context.Context) {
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
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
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
		// What is committed in them is left out by the coordinator.
		slices.Sort(hidden)
		doing := fmt.Sprintf("describe %s or read the group's committed offsets there", problem.FewOf(hidden))
		r.miss(recordedTopics, problem.From(kerr.TopicAuthorizationFailed, r.Group, doing, "DESCRIBE on the topics "+problem.FewOf(hidden)))
	}
}
