package looking

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// offsetsEvery is the time between two looks at offsets.
const offsetsEvery = 10 * time.Second

// watchOffsets looks at the lag of groups. It asks each coordinator for committed offsets, one
// broker for the leaders of their partitions, and each leader for the ends of the logs.
func (w *watcher) watchOffsets(ctx context.Context) {
	if !w.awaitLayout(ctx) {
		return
	}
	failing, unseen, stood := map[int32]bool{}, map[string]bool{}, &allStanding{}
	for began := time.Now(); ask.Pause(ctx, time.Until(began)); began = began.Add(offsetsEvery) {
		known, _ := w.layoutNow()
		look := offsetsLook{watcher: w, committed: map[string]map[ask.PartitionID]int64{}, topics: map[string]bool{}, unseen: unseen, standing: stood, failed: map[int32]failedOffsets{}}
		eachNode(known.brokers, func(node int32) { look.readCommitted(ctx, node) })
		if !look.partial && len(w.groupsAt(-1)) == 0 {
			look.forgetTopics(ctx)
		}
		if len(look.topics) > 0 {
			look.readEnds(ctx, known)
		}
		for _, node := range wire.SortedKeys(look.failed) {
			w.failed(ctx, sight{part: partOffsets, node: &node}, look.failed[node].began, look.failed[node].problem)
			failing[node] = true
		}
		for _, node := range wire.SortedKeys(failing) {
			if _, failed := look.failed[node]; !failed {
				w.saw(ctx, sight{part: partOffsets, node: &node}, time.Now(), nothingMore)
				delete(failing, node)
			}
		}
		if late := time.Since(began); late > offsetsEvery {
			began = began.Add(late)
		}
	}
}

// eachNode calls each for all brokers, several at a time, so that one that hangs does not
// delay the others.
func eachNode(nodes []int32, each func(node int32)) {
	var all sync.WaitGroup
	slots := make(chan struct{}, ask.BrokersAtOnce)
	for _, node := range nodes {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			each(node)
		})
	}
	all.Wait()
}

// offsetsLook is one look at the lag of groups.
type offsetsLook struct {
	*watcher
	found     sync.Mutex // guards what follows
	committed map[string]map[ask.PartitionID]int64
	// topics has the topics in which groups committed, and those of their members. Brokers
	// leave topics that may not be seen out of the committed offsets.
	topics map[string]bool
	// partial is whether the committed offsets of some groups are not known.
	partial bool
	// unseen are topics of groups that may not be seen. It is shared by all looks.
	unseen map[string]bool
	// standing has the offsets that do not move. It is shared by all looks.
	standing *allStanding
	leaders  map[string]*ask.LeadersOfTopic
	failed   map[int32]failedOffsets // by broker
}

// failedOffsets is why the offsets of a broker could not be read.
type failedOffsets struct {
	began   time.Time
	problem problem.Problem
}

func (l *offsetsLook) fail(node int32, began time.Time, err error, doing, acl string) {
	l.found.Lock()
	defer l.found.Unlock()
	l.failed[node] = failedOffsets{began, problem.From(err, "", doing, acl)}
}

// groupsAt returns the groups that a broker coordinates and that may have offsets in
// __consumer_offsets. Share groups have theirs elsewhere, and no owners.
func (w *watcher) groupsAt(node int32) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.offsetsAbsent() {
		return nil
	}
	var groups []string
	for _, name := range wire.SortedKeys(w.names) {
		group := w.names[name]
		if group.groupType != "" && group.groupType != wire.TypeShare && w.coordinatorOf(name, group) == node {
			groups = append(groups, name)
		}
	}
	return groups
}

