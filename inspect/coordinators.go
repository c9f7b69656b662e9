package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
)

// Coordinator is the broker that coordinates a group, a transactional id or a partition of a
// share group. It is found in two ways that should agree: computed from the name, and asked of
// the brokers.
type Coordinator struct {
	// Kind is "group", "transaction" or "share".
	Kind string `json:"kind"`
	// Name is the group, the transactional id, or the key of a share group's
	// partition as [ShareKey] writes it.
	Name string `json:"name"`
	// Topic is the internal topic in which the coordinators store their state.
	Topic string `json:"topic"`
	// Hash is [Hash] of the name.
	Hash int32 `json:"hash"`
	// Partition is [OffsetsPartition] of the name, with Modulus partitions; nil if that
	// number is not known.
	Partition *int32 `json:"partition"`
	// PartitionCount is how many partitions Topic has, as read from the cluster.
	PartitionCount *int32 `json:"partitionCount"`
	// Modulus is the partition count with which the brokers hash names. It differs from
	// PartitionCount if partitions were added since they started. Nil if not known.
	Modulus *int32 `json:"modulus"`
	// Leader is the broker that leads Partition, nil if none does or it is not known.
	Leader *int32 `json:"leader"`
	// LeaderEpoch counts the elections of Partition, nil if not known.
	LeaderEpoch *int32 `json:"leaderEpoch"`
	// ISR are the in-sync replicas of Partition, which can take over. Nil if not known.
	ISR []int32 `json:"isr"`
	// MinISR and UnderMinISR are those of [Partition]. A coordinator that is under the minimum
	// cannot write. Nil if min.insync.replicas could not be read.
	MinISR      *int32 `json:"minIsr"`
	UnderMinISR *bool  `json:"underMinIsr"`
	// Coordinator is the answer to FindCoordinator, nil if it names no broker.
	Coordinator *int32 `json:"coordinator"`
	// Agrees is whether Leader is Coordinator and all brokers name the same coordinator. Nil if
	// Leader or Coordinator is not known.
	Agrees *bool `json:"agrees"`
}

// Coordinators returns the coordinator of each named group, in their order. Every name has
// one, whether or not the group exists. Many thousand names are fine: they take about as many
// requests as there are brokers (FindCoordinator v4, KIP-699), but one each with brokers
// before 3.0.
//
// It first reads the partitions of __consumer_offsets. If that topic does not exist,
// FindCoordinator would create it. So it is not sent without [CreateInternalTopics], and the
// rows have only the hash, with [CodeOffsetsTopicAbsent]. The same applies if the topic is
// hidden because DESCRIBE on it is missing, with [CodeNotAuthorized], since it may not exist
// either. If brokers do not show the topic but list groups, the code is
// [CodeOffsetsTopicConcealed].
//
// If the two ways give different brokers, the brokers are asked again after a moment, because
// an election may be spreading. A difference that stays is returned as it is, with the warning
// [CodeCoordinatorMismatch]. Servers other than Kafka may place groups differently; Redpanda
// does. The same warning is returned if brokers disagree with each other, which is checked for
// the first 1,000 names.
//
// Brokers hash names with the partition count that the topic had when they started. If partitions
// were added since, Partition follows the brokers, with the warning [CodeStateTopicResized]. To
// detect that, each broker is asked for the coordinators of some made-up names, which creates no
// groups, and if necessary for its configuration. It goes undetected if the ACLs allow neither.
//
// A group whose partition has no leader ([CodeNoLeader]) or too few in-sync replicas
// ([CodeUnderMinISR]) is among the Errors: it can neither commit nor rebalance. The latter is
// checked only with DESCRIBE_CONFIGS on the topic.
//
// Brokers know only what the controller last told them. While there is no controller (see
// [Inspector.Controller]), a dead coordinator stays in the answer; [CheckLiveness] detects that.
//
// It takes DESCRIBE on each group, and on the topic __consumer_offsets. The rule is that of
// GroupCoordinatorService.partitionFor.
func (in *Inspector) Coordinators(ctx context.Context, groups ...string) (Answer[[]Coordinator], error) {
	return in.coordinators(ctx, ask.OfGroups, groups)
}

// TransactionCoordinators does what [Inspector.Coordinators] does, for transactional ids.
// Their topic is __transaction_state. If it does not exist, it is not created without
// [CreateInternalTopics], and the answer has [CodeStateTopicAbsent].
//
// It takes DESCRIBE on each transactional id, and on the topic. The rule is that of
// TransactionStateManager.partitionFor.
func (in *Inspector) TransactionCoordinators(ctx context.Context, ids ...string) (Answer[[]Coordinator], error) {
	return in.coordinators(ctx, ask.OfTransactions, ids)
}

