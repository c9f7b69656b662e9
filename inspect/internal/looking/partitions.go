package looking

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

const (
	// metadataTimeout is how long a broker may take to answer for metadata before another one
	// is asked, unless its last answer took longer.
	metadataTimeout = 1500 * time.Millisecond
	// metadataEvery is the time between two looks at partitions. It leaves most of the
	// broker's rate for groups.
	metadataEvery = 1250 * time.Millisecond
	// checkEvery is how often another broker is asked whether the one that answers for
	// metadata is live.
	checkEvery = 5 * time.Second
)

const (
	partPartitions = "partitions"
	partELR        = "elr"
	partController = "controller"
	// partControllers are the controllers' own listeners.
	partControllers = "controllers"
	partGroups      = "groups"
	// partTopic and partGroup are followed by the name of one.
	partTopic   = "topic "
	partGroup   = "group "
	partOffsets = "offsets"
	partLog     = "log"
)

// metadataAsker asks one broker for as long as it answers. The views of several brokers in
// turn would show each change twice, and back.
type metadataAsker struct {
	*watcher
	node *int32
	// found counts how often a broker had to be found.
	found int
	// took is how long the last answer took.
	took time.Duration
	elr  elrAsker
	// checked is when the last check was made that the broker is live, and checkedBy is the
	// broker that was asked.
	checked   time.Time
	checkedBy int32
	// unlike has the broker to turn to if a check said that the current one is not live.
	unlike chan int32
	// offsets is the answer for __consumer_offsets when it was last asked for by name, at
	// offsetsAt.
	offsets   []kmsg.MetadataResponseTopic
	offsetsAt time.Time
	// addresses are the brokers' as the client has them, since followedAt.
	addresses  map[int32]string
	followedAt time.Time
	placement  *placement
}

func (w *watcher) watchPartitions(ctx context.Context) {
	asker := metadataAsker{
		watcher: w, checked: time.Now(), checkedBy: -1, unlike: make(chan int32, 1),
		elr:       elrAsker{watcher: w, known: map[ask.PartitionID]eligible{}},
		placement: newPlacement(w),
	}
	for ctx.Err() == nil {
		began := time.Now()
		asker.heedCheck()
		resp, at, err := asker.ask(ctx, w.topicsWanted())
		if err != nil {
			if !w.failed(ctx, sight{part: partPartitions}, at, problem.UnreachableCluster(w.Client, err)) {
				return
			}
			if asker.node != nil {
				asker.turnFrom(*asker.node)
			}
			if asker.node != nil {
				continue
			}
		} else if !asker.take(ctx, resp, at) {
			return
		}
		w.waitForNextLook(ctx, began)
	}
}

// topicsWanted returns the topics to ask for, nil for all.
func (w *watcher) topicsWanted() []string {
	switch {
	case !w.what.Elections:
		return []string{ask.OffsetsTopicName}
	case len(w.what.Topics) == 0:
		return nil
	case w.what.Groups && !slices.Contains(w.what.Topics, ask.OffsetsTopicName):
		return append(slices.Clone(w.what.Topics), ask.OffsetsTopicName)
	}
	return w.what.Topics
}

// waitForNextLook waits until the next look is due. That is later if only coordinators matter.
func (w *watcher) waitForNextLook(ctx context.Context, began time.Time) {
	every := metadataEvery
	if !w.what.Elections {
		every *= 2
	}
	ask.Pause(ctx, time.Until(began.Add(every)))
}