// readCommitted adds the committed offsets of a coordinator's groups. Brokers before Kafka 3.0
// answer for one group at a time.
func (l *offsetsLook) readCommitted(ctx context.Context, node int32) {
	lost := false
	ask.Batches(l.groupsAt(node), watchBatch, func(batch []string) {
		for len(batch) > 0 && !lost { // each batch would take as long to fail
			resp, at, err := askInTurn[*kmsg.OffsetFetchResponse](ctx, l.watcher, node, false, lookTimeout, ask.BatchedOffsetFetch{OffsetFetchRequest: ask.CommitsRequest(batch)})
			if err != nil {
				lost = true
				l.leftOut()
				l.fail(node, at, err, fmt.Sprintf("read the committed offsets on broker %d", node), "DESCRIBE on each group")
				return
			}
			answered := map[string]ask.OfGroup[*ask.GroupCommits]{}
			batch = ask.ReadCommits(resp, batch, answered)
			for _, group := range wire.SortedKeys(answered) {
				l.takeCommitted(node, at, group, answered[group])
			}
		}
	})
}

// takeCommitted adds the committed offsets of one group.
func (l *offsetsLook) takeCommitted(node int32, at time.Time, group string, commits ask.OfGroup[*ask.GroupCommits]) {
	if err := commits.Err; err != nil {
		if !errors.Is(err, kerr.GroupIDNotFound) {
			l.leftOut()
		}
		if !ask.CoordinatorMoved(err) && !errors.Is(err, kerr.GroupIDNotFound) {
			l.fail(node, at, err, fmt.Sprintf("read the committed offsets of the group %q", group), fmt.Sprintf("DESCRIBE on the group %q", group))
		}
		return
	}
	offsets := map[ask.PartitionID]int64{}
	for topic, of := range commits.Value.ByName {
		for p, committed := range of {
			if committed.Err == nil && committed.Offset >= 0 {
				offsets[ask.PartitionID{Topic: topic, Partition: p}] = committed.Offset
			}
		}
	}
	l.addTopics(group, offsets)
	if len(offsets) > 0 {
		l.found.Lock()
		l.committed[group] = offsets
		l.found.Unlock()
	}
}

func (l *offsetsLook) leftOut() {
	l.found.Lock()
	defer l.found.Unlock()
	l.partial = true
}

// forgetTopics withdraws the reports of hidden topics that no group uses any more.
func (l *offsetsLook) forgetTopics(ctx context.Context) {
	for _, name := range wire.SortedKeys(l.unseen) {
		if !l.topics[name] {
			delete(l.unseen, name)
			l.saw(ctx, sight{part: partTopic + name, of: partOffsets}, time.Now(), nothingMore)
		}
	}
}

func (l *offsetsLook) addTopics(group string, committed map[ask.PartitionID]int64) {
	l.mu.Lock()
	var of []string
	if known := l.names[group]; known != nil {
		of = known.topics
	}
	l.mu.Unlock()
	l.found.Lock()
	defer l.found.Unlock()
	for p := range committed {
		l.topics[p.Topic] = true
	}
	for _, topic := range of {
		l.topics[topic] = true
	}
}