// ShareCoordinators does the same for the partitions of share groups (KIP-932), whose topic is
// __share_group_state. Each key is GROUP:TOPIC:PARTITION. The topic is a name, which is looked
// up, or an ID as Kafka writes it. If a name looks like an ID, the name counts. Rows have the
// ID.
//
// A key of another form is an error with [CodeInvalidName]. A key whose topic does not exist
// is left out, with [CodeTopicNotFound]. It takes CLUSTER_ACTION on the cluster, because
// brokers use this request among themselves, and DESCRIBE on the topic __share_group_state and
// on each named topic. The rule is that of ShareCoordinatorService.partitionFor.
func (in *Inspector) ShareCoordinators(ctx context.Context, keys ...string) (Answer[[]Coordinator], error) {
	return in.shareCoordinators(ctx, keys)
}

func (in *Inspector) coordinators(ctx context.Context, kind ask.CoordinatorKind, names []string) (Answer[[]Coordinator], error) {
	answer := newAnswer[[]Coordinator]()
	names, invalid := uniqueNames(kind.What, names)
	if invalid != nil {
		return answer.fail(*invalid)
	}
	topic, clusterID, err := in.cluster.StateTopic(ctx, kind)
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = clusterID

	var named map[string]ask.CoordinatorOrProblem
	switch {
	case !topic.MayBeAbsent(), in.createInternalTopics:
		topic, named = in.cluster.AwaitCoordinators(ctx, topic, names)
	case topic.Absent && kind.Topic == ask.OffsetsTopicName:
		if again, metadata, err := in.cluster.OffsetsTopicAndBrokers(ctx); err == nil {
			in.cluster.LookForGroups(ctx, again, metadata.Brokers)
			topic = again
		}
		if !topic.MayBeAbsent() { // created since
			named = in.cluster.FindCoordinatorsOf(ctx, kind, names)
		}
	}
	resized := in.cluster.Place(ctx, topic, names...)
	disputed := in.cluster.Disagreements(ctx, topic, names)
	rows := coordinatorRows(names, topic, named, disputed)
	if anyDisagrees(rows) && ask.Pause(ctx, ask.Spreading) {
		if again, _, err := in.cluster.StateTopic(ctx, kind); err == nil && !again.MayBeAbsent() {
			named = in.cluster.FindCoordinatorsOf(ctx, kind, names)
			again.KeepModulus(topic)
			topic = again
			disputed = in.cluster.Disagreements(ctx, topic, names)
			rows = coordinatorRows(names, topic, named, disputed)
		}
	}
	in.addStateMinISR(ctx, topic, rows)
	if topic.Modulus != nil {
		answer.warn(resized...)
	}
	answer.Data = rows
	if topic.Problem != nil {
		p := *topic.Problem
		switch {
		case named == nil && topic.Hidden:
			p.Message += "; without it the brokers are not asked for a coordinator, because that could create the topic; get that ACL, or allow the topic to be created (CreateInternalTopics, --create-internal-topic)"
			answer.missing(p)
		case named == nil && kind.Topic == ask.OfShares.Topic && !in.cluster.Knows(ctx, (&kmsg.ShareGroupDescribeRequest{}).Key()):
			p.Code, p.Message = CodeUnsupported, "the brokers have no share groups (KIP-932, since Kafka 4.0), so nobody coordinates them"
			answer.missing(p)
		case named == nil && topic.Concealed:
			p.Message += "; the brokers are not asked for a coordinator, because that could create the topic; get that ACL, or allow the topic to be created (CreateInternalTopics, --create-internal-topic)"
			answer.missing(p)
		case named == nil:
			p.Message += "; to see who would coordinate, allow it to be created (CreateInternalTopics, --create-internal-topic)"
			answer.missing(p)
		case !topic.Absent:
			answer.missing(p)
		default:
			// The brokers name coordinators without that topic: all that is
			// missing is why.
			answer.warn(p)
		}
	}
	answer.missing(findProblems(kind, names, named)...)
	var coordinators []int32
	for _, row := range rows {
		answer.missing(unavailable(kind, row)...)
		answer.warn(mismatch(kind, row, disputed[row.Name])...)
		if row.Coordinator != nil {
			coordinators = append(coordinators, *row.Coordinator)
		}
	}
	silent, _ := in.unresponsive(ctx, coordinators, "a coordinator")
	answer.missing(silent...)
	return answer, nil
}

// addStateMinISR sets MinISR and UnderMinISR of the rows, if the topic's configuration can be read.
func (in *Inspector) addStateMinISR(ctx context.Context, topic *ask.StateTopic, rows []Coordinator) {
	if topic.Modulus == nil || in.skipMinISR {
		return
	}
	var partitions []Partition
	index := map[int32]int{}
	for number, p := range topic.Partitions {
		index[number] = len(partitions)
		partitions = append(partitions, Partition{Topic: topic.Kind.Topic, Leader: wire.Known(p.Leader), Replicas: p.Replicas, ISR: p.ISR})
	}
	ctx, cancel := ask.Step(ctx, 0.6)
	defer cancel()
	in.addMinISR(ctx, partitions)
	for i := range rows {
		if at, ok := index[*rows[i].Partition]; ok {
			rows[i].MinISR, rows[i].UnderMinISR = partitions[at].MinISR, partitions[at].UnderMinISR
		}
	}
}

