package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/problem"
)

// Partition is who leads one partition of a topic, and who could.
type Partition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Leader is the broker that leads, nil if none does.
	Leader *int32 `json:"leader"`
	// LeaderEpoch counts the partition's elections, nil if not known.
	LeaderEpoch *int32 `json:"leaderEpoch"`
	// Preferred is the first replica, which a preferred election makes the leader. Nil if no
	// replica is known.
	Preferred *int32 `json:"preferred"`
	// Replicas are the brokers that have the partition, in the order in which an election
	// tries them.
	Replicas []int32 `json:"replicas"`
	// Racks are the racks of Replicas, in their order. An element is nil if the broker has no
	// rack, or is down, so that its rack is not known.
	Racks []*string `json:"racks"`
	// ISR are the in-sync replicas, in the broker's order.
	ISR []int32 `json:"isr"`
	// ELR are the eligible leader replicas (KIP-966). They left the ISR while it was below
	// min.insync.replicas, and have every acknowledged record, so they may be elected when the
	// ISR is empty. Nil if the brokers do not send them; empty if the feature is off in the
	// cluster.
	ELR []int32 `json:"elr"`
	// LastKnownELR are the last eligible replicas, kept when ISR and ELR are both empty. If
	// there is only one, it is elected when it is back. Nil and empty as for ELR.
	LastKnownELR []int32 `json:"lastKnownElr"`
	// Offline is whether the partition has no leader, so that nobody can
	// produce to it or consume from it.
	Offline bool `json:"offline"`
	// OfflineReplicas are the replicas whose broker is down, or whose disk
	// failed.
	OfflineReplicas []int32 `json:"offlineReplicas"`
	// AddingReplicas are the replicas that a reassignment is adding. Nil if there are none, or
	// if the reassignments were not read.
	AddingReplicas []int32 `json:"addingReplicas"`
	// UnderReplicated is whether fewer replicas are in sync than there are, not counting
	// AddingReplicas (KIP-352).
	UnderReplicated bool `json:"underReplicated"`
	// MinISR is the topic's min.insync.replicas, as the broker that answered has it in force.
	// Nil if it could not be read.
	MinISR *int32 `json:"minIsr"`
	// UnderMinISR is whether too few replicas are in sync, so that the leader refuses records
	// produced with acks=all. A MinISR greater than the number of replicas counts as that
	// number if the leader runs Kafka 3.7 or later. Nil if MinISR is.
	UnderMinISR *bool `json:"underMinIsr"`
}

// NotPreferred reports whether the leader is not the preferred one, or there is none.
func (p Partition) NotPreferred() bool {
	return p.Preferred != nil && (p.Leader == nil || *p.Leader != *p.Preferred)
}

// Partitions returns the partitions of the named topics. If none is named, it returns those of
// all topics that are not internal; to see an internal topic, such as __consumer_offsets, name
// it. Rows are in the order of the arguments, or by name, and within a topic by number.
//
// A topic that does not exist is left out, with [CodeTopicNotFound] among the Errors. Asking
// never creates a topic, except on brokers before 0.11, which cannot be told not to.
//
// It takes DESCRIBE on each topic, and DESCRIBE_CONFIGS for MinISR. A named topic that may not
// be seen is left out with [CodeNotAuthorized]. If none is named, brokers silently leave out
// topics that may not be seen. If only configurations may not be read, MinISR and UnderMinISR
// are nil, with one warning for all such topics. Reassignments are read only if a replica is out
// of sync, and need DESCRIBE on the cluster. Without it, a partition that is being moved counts as
// under-replicated.
//
// DescribeTopicPartitions (KIP-966) returns 2,000 partitions at a time, so 100,000 of them are
// never in memory twice. Brokers that do not know it (before Kafka 3.8, with ZooKeeper, or not
// Kafka) are asked by Metadata for all at once. ELR and LastKnownELR are then nil, with the
// warning [CodeUnsupported]. If a page fails, the rows before it stay, and an error names the
// missing topics.
//
// Leaders are as the controller last told the broker that answers. While there is no
// controller (see [Inspector.Controller]) they stay as they were, even if the leader died;
// [CheckLiveness] detects that. The order of election is that of Kafka's PartitionChangeBuilder.
func (in *Inspector) Partitions(ctx context.Context, topics ...string) (Answer[[]Partition], error) {
	answer := newAnswer[[]Partition]()
	topics, invalid := uniqueNames("topic", topics)
	if invalid != nil {
		return answer.fail(*invalid)
	}
	brokers, err := in.cluster.Metadata(ctx, []string{})
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = brokers.ClusterID
	found, err := in.partitions(ctx, racksOf(brokers.Brokers), topics)
	if err != nil {
		return answer.fail(problem.From(err, problem.Cluster, "read the partitions", "DESCRIBE on the topics"))
	}
	if len(topics) == 0 && !in.internalTopics {
		found.leaveOutInternal()
	}
	answer.missing(found.errors...)
	answer.warn(found.warnings...)
	if !in.skipMinISR {
		answer.warn(in.addMinISR(ctx, found.rows)...)
	}
	in.addReassignments(ctx, found.rows)
	if len(found.rows) > 0 || len(topics) == 0 { // an empty listing can be stale too
		answer.missing(in.staleMetadata(ctx, brokers, leadersOf(found.rows), "a partition leader")...)
	}
	answer.Data = found.rows
	return answer, nil
}