func (a *metadataAsker) ask(ctx context.Context, topics []string) (*kmsg.MetadataResponse, time.Time, error) {
	at := time.Now()
	if a.node == nil {
		// Ask for no topics: the client keeps those of this answer, which may be many.
		finding, cancel := context.WithTimeout(ctx, max(lookTimeout, a.patience()))
		defer cancel()
		resp, err := a.Cluster.Metadata(finding, []string{})
		if err == nil {
			err = knowsBrokers(resp)
		}
		if err != nil {
			return nil, at, err
		}
		// Another one each time: one may be taken for live and not answer.
		slices.SortFunc(resp.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
		a.node = &resp.Brokers[a.found%len(resp.Brokers)].NodeID
		a.found++
		a.addresses = addressesOf(resp)
	}
	resp, at, err := askInTurn[*kmsg.MetadataResponse](ctx, a.watcher, *a.node, true, a.patience(), ask.MetadataRequest(topics))
	if err == nil {
		a.took, err = time.Since(at), knowsBrokers(resp)
	}
	return resp, at, err
}

// knowsBrokers returns why an answer for metadata is unusable. A broker that has just started
// may answer before it knows any broker, itself included, or any topic.
func knowsBrokers(resp *kmsg.MetadataResponse) error {
	if len(resp.Brokers) == 0 {
		return errors.New("the responding broker knows no brokers yet")
	}
	return ask.TooManyBrokers(resp)
}

// patience is how long a broker may take to answer for metadata.
func (a *metadataAsker) patience() time.Duration {
	return min(max(metadataTimeout, 3*a.took), ask.LongestStep)
}

// turnFrom chooses the broker after one that does not answer. After the last one, the client
// finds any.
func (a *metadataAsker) turnFrom(node int32) {
	known, _ := a.layoutNow()
	i := slices.Index(known.brokers, node)
	if i < 0 || i+1 >= len(known.brokers) {
		a.node = nil
		return
	}
	a.node = &known.brokers[i+1]
}

// take passes an answer on, and keeps what the other looks need.
func (a *metadataAsker) take(ctx context.Context, resp *kmsg.MetadataResponse, at time.Time) bool {
	taken := partitionsLook(resp, at)
	known := layout{brokers: slices.Sorted(slices.Values(taken.Brokers))}
	known.metadata = a.node
	topics := resp.Topics
	if a.what.Groups && a.topicsWanted() == nil && !hasOffsetsTopic(topics) && a.node != nil {
		topics = a.offsetsByName(ctx)
		known.offsetsHidden = len(topics) == 0 // not known yet
	}
	for _, topic := range topics {
		if topic.Topic == nil || *topic.Topic != ask.OffsetsTopicName {
			continue
		}
		if topic.ErrorCode == 0 {
			known.offsetsID = topic.TopicID
			known.offsets = offsetsLeaders(topic.Partitions)
			known.modulus = a.placement.modulus(ctx, resp.Brokers, topic)
		}
		known.offsetsHidden = topic.ErrorCode == kerr.TopicAuthorizationFailed.Code
	}
	a.follow(ctx, taken.Addresses)
	gone := a.setLayout(known)
	if !a.saw(ctx, sight{part: partPartitions}, at, func(d *watch.Differ) []watch.Event {
		return slices.Concat(d.Gone(gone, at), a.namedTopics(d, resp, at), d.Partitions(taken))
	}) {
		return false
	}
	a.check(ctx)
	if a.what.Elections && a.node != nil {
		return a.elr.look(ctx, *a.node, taken.Partitions)
	}
	return true
}

// follow makes the client learn where brokers are now. It sends requests to a broker by number,
// and by itself reads their addresses only every few minutes. Another broker may answer with
// old ones; then it is asked again later.
func (a *metadataAsker) follow(ctx context.Context, now map[int32]string) {
	moved := false
	for node, address := range now {
		moved = moved || a.addresses[node] != address
	}
	if !moved || time.Since(a.followedAt) < metadataEvery {
		return
	}
	a.followedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, metadataTimeout)
	defer cancel()
	if resp, err := a.Cluster.Metadata(ctx, []string{}); err == nil {
		a.addresses = addressesOf(resp)
	}
}

func addressesOf(resp *kmsg.MetadataResponse) map[int32]string {
	addresses := make(map[int32]string, len(resp.Brokers))
	for _, broker := range resp.Brokers {
		addresses[broker.NodeID] = net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
	}
	return addresses
}

// namedTopics reports which of the named topics the answer has, and why others are missing,
// such as a missing ACL.
func (a *metadataAsker) namedTopics(d *watch.Differ, resp *kmsg.MetadataResponse, at time.Time) []watch.Event {
	var events []watch.Event
	named := make(map[string]bool, len(a.what.Topics))
	for _, name := range a.what.Topics {
		named[name] = true
	}
	for _, topic := range resp.Topics {
		if topic.Topic == nil || !named[*topic.Topic] {
			continue
		}
		part := partTopic + *topic.Topic
		err := kerr.ErrorForCode(topic.ErrorCode)
		if err == nil || err == kerr.UnknownTopicOrPartition {
			events = append(events, d.Saw(part, nil, partPartitions, at)...)
			continue
		}
		p := ask.TopicProblem(*topic.Topic, err)
		events = append(events, d.Failed(watch.FailedLook{At: at, Part: part, Of: partPartitions, Code: string(p.Code), Message: p.Message})...)
	}
	return events
}

