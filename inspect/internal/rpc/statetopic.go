package rpc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
)

// StateTopic is the metadata of an internal topic in which coordinators store their state.
type StateTopic struct {
	Kind       CoordinatorKind
	ID         [16]byte
	Partitions map[int32]kmsg.MetadataResponseTopicPartition
	Count      *int32 // nil if not known
	// Modulus is the partition count with which the brokers hash names, nil if not known. It is
	// Count unless [Cluster.InferPlacement] finds another.
	Modulus   *int32
	Brokers   []int32 // listed as alive
	Absent    bool
	Concealed bool             // reported as absent, but may exist
	Hidden    bool             // DESCRIBE is denied, so it may be absent
	OtherHash bool             // the topic is visible, but the servers do not hash names as Kafka does
	Problem   *problem.Problem // why Modulus is nil
}

// OffsetsTopic is the StateTopic __consumer_offsets.
type OffsetsTopic = StateTopic

// MayBeAbsent reports whether metadata fails to show that the topic exists.
func (t *StateTopic) MayBeAbsent() bool { return t.Absent || t.Hidden }

// IsKnownAbsent reports whether the topic is reported as absent, and nothing contradicts that.
func (t *StateTopic) IsKnownAbsent() bool { return t.Absent && !t.Concealed }

// PartitionOf returns the partition to which name hashes, or nil if the modulus is unknown.
func (t *StateTopic) PartitionOf(name string) *int32 {
	if t.Modulus == nil {
		return nil
	}
	partition := offsetslog.Partition(name, *t.Modulus)
	return &partition
}

// KeepModulus carries the result of [Cluster.InferPlacement] over from an earlier snapshot of the
// topic.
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

// hasLeadersOf reports whether no leader differs from another snapshot of the topic.
func (t *StateTopic) hasLeadersOf(other *StateTopic) bool {
	return maps.EqualFunc(t.Partitions, other.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) bool { return a.Leader == b.Leader })
}

// ErrConcealed means that the brokers have groups but report __consumer_offsets as absent.
var ErrConcealed = errors.New("the brokers do not show this topic although they have groups; the service hides it, or stores groups elsewhere")

// ErrOtherHash means that __consumer_offsets is visible, but a group's partition cannot be computed.
var ErrOtherHash = errors.New("the servers run Redpanda, which hashes group IDs differently from Kafka, so a group's partition of " + OffsetsTopicName + " is unknown")

// IsRedpanda reports whether the cluster ID is that of a Redpanda cluster.
func IsRedpanda(metadata *kmsg.MetadataResponse) bool {
	return strings.HasPrefix(wire.OrEmpty(metadata.ClusterID), "redpanda.")
}

// DetectConcealed marks t as concealed if it is reported as absent but may exist. listing must have
// been read after t.
//
// Groups imply __consumer_offsets. Either the topic was just created, which a second Metadata
// request shows, or the server hides it or stores groups elsewhere, as some managed services do.
// (Kafka itself returns an authorization error for a hidden topic.) If the listing failed, the
// topic's existence is unknown.
func (cluster *Cluster) DetectConcealed(ctx context.Context, t *StateTopic, listing Listing) {
	if !t.IsKnownAbsent() || len(listing.Groups)+len(listing.Problems) == 0 {
		return
	}
	ctx, cancel := Step(ctx, Half)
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

// ListAndDetectConcealed lists groups to decide whether an absent __consumer_offsets is only
// concealed. It returns the listing, which is empty unless the topic was reported as absent.
func (cluster *Cluster) ListAndDetectConcealed(ctx context.Context, topic *StateTopic, brokers []kmsg.MetadataResponseBroker) Listing {
	if !topic.Absent || topic.Kind.Topic != OffsetsTopicName {
		return Listing{}
	}
	ctx, cancel := Step(ctx, Half)
	defer cancel()
	listing, stop := Step(ctx, Most)
	groups := cluster.Groups(listing, brokers, nil)
	stop()
	cluster.DetectConcealed(ctx, topic, groups)
	return groups
}

// RequiredBrokers returns the replication factor with which the brokers would create an absent topic,
// or 0 if it is unknown. It needs DESCRIBE_CONFIGS on the cluster.
func (cluster *Cluster) RequiredBrokers(ctx context.Context, t *StateTopic) int {
	if !t.Absent || len(t.Brokers) == 0 {
		return 0
	}
	ctx, cancel := Optional(ctx)
	defer cancel()
	return cluster.brokerConfig(ctx, t.Brokers[0], t.Kind).replicas
}

// WhyNotCreated explains why the brokers do not create the topic. required is from RequiredBrokers.
func (t *StateTopic) WhyNotCreated(required int) string {
	if required > len(t.Brokers) {
		return fmt.Sprintf("the topic %s cannot be created: %s is %d, but the number of live brokers is %d; start more brokers, or lower that setting and restart the brokers",
			t.Kind.Topic, t.Kind.replicasConfig, required, len(t.Brokers))
	}
	return fmt.Sprintf("the brokers have not created the topic %s yet; if this persists, check that a controller is active, and that %s is at most %d, the number of live brokers",
		t.Kind.Topic, t.Kind.replicasConfig, len(t.Brokers))
}

// OffsetsTopic returns __consumer_offsets, without creating it, and the cluster's ID.
func (cluster *Cluster) OffsetsTopic(ctx context.Context) (*OffsetsTopic, *string, error) {
	return cluster.StateTopic(ctx, GroupKind)
}

// OffsetsTopicAndBrokers is like OffsetsTopic, but returns the whole response, which lists the live
// brokers.
func (cluster *Cluster) OffsetsTopicAndBrokers(ctx context.Context) (*OffsetsTopic, *kmsg.MetadataResponse, error) {
	resp, err := cluster.Metadata(ctx, []string{OffsetsTopicName})
	if err != nil {
		return nil, nil, err
	}
	return OffsetsTopicFrom(resp), resp, nil
}

// StateTopic returns the state topic of kind, without creating it, and the cluster ID.
func (cluster *Cluster) StateTopic(ctx context.Context, kind CoordinatorKind) (*StateTopic, *string, error) {
	resp, err := cluster.Metadata(ctx, []string{kind.Topic})
	if err != nil {
		return nil, nil, err
	}
	return stateTopicFrom(resp, kind), resp.ClusterID, nil
}

// OffsetsTopicFrom extracts __consumer_offsets from a Metadata response.
func OffsetsTopicFrom(resp *kmsg.MetadataResponse) *OffsetsTopic {
	return stateTopicFrom(resp, GroupKind)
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
	case IsRedpanda(resp) && kind.Topic == OffsetsTopicName:
		topic.Count = new(int32(len(topic.Partitions)))
		topic.OtherHash = true
		topic.Problem = &problem.Problem{Code: problem.OffsetsTopicConcealed, Target: kind.Topic, Cause: ErrOtherHash, Message: ErrOtherHash.Error()}
	default:
		count := int32(len(topic.Partitions))
		topic.Count, topic.Modulus = &count, &count
	}
	return topic
}
