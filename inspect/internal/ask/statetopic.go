package ask

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
)

// StateTopic is an internal topic in which coordinators store their state, as the brokers show
// it.
type StateTopic struct {
	Kind       CoordinatorKind
	ID         [16]byte
	Partitions map[int32]kmsg.MetadataResponseTopicPartition
	Count      *int32 // nil if not known
	// Modulus is the partition count with which the brokers hash names, nil if not known. It is
	// Count unless [Cluster.Place] finds another.
	Modulus   *int32
	Brokers   []int32 // that are listed as alive
	Absent    bool
	Concealed bool             // the brokers do not show it, and it may exist
	Hidden    bool             // an ACL is missing, so it may also be absent
	Problem   *problem.Problem // why Modulus is nil
}

// OffsetsTopic is __consumer_offsets, the topic of groups.
type OffsetsTopic = StateTopic

// MayBeAbsent reports whether asking for a coordinator could create the topic.
func (t *StateTopic) MayBeAbsent() bool { return t.Absent || t.Hidden }

// PartitionOf returns the partition that holds a name, nil if the number of partitions is not
// known.
func (t *StateTopic) PartitionOf(name string) *int32 {
	if t.Modulus == nil {
		return nil
	}
	partition := offsetslog.Partition(name, *t.Modulus)
	return &partition
}

// KeepModulus carries the result of [Cluster.Place] over from an earlier snapshot of the topic.
func (t *StateTopic) KeepModulus(earlier *StateTopic) {
	if t.Count != nil && earlier.Count != nil && t.ID == earlier.ID {
		t.Modulus, t.Problem = earlier.Modulus, earlier.Problem
	}
}

// LeaderOf returns the leader of a partition, nil if there is none.
func (t *StateTopic) LeaderOf(partition int32) *int32 {
	p, ok := t.Partitions[partition]
	if !ok {
		return nil
	}
	return wire.Known(p.Leader)
}

// ErrConcealed is why __consumer_offsets cannot be read although the brokers say that it does
// not exist.
var ErrConcealed = errors.New("the brokers do not show this topic although they have groups; the service hides it, or stores groups elsewhere")

// TellConcealed marks t as concealed if it seems absent but may exist. listing must have been
// read after t.
//
// If there are groups, there is __consumer_offsets. Either it was created since, which a second
// look shows. Or the server hides it, as some hosted services do, or stores groups elsewhere.
// Kafka itself reports a hidden topic by another error. Even then, do not send FindCoordinator:
// it could create the topic, because groups may still be listed shortly after the topic was
// deleted. If brokers do not list their groups, nobody knows.
func (cluster *Cluster) TellConcealed(ctx context.Context, t *StateTopic, listing Listing) {
	if !t.Absent || t.Concealed || len(listing.Groups)+len(listing.Problems) == 0 {
		return
	}
	ctx, cancel := Step(ctx, 0.5)
	defer cancel()
	if again, _, err := cluster.StateTopic(ctx, t.Kind); err == nil && !again.Absent {
		*t = *again
		return
	}
	t.Concealed = true
	t.Problem = &problem.Problem{
		Code: problem.OffsetsTopicConcealed, Target: t.Kind.Topic, Cause: t.Problem.Cause,
		Message: fmt.Sprintf("the brokers do not show the topic %s; grant DESCRIBE on it, unless the service hides it or has no such topic", t.Kind.Topic),
	}
	if len(listing.Groups) == 0 {
		t.Problem.Message = fmt.Sprintf("cannot determine whether the topic %s exists: the brokers do not show it, some services hide it, and the groups could not be listed (%s)", t.Kind.Topic, listing.Problems[0].Message)
	}
}

// LookForGroups finds out whether a topic that the brokers do not show may exist nevertheless.
func (cluster *Cluster) LookForGroups(ctx context.Context, topic *StateTopic, brokers []kmsg.MetadataResponseBroker) {
	if topic.Absent && topic.Kind.Topic == OffsetsTopicName {
		ctx, cancel := Step(ctx, 0.5)
		defer cancel()
		listing, stop := Step(ctx, 0.8)
		groups := cluster.Groups(listing, brokers, nil)
		stop()
		cluster.TellConcealed(ctx, topic, groups)
	}
}

// OffsetsTopic returns __consumer_offsets, without creating it, and the cluster's ID.
func (cluster *Cluster) OffsetsTopic(ctx context.Context) (*OffsetsTopic, *string, error) {
	return cluster.StateTopic(ctx, OfGroups)
}

// OffsetsTopicAndBrokers returns __consumer_offsets, without creating it, and the answer that
// it was in, which lists the live brokers.
func (cluster *Cluster) OffsetsTopicAndBrokers(ctx context.Context) (*OffsetsTopic, *kmsg.MetadataResponse, error) {
	resp, err := cluster.Metadata(ctx, []string{OffsetsTopicName})
	if err != nil {
		return nil, nil, err
	}
	return OffsetsTopicFrom(resp), resp, nil
}

// StateTopic returns the topic of a kind of coordinators, without creating it, and the
// cluster's ID.
func (cluster *Cluster) StateTopic(ctx context.Context, kind CoordinatorKind) (*StateTopic, *string, error) {
	resp, err := cluster.Metadata(ctx, []string{kind.Topic})
	if err != nil {
		return nil, nil, err
	}
	return stateTopicFrom(resp, kind), resp.ClusterID, nil
}

// OffsetsTopicFrom returns __consumer_offsets from an answer.
func OffsetsTopicFrom(resp *kmsg.MetadataResponse) *OffsetsTopic {
	return stateTopicFrom(resp, OfGroups)
}

func stateTopicFrom(resp *kmsg.MetadataResponse, kind CoordinatorKind) *StateTopic {
	topic := &StateTopic{Kind: kind, Brokers: NodesOf(resp.Brokers), Partitions: map[int32]kmsg.MetadataResponseTopicPartition{}}
	code := kerr.UnknownTopicOrPartition.Code
	for _, rt := range resp.Topics {
		if rt.Topic == nil || *rt.Topic != kind.Topic {
			continue
		}
		code = rt.ErrorCode
		topic.ID = rt.TopicID
		for _, p := range rt.Partitions {
			topic.Partitions[p.Partition] = p
		}
	}
	switch err := kerr.ErrorForCode(code); {
	case err == kerr.UnknownTopicOrPartition:
		topic.Absent = true
		topic.Problem = &problem.Problem{
			Code: kind.absent, Target: kind.Topic, Cause: err,
			Message: fmt.Sprintf("the topic %s does not exist yet; the brokers create it when %s looks up its coordinator", kind.Topic, kind.first),
		}
	case err != nil:
		p := problem.From(err, kind.Topic, "read how many partitions "+kind.Topic+" has", "DESCRIBE on the topic "+kind.Topic)
		topic.Hidden = p.Code == problem.NotAuthorized
		topic.Problem = &p
	case len(topic.Partitions) == 0:
		topic.Problem = &problem.Problem{
			Code: problem.RequestFailed, Target: kind.Topic,
			Message: "the broker shows " + kind.Topic + " without partitions",
		}
	default:
		count := int32(len(topic.Partitions))
		topic.Count, topic.Modulus = &count, &count
	}
	return topic
}