// partitionTable collects partitions from several answers.
type partitionTable struct {
	rows     []Partition
	errors   []Problem
	warnings []Problem

	racks    map[int32]*string
	wanted   map[string]int // the place of each topic named; nil for all topics
	answered map[string]bool
	internal map[string]bool
}

// partitions reads the named topics, or all, including internal ones. It does not read their
// configuration. It returns an error only if nothing was read.
func (in *Inspector) partitions(ctx context.Context, racks map[int32]*string, topics []string) (*partitionTable, error) {
	table := &partitionTable{rows: []Partition{}, racks: racks, answered: map[string]bool{}, internal: map[string]bool{}}
	if len(topics) > 0 {
		table.wanted = make(map[string]int, len(topics))
		for place, topic := range topics {
			table.wanted[topic] = place
		}
	}
	err := in.cluster.Partitions(ctx, topics, table.addPage)
	if in.cluster.LacksRequest(ctx, (&kmsg.DescribeTopicPartitionsRequest{}).Key(), err) {
		table.warnings = append(table.warnings, Problem{
			Code: CodeUnsupported, Target: problem.Cluster, Cause: err,
			Message: "the brokers do not tell eligible leader replicas: they, or some of them, do not know DescribeTopicPartitions, as brokers before Kafka 3.8 and those with ZooKeeper do not",
		})
		err = in.metadataOfPartitions(ctx, table, topics)
	}
	if err != nil && len(table.answered) == 0 {
		return nil, err
	}
	table.finish(topics, err)
	return table, nil
}

// racksOf returns the racks of the brokers that are up.
func racksOf(brokers []kmsg.MetadataResponseBroker) map[int32]*string {
	racks := make(map[int32]*string, len(brokers))
	for _, broker := range brokers {
		racks[broker.NodeID] = broker.Rack
	}
	return racks
}

// topic takes the answer for a topic, and reports whether its partitions are wanted. A topic
// may come in several parts.
func (t *partitionTable) topic(name *string, code int16, internal bool) bool {
	if name == nil {
		return false
	}
	if _, ok := t.wanted[*name]; !ok && t.wanted != nil {
		return false
	}
	first := !t.answered[*name]
	t.answered[*name] = true
	if internal {
		t.internal[*name] = true
	}
	err := kerr.ErrorForCode(code)
	if err != nil && first {
		t.errors = append(t.errors, ask.TopicProblem(*name, err))
	}
	return err == nil
}

func (t *partitionTable) add(row Partition, code int16) {
	row.Racks = make([]*string, len(row.Replicas))
	for i, replica := range row.Replicas {
		row.Racks[i] = t.racks[replica]
	}
	row.Replicas = wire.EmptyIfNil(row.Replicas)
	row.ISR = wire.EmptyIfNil(row.ISR)
	row.OfflineReplicas = wire.EmptyIfNil(row.OfflineReplicas)
	row.Offline = row.Leader == nil
	row.UnderReplicated = len(row.ISR) < len(row.Replicas)
	if len(row.Replicas) > 0 {
		row.Preferred = wire.Known(row.Replicas[0])
	}
	t.rows = append(t.rows, row)
	t.errors = append(t.errors, partitionProblem(row, code)...)
}

