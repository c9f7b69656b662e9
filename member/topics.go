package member

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/memberbytes"
)

// knownTopics is how many partitions each topic had when the group began with it. What is
// added later begins at its first record although kgo.ConsumeStartOffset is the end: the group
// is there from its start. A member that finds no word of the group's goes by its own start.
type knownTopics struct {
	lock       requestLock
	partitions map[string]int32 // nil until it is known
	shared     map[string]bool  // topics of which the group was asked
}

// beganWith is what commits of partition 0 add to their metadata, and how many partitions the
// topic had, for members that start after partitions were added.
const beganWith = memberbytes.PartitionsNote

// know asks for the topics until a broker answers.
func (k *knownTopics) know(ctx context.Context, m *Member) {
	for attempt := 1; !k.ask(ctx, m); attempt++ {
		if !sleep(ctx, backoff(attempt)) {
			return
		}
	}
}

// ask asks for the topics unless they are known, and reports whether they are.
func (k *knownTopics) ask(ctx context.Context, m *Member) bool {
	k.lock.Lock()
	defer k.lock.Unlock()
	if k.partitions != nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest() // of all topics
	if !optValue[bool](m.client, kgo.ConsumeRegex) {
		req.Topics = askedTopics(m.cfg.Topics)
	}
	resp, err := req.RequestWith(ctx, m.client)
	if err != nil {
		return false
	}
	k.partitions = make(map[string]int32, len(resp.Topics))
	for _, topic := range resp.Topics {
		switch err := kerr.ErrorForCode(topic.ErrorCode); {
		case topic.Topic == nil:
		case err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition):
			k.partitions[*topic.Topic] = math.MaxInt32 // it is there, nobody knows how large
		default:
			k.partitions[*topic.Topic] = int32(len(topic.Partitions))
		}
	}
	return true
}

// share takes over what the group knows of topics, of which it is asked once.
func (k *knownTopics) share(ctx context.Context, m *Member, topics []string) {
	known := k.ask(ctx, m)
	k.lock.Lock()
	defer k.lock.Unlock()
	topics = slices.DeleteFunc(topics, func(topic string) bool { return k.shared[topic] })
	if !known || len(topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, listPatience)
	defer cancel()
	commits, err := kadm.NewClient(m.client).FetchOffsets(ctx, m.cfg.Group)
	if err != nil {
		return
	}
	if k.shared == nil {
		k.shared = make(map[string]bool)
	}
	for _, topic := range topics {
		k.shared[topic] = true
		first, _ := commits.Lookup(topic, 0)
		if _, count, found := strings.Cut(first.Metadata, beganWith); found {
			if n, err := strconv.ParseInt(count, 10, 32); err == nil && n >= 0 {
				k.partitions[topic] = int32(n)
			}
		}
	}
}

// addTo adds to a commit what the group began with.
func (k *knownTopics) addTo(req *kmsg.OffsetCommitRequest) {
	k.lock.Lock()
	defer k.lock.Unlock()
	for i := range req.Topics {
		topic := &req.Topics[i]
		n, known := k.partitions[topic.Topic]
		if !known && k.partitions == nil || n == math.MaxInt32 {
			continue
		}
		for j := range topic.Partitions {
			if p := &topic.Partitions[j]; p.Partition == 0 && p.Metadata != nil {
				p.Metadata = new(*p.Metadata + beganWith + strconv.Itoa(int(n)))
			}
		}
	}
}

// forget notes that a topic was created anew.
func (k *knownTopics) forget(topic string) {
	k.lock.Lock()
	defer k.lock.Unlock()
	delete(k.partitions, topic)
}

// isNew reports whether a partition was added after the group, or the member, began.
func (m *Member) isNew(ctx context.Context, tp topicPartition) bool {
	if !m.topics.ask(ctx, m) {
		return false
	}
	m.topics.lock.Lock()
	defer m.topics.lock.Unlock()
	return tp.partition >= m.topics.partitions[tp.topic]
}

// A RecreatedAction selects what happens when a topic is deleted, and possibly
// recreated with the same name. Deletion removes its committed offsets and any
// unhandled records.
type RecreatedAction int

const (
	// RecreatedResubscribe releases the deleted topic's partitions, emits
	// EventRecreated, and subscribes to the new topic as soon as it exists. It
	// starts at the earliest record, or at a kgo.ConsumeStartOffset other than
	// the end.
	RecreatedResubscribe RecreatedAction = iota
	// RecreatedStop makes Run return [ErrRecreated].
	RecreatedStop
)

// ErrRecreated means that a topic was deleted. It may have been recreated
// since.
var ErrRecreated = errors.New("the topic was deleted, and may have been recreated")

// recreated does what was chosen, once for each time that it happens.
func (r *run) recreated(topic string) {
	m := r.m
	m.mu.Lock()
	under := m.resubscribing[topic]
	m.resubscribing[topic] = true
	m.mu.Unlock()
	if under {
		return
	}
	m.topics.forget(topic)
	err := fmt.Errorf("topic %q: %w", topic, ErrRecreated)
	m.emit(Event{Kind: EventRecreated, Topic: topic, Err: err})
	if m.cfg.OnRecreated == RecreatedStop {
		r.stop(err)
		return
	}
	m.markDeleted(topic) // kgo refuses such commits only until it has forgotten the topic
	// Not on this goroutine: the partitions are given up by a callback that waits
	// for polls.
	r.helpers.Go(func() {
		m.subscribeAnew(topic)
		m.mu.Lock()
		delete(m.resubscribing, topic)
		m.mu.Unlock()
	})
}

// markDeleted has nothing more committed of the partitions that the member has of a topic.
func (m *Member) markDeleted(topic string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.partitions {
		if p.topic == topic {
			p.mu.Lock()
			p.deleted = true
			p.mu.Unlock()
		}
	}
}

// subscribeAnew has kgo forget what it knows of a topic and consume it again. It waits for
// the callbacks in which partitions are given up.
func (m *Member) subscribeAnew(topic string) {
	m.client.PurgeTopicsFromConsuming(topic)
	m.client.AddConsumeTopics(topic)
}
