package ask

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/inspect/watch"
)

// OffsetsTopicName is the topic in which coordinators store groups.
const OffsetsTopicName = "__consumer_offsets"

// Metadata asks any broker for the named topics. nil asks for all topics, and an empty slice
// for none.
//
// It sends a request of its own, because kgo and kadm may answer from a cache that is some
// seconds old. It never lets the broker create a topic.
func (cluster *Cluster) Metadata(ctx context.Context, topics []string) (*kmsg.MetadataResponse, error) {
	resp, err := Any[*kmsg.MetadataResponse](ctx, cluster, func() kmsg.Request { return MetadataRequest(topics) })
	if err != nil {
		return resp, cluster.explainSeeds(ctx, err)
	}
	return resp, TooManyBrokers(resp)
}

// mostBrokers bounds how many brokers are believed, because each may be asked on its own
// goroutine. Kafka is made for some hundreds.
const mostBrokers = 10_000

// TooManyBrokers returns an error if the answer has more brokers than a cluster can have.
func TooManyBrokers(resp *kmsg.MetadataResponse) error {
	if n := len(resp.Brokers); n > mostBrokers {
		return fmt.Errorf("the response lists %d brokers, more than a cluster can have", n)
	}
	return nil
}

// MetadataRequest asks for topics: nil for all, an empty slice for none.
func MetadataRequest(topics []string) kmsg.Request {
	req := kmsg.NewPtrMetadataRequest()
	req.AllowAutoTopicCreation = false
	if topics != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, 0, len(topics))
	}
	for _, topic := range topics {
		rt := kmsg.NewMetadataRequestTopic()
		rt.Topic = kmsg.StringPtr(topic)
		req.Topics = append(req.Topics, rt)
	}
	return req
}

// OffsetsTopicOf asks one broker for __consumer_offsets. The caller names a broker that has
// just answered, so it does not hang. It returns nil if the broker does not show the topic.
func (cluster *Cluster) OffsetsTopicOf(ctx context.Context, node *int32) *OffsetsTopic {
	if node == nil {
		return nil
	}
	ctx, cancel := Step(ctx, 1.0/3)
	defer cancel()
	resp, err := One[*kmsg.MetadataResponse](ctx, cluster, *node, MetadataRequest([]string{OffsetsTopicName}))
	if err != nil {
		return nil
	}
	topic := OffsetsTopicFrom(resp)
	if topic.Count == nil {
		return nil
	}
	return topic
}

// LeadersFound are the topics that were asked for, with their leaders.
type LeadersFound struct {
	ByName map[string]*LeadersOfTopic
	// Names has the topics asked for by ID. A topic that may not be seen has the text of its
	// ID as its name; a deleted topic is left out.
	Names map[[16]byte]string
	Err   error // why nothing is known
}