func hasOffsetsTopic(topics []kmsg.MetadataResponseTopic) bool {
	return slices.ContainsFunc(topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic != nil && *t.Topic == ask.OffsetsTopicName })
}

// offsetsByName asks for __consumer_offsets alone from time to time, because an answer for all
// topics leaves out hidden ones. It returns nothing until a broker answers.
func (a *metadataAsker) offsetsByName(ctx context.Context) []kmsg.MetadataResponseTopic {
	if a.offsets != nil && time.Since(a.offsetsAt) < checkEvery {
		return a.offsets
	}
	resp, at, err := askInTurn[*kmsg.MetadataResponse](ctx, a.watcher, *a.node, true, metadataTimeout, ask.MetadataRequest([]string{ask.OffsetsTopicName}))
	if err == nil && hasOffsetsTopic(resp.Topics) {
		a.offsets, a.offsetsAt = resp.Topics, at
	}
	return a.offsets
}

// check asks another broker, each in turn, whether the current one is live. A broker that was
// cut off still answers, but learns of no election. check does not wait for the answer.
func (a *metadataAsker) check(ctx context.Context) {
	known, _ := a.layoutNow()
	if time.Since(a.checked) < checkEvery || a.node == nil || len(known.brokers) < 2 {
		return
	}
	a.checked = time.Now()
	asked := *a.node
	others := slices.DeleteFunc(slices.Clone(known.brokers), func(n int32) bool { return n == asked })
	other := others[max(0, slices.IndexFunc(others, func(n int32) bool { return n > a.checkedBy }))]
	a.checkedBy = other
	a.all.Go(func() {
		resp, _, err := askInTurn[*kmsg.MetadataResponse](ctx, a.watcher, other, false, metadataTimeout, ask.MetadataRequest([]string{}))
		if err != nil || len(resp.Brokers) == 0 {
			return
		}
		if slices.ContainsFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == asked }) {
			return
		}
		select {
		case a.unlike <- other:
		default: // one is enough
		}
	})
}

// heedCheck turns to the other broker if a check said that the current one is not live.
func (a *metadataAsker) heedCheck() {
	select {
	case other := <-a.unlike:
		a.node = &other
	default:
	}
}

func offsetsLeaders(partitions []kmsg.MetadataResponseTopicPartition) []int32 {
	leaders := make([]int32, len(partitions))
	for i := range leaders {
		leaders[i] = -1
	}
	for _, p := range partitions {
		if p.Partition >= 0 && int(p.Partition) < len(leaders) {
			leaders[p.Partition] = p.Leader
		}
	}
	return leaders
}

func partitionsLook(resp *kmsg.MetadataResponse, at time.Time) watch.PartitionsLook {
	taken := watch.PartitionsLook{At: at, Addresses: addressesOf(resp)}
	for _, broker := range resp.Brokers {
		taken.Brokers = append(taken.Brokers, broker.NodeID)
	}
	count := 0
	for _, topic := range resp.Topics {
		count += len(topic.Partitions)
	}
	taken.Partitions = make([]watch.Partition, 0, count)
	for _, topic := range resp.Topics {
		if topic.Topic == nil {
			continue
		}
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			if err != kerr.UnknownTopicOrPartition {
				taken.Unanswered = append(taken.Unanswered, *topic.Topic)
			}
			continue
		}
		for _, p := range topic.Partitions {
			taken.Partitions = append(taken.Partitions, watch.Partition{
				Topic: *topic.Topic, TopicID: topic.TopicID, Partition: p.Partition,
				Leader: wire.Known(p.Leader), LeaderEpoch: wire.Known(p.LeaderEpoch),
				Replicas: p.Replicas, ISR: p.ISR, Offline: p.OfflineReplicas,
			})
		}
	}
	watch.SortPartitions(taken.Partitions)
	return taken
}