// unavailable returns why the coordinator of a row cannot work, if so.
func unavailable(kind ask.CoordinatorKind, row Coordinator) []Problem {
	switch {
	case row.Partition != nil && row.Leader == nil:
		return []Problem{{
			Code: CodeNoLeader, Target: row.Name,
			Message: fmt.Sprintf("%s %q cannot work at present: %s-%d has no leader, so nobody coordinates it", kind.The, row.Name, kind.Topic, *row.Partition),
		}}
	case row.UnderMinISR != nil && *row.UnderMinISR:
		return []Problem{{
			Code: CodeUnderMinISR, Target: row.Name,
			Message: fmt.Sprintf("%s %q cannot work at present: its coordinator cannot write to %s-%d, which has %d of the %d in-sync replicas that min.insync.replicas requires; restore the replicas, or lower that setting",
				kind.The, row.Name, kind.Topic, *row.Partition, len(row.ISR), *row.MinISR),
		}}
	}
	return nil
}

// mismatch returns why a row does not agree, if so. namers has the brokers that name each
// coordinator, if they disagree.
func mismatch(kind ask.CoordinatorKind, row Coordinator, namers map[int32][]int32) []Problem {
	p := Problem{Code: CodeCoordinatorMismatch, Target: row.Name}
	switch {
	case len(namers) > 0:
		var views []string
		for _, coordinator := range wire.SortedKeys(namers) {
			views = append(views, fmt.Sprintf("broker %d according to %s", coordinator, ask.BrokerList(namers[coordinator])))
		}
		p.Message = fmt.Sprintf("the brokers disagree on the coordinator of %q: %s; a broker has stale metadata, or only some have restarted since %s was resized",
			row.Name, strings.Join(views, ", but "), kind.Topic)
	case row.Agrees != nil && !*row.Agrees:
		p.Message = fmt.Sprintf("the brokers name broker %d as coordinator of %q, and %s-%d is led by broker %d: an election is spreading, the topic was resized while the brokers ran, or these servers do not place %ss as Kafka does",
			*row.Coordinator, row.Name, kind.Topic, *row.Partition, *row.Leader, kind.What)
	default:
		return nil
	}
	return []Problem{p}
}

// findProblems returns the problems of FindCoordinator, in the order of the names. If an ACL
// on the cluster is missing, it returns one for all.
func findProblems(kind ask.CoordinatorKind, names []string, named map[string]ask.CoordinatorOrProblem) []Problem {
	var problems []Problem
	for _, name := range names {
		p := named[name].Problem
		if p == nil {
			continue
		}
		if errors.Is(p.Cause, kerr.ClusterAuthorizationFailed) {
			one := problem.From(kerr.ClusterAuthorizationFailed, problem.Cluster, fmt.Sprintf("find the coordinators of %ss", kind.What), kind.ACL(""))
			return []Problem{one}
		}
		problems = append(problems, *p)
	}
	return problems
}

func coordinatorRows(names []string, topic *ask.StateTopic, named map[string]ask.CoordinatorOrProblem, disputed map[string]map[int32][]int32) []Coordinator {
	rows := make([]Coordinator, 0, len(names))
	for _, name := range names {
		row := Coordinator{
			Kind:           topic.Kind.Name,
			Name:           name,
			Topic:          topic.Kind.Topic,
			Hash:           Hash(name),
			Partition:      topic.PartitionOf(name),
			PartitionCount: topic.Count,
			Modulus:        topic.Modulus,
			Coordinator:    named[name].Node,
		}
		if row.Partition != nil {
			if p, ok := topic.Partitions[*row.Partition]; ok {
				row.Leader = wire.Known(p.Leader)
				row.LeaderEpoch = wire.Known(p.LeaderEpoch)
				row.ISR = wire.EmptyIfNil(p.ISR)
			}
		}
		if row.Leader != nil && row.Coordinator != nil {
			agrees := *row.Leader == *row.Coordinator && disputed[name] == nil
			row.Agrees = &agrees
		}
		rows = append(rows, row)
	}
	return rows
}

func anyDisagrees(rows []Coordinator) bool {
	for _, row := range rows {
		if row.Agrees != nil && !*row.Agrees {
			return true
		}
	}
	return false
}

// Hash returns the number from which Kafka derives a group's partition of
// __consumer_offsets, as [offsetslog.Hash] explains.
func Hash(group string) int32 { return offsetslog.Hash(group) }

// OffsetsPartition returns the partition of __consumer_offsets whose leader coordinates a
// group. partitions is how many partitions that topic had when the brokers started, 50 by
// default. It panics if that is not positive. See [offsetslog.Partition].
func OffsetsPartition(group string, partitions int32) int32 {
	return offsetslog.Partition(group, partitions)
}