// finish sorts the rows, and adds an error for each topic that no answer had. err is why the
// last request failed, if it did.
func (t *partitionTable) finish(topics []string, err error) {
	slices.SortFunc(t.rows, func(a, b Partition) int {
		byTopic := cmp.Compare(a.Topic, b.Topic)
		if t.wanted != nil {
			byTopic = cmp.Compare(t.wanted[a.Topic], t.wanted[b.Topic])
		}
		return cmp.Or(byTopic, cmp.Compare(a.Partition, b.Partition))
	})
	t.rows = slices.CompactFunc(t.rows, func(a, b Partition) bool {
		return a.Topic == b.Topic && a.Partition == b.Partition
	})
	if err != nil && len(topics) == 0 {
		t.errors = append(t.errors, problem.From(err, problem.Cluster, "read all of the partitions", "DESCRIBE on the topics"))
	}
	for _, topic := range topics {
		switch {
		case t.answered[topic]:
		case err != nil:
			t.errors = append(t.errors, ask.TopicProblem(topic, err))
		default:
			t.errors = append(t.errors, Problem{
				Code: CodeRequestFailed, Target: topic,
				Message: fmt.Sprintf("the broker's answer leaves out the topic %q", topic),
			})
		}
	}
}

func (t *partitionTable) leaveOutInternal() {
	t.rows = slices.DeleteFunc(t.rows, func(row Partition) bool { return t.internal[row.Topic] })
}

// partitionProblem returns why the broker could not show a partition. A missing leader or a
// replica that is down is no such problem.
func partitionProblem(row Partition, code int16) []Problem {
	err := kerr.ErrorForCode(code)
	if err == nil || err == kerr.LeaderNotAvailable || err == kerr.ReplicaNotAvailable {
		return nil
	}
	target := fmt.Sprintf("%s-%d", row.Topic, row.Partition)
	return []Problem{problem.From(err, target, "read the leader of "+target, fmt.Sprintf("DESCRIBE on the topic %q", row.Topic))}
}

// topicsOf returns the topics of rows that are sorted by topic.
func topicsOf(rows []Partition) []string {
	var topics []string
	for i, row := range rows {
		if i == 0 || row.Topic != rows[i-1].Topic {
			topics = append(topics, row.Topic)
		}
	}
	return topics
}

func (t *partitionTable) addPage(topic *kmsg.DescribeTopicPartitionsResponseTopic) {
	if !t.topic(topic.Topic, topic.ErrorCode, topic.IsInternal) {
		return
	}
	for _, p := range topic.Partitions {
		t.add(Partition{
			Topic:       *topic.Topic,
			Partition:   p.Partition,
			Leader:      wire.Known(p.LeaderID),
			LeaderEpoch: wire.Known(p.LeaderEpoch),
			Replicas:    p.Replicas,
			ISR:         p.ISR,
			// Kafka sends lists here; null would mean that they are not known.
			ELR:             p.EligibleLeaderReplicas,
			LastKnownELR:    p.LastKnownELR,
			OfflineReplicas: p.OfflineReplicas,
		}, p.ErrorCode)
	}
}

// metadataOfPartitions reads by Metadata, which has all partitions in one answer.
func (in *Inspector) metadataOfPartitions(ctx context.Context, table *partitionTable, topics []string) error {
	if len(topics) == 0 {
		topics = nil // all of them
	}
	resp, err := in.cluster.Metadata(ctx, topics)
	if err != nil {
		return err
	}
	for i := range resp.Topics {
		topic := &resp.Topics[i]
		if table.topic(topic.Topic, topic.ErrorCode, topic.IsInternal) {
			for _, p := range topic.Partitions {
				table.add(Partition{
					Topic:           *topic.Topic,
					Partition:       p.Partition,
					Leader:          wire.Known(p.Leader),
					LeaderEpoch:     wire.Known(p.LeaderEpoch),
					Replicas:        p.Replicas,
					ISR:             p.ISR,
					OfflineReplicas: p.OfflineReplicas,
				}, p.ErrorCode)
			}
		}
		topic.Partitions = nil // they are in the table
	}
	return nil
}