// Leaders asks for topics by name and by ID.
func (cluster *Cluster) Leaders(ctx context.Context, names []string, ids map[[16]byte]bool) LeadersFound {
	found := LeadersFound{ByName: make(map[string]*LeadersOfTopic, len(names)+len(ids)), Names: map[[16]byte]string{}}
	if len(ids) > 0 {
		resp, err := Any[*kmsg.MetadataResponse](ctx, cluster, func() kmsg.Request {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = make([]kmsg.MetadataRequestTopic, 0, len(ids))
			for id := range ids {
				topic := kmsg.NewMetadataRequestTopic()
				topic.TopicID = id
				req.Topics = append(req.Topics, topic)
			}
			return req
		})
		if err != nil {
			found.Err = err
		} else {
			found.Add(resp)
		}
	}
	var missing []string
	for _, name := range names {
		switch {
		case found.ByName[name] != nil:
		case !CanBeTopic(name):
			// A member made it up. Brokers are not asked for it.
			found.ByName[name] = &LeadersOfTopic{Err: kerr.UnknownTopicOrPartition}
		default:
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return found
	}
	resp, err := cluster.Metadata(ctx, missing)
	if err == nil {
		found.Add(resp)
	} else {
		found.Err = err
	}
	for _, name := range missing {
		if found.ByName[name] == nil {
			if err == nil {
				err = ErrLeftOut
			}
			found.ByName[name] = &LeadersOfTopic{Err: err}
		}
	}
	return found
}

// Add takes the topics of an answer.
func (f *LeadersFound) Add(resp *kmsg.MetadataResponse) {
	for i := range resp.Topics {
		t := &resp.Topics[i]
		topic := &LeadersOfTopic{ID: t.TopicID, Err: kerr.ErrorForCode(t.ErrorCode)}
		name := wire.TopicID(t.TopicID)
		switch {
		case t.Topic != nil && *t.Topic != "":
			name = *t.Topic
		case topic.Err == nil || topic.Err == kerr.UnknownTopicID:
			continue // it was deleted
		}
		for _, p := range t.Partitions {
			// Numbers are dense; one made up is not to cost memory.
			if p.Partition < 0 || int(p.Partition) >= len(t.Partitions) {
				continue
			}
			for int(p.Partition) >= len(topic.Leaders) {
				topic.Leaders = append(topic.Leaders, -1)
			}
			topic.Leaders[p.Partition] = p.Leader
		}
		f.ByName[name] = topic
		f.Names[t.TopicID] = name
	}
}

// CanBeTopic reports whether a topic can have that name, by the rules of
// org.apache.kafka.common.internals.Topic.
func CanBeTopic(name string) bool {
	if name == "" || name == "." || name == ".." || len(name) > 249 {
		return false
	}
	return !strings.ContainsFunc(name, func(c rune) bool {
		letterOrDigit := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
		return !letterOrDigit && c != '.' && c != '_' && c != '-'
	})
}

// mostTopicIDs bounds how many topics are asked for by ID: a broker or a member may have made
// up the IDs in records.
const mostTopicIDs = 10_000

// TopicNames returns the names of topics by the text of their IDs. It leaves out topics that
// no longer exist or may not be seen. It returns no names if the request fails or the brokers
// do not know topics by ID (before Kafka 3.1).
func (cluster *Cluster) TopicNames(ctx context.Context, ids map[[16]byte]bool) map[string]string {
	resp, err := Any[*kmsg.MetadataResponse](ctx, cluster, func() kmsg.Request {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{}
		for id := range ids {
			if len(req.Topics) == mostTopicIDs {
				break
			}
			topic := kmsg.NewMetadataRequestTopic()
			topic.TopicID = id
			req.Topics = append(req.Topics, topic)
		}
		return req
	})
	names := map[string]string{}
	if err != nil {
		return names
	}
	for _, topic := range resp.Topics {
		if topic.Topic != nil && *topic.Topic != "" && topic.ErrorCode == 0 && ids[topic.TopicID] {
			names[wire.TopicID(topic.TopicID)] = *topic.Topic
		}
	}
	return names
}

// RenameTopics replaces the text of IDs by names, and sorts by name.
func RenameTopics(list []watch.TopicPartitions, names map[string]string) {
	for i := range list {
		if name, ok := names[list[i].Topic]; ok {
			list[i].Topic = name
		}
	}
	slices.SortFunc(list, func(a, b watch.TopicPartitions) int { return strings.Compare(a.Topic, b.Topic) })
}

// LeadersOfTopic are the leaders of a topic's partitions, negative for a partition without
// one.
type LeadersOfTopic struct {
	ID      [16]byte // zero before Kafka 2.8
	Leaders []int32
	Err     error // why they are not known
}

// TopicProblem says why a topic is missing from an answer.
func TopicProblem(name string, err error) problem.Problem {
	switch err {
	case kerr.UnknownTopicOrPartition:
		return problem.Problem{
			Code: problem.TopicNotFound, Target: name, Cause: err,
			Message: fmt.Sprintf("the topic %q does not exist on this cluster; check its name", name),
		}
	case kerr.InvalidTopicException:
		return problem.Problem{
			Code: problem.TopicNotFound, Target: name, Cause: err,
			Message: fmt.Sprintf("the topic %q does not exist: a topic name consists of 1 to 249 letters, digits, dots, underscores and dashes", name),
		}
	}
	return problem.From(err, name, fmt.Sprintf("read the leaders of the topic %q", name), fmt.Sprintf("DESCRIBE on the topic %q", name))
}

// TopicIDs returns the IDs of topics, and for the other topics why there is none.
func TopicIDs(resp *kmsg.MetadataResponse) (ids map[string][16]byte, refused map[string]problem.Problem) {
	ids, refused = map[string][16]byte{}, map[string]problem.Problem{}
	for _, topic := range resp.Topics {
		switch err := kerr.ErrorForCode(topic.ErrorCode); {
		case topic.Topic == nil:
		case err != nil:
			refused[*topic.Topic] = TopicProblem(*topic.Topic, err)
		case topic.TopicID == [16]byte{}:
			refused[*topic.Topic] = problem.Problem{
				Code: problem.Unsupported, Target: *topic.Topic,
				Message: fmt.Sprintf("the brokers report no ID for the topic %q, so they are too old for share groups", *topic.Topic),
			}
		default:
			ids[*topic.Topic] = topic.TopicID
		}
	}
	return ids, refused
}