// readEnds compares committed offsets with the ends of the logs. An end is what a consumer
// sees that reads committed records: the first open transaction.
func (l *offsetsLook) readEnds(ctx context.Context, known layout) {
	at := time.Now()
	wanted := map[ask.PartitionID]bool{}
	for _, offsets := range l.committed {
		for p := range offsets {
			if ask.CanBeTopic(p.Topic) {
				wanted[p] = true
			}
		}
	}
	partitions := slices.SortedFunc(maps.Keys(wanted), ask.ComparePartitions)
	leaders := l.leadersOf(ctx, known, partitions)
	ends := map[ask.PartitionID]int64{}
	eachNode(wire.SortedKeys(leaders), func(node int32) {
		resp, at, err := askInTurn[*kmsg.ListOffsetsResponse](ctx, l.watcher, node, false, lookTimeout, ask.EndsRequest(ask.EndStable, leaders[node]))
		if err != nil {
			l.fail(node, at, err, fmt.Sprintf("read the log end offsets on broker %d", node), "DESCRIBE on their topics")
			return
		}
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				switch err := kerr.ErrorForCode(p.ErrorCode); {
				case err == nil && p.Offset >= 0:
					l.found.Lock()
					ends[ask.PartitionID{Topic: topic.Topic, Partition: p.Partition}] = p.Offset
					l.found.Unlock()
				case err == nil, kerr.IsRetriable(err): // the leader has moved, and is found at the next look
				default:
					l.fail(node, at, err, fmt.Sprintf("read the log end offset of %s-%d", topic.Topic, p.Partition), fmt.Sprintf("DESCRIBE on the topic %q", topic.Topic))
				}
			}
		}
	})
	l.readStanding(ctx, at, ends)
	for _, group := range wire.SortedKeys(l.committed) {
		taken, records := watch.OffsetsLook{At: at, Group: group}, l.oldestOf(group)
		for p, offset := range l.committed[group] {
			if end, ok := ends[p]; ok {
				taken.Offsets = append(taken.Offsets, watch.Offset{Topic: p.Topic, Partition: p.Partition, Committed: offset, End: end, Due: l.standing.of[group][p].due(p.Topic)})
			}
		}
		slices.SortFunc(taken.Offsets, func(a, b watch.Offset) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		if !l.send(ctx, func(d *watch.Differ) []watch.Event { return addAges(d.Offsets(taken), records) }) {
			return
		}
	}
}

// leadersOf finds the leaders of partitions. It does not use the client's own request, which
// could create a topic that was deleted.
func (l *offsetsLook) leadersOf(ctx context.Context, known layout, partitions []ask.PartitionID) map[int32][]ask.PartitionID {
	names := slices.DeleteFunc(wire.SortedKeys(l.topics), func(name string) bool { return !ask.CanBeTopic(name) })
	if len(names) == 0 {
		return nil
	}
	node := known.metadata
	if node == nil {
		node = &known.brokers[0]
	}
	resp, at, err := askInTurn[*kmsg.MetadataResponse](ctx, l.watcher, *node, false, lookTimeout, ask.MetadataRequest(names))
	if err != nil {
		l.fail(*node, at, err, "find the leaders of the partitions with committed offsets", "DESCRIBE on their topics")
		return nil
	}
	found := ask.LeadersFound{ByName: map[string]*ask.LeadersOfTopic{}, Names: map[[16]byte]string{}}
	found.Add(resp)
	l.leaders = found.ByName
	for _, name := range names {
		if delete(l.unseen, name); mayNotBeSeen(found.ByName[name]) {
			l.unseen[name] = true
		}
	}
	l.send(ctx, func(d *watch.Differ) []watch.Event { return topicsSeen(d, names, found.ByName, at) })
	leaders := map[int32][]ask.PartitionID{}
	for _, p := range partitions {
		if leader := ask.LeaderIn(found.ByName, p); leader >= 0 {
			leaders[leader] = append(leaders[leader], p)
		}
	}
	return leaders
}

func mayNotBeSeen(topic *ask.LeadersOfTopic) bool {
	return topic != nil && topic.Err == kerr.TopicAuthorizationFailed
}

// topicsSeen reports which topics of groups may be seen, and which may not.
func topicsSeen(d *watch.Differ, names []string, topics map[string]*ask.LeadersOfTopic, at time.Time) []watch.Event {
	var events []watch.Event
	for _, name := range names {
		part, topic := partTopic+name, topics[name]
		if !mayNotBeSeen(topic) {
			events = append(events, d.Saw(part, nil, partOffsets, at)...)
			continue
		}
		p := problem.From(topic.Err, name, fmt.Sprintf("read the lag of groups on the topic %q", name), fmt.Sprintf("DESCRIBE on the topic %q", name))
		events = append(events, d.Failed(watch.FailedLook{At: at, Part: part, Of: partOffsets, Code: string(p.Code), Message: p.Message})...)
	}
	return events
}
