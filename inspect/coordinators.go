package inspect

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/offsetslog"
	"github.com/groupkit/groupkit/inspect/problem"
)

// Coordinator is the coordinator of a group, a transactional ID or a share partition. The
// coordinator is found in two ways, which should agree. The first hashes the name to a partition of
// an internal topic and takes that partition's leader. The second is a FindCoordinator request.
type Coordinator struct {
	// Kind is "group", "transaction" or "share".
	Kind string `json:"kind"`
	// Name is the group ID, the transactional ID, or the share partition key in the format of
	// [ShareKey].
	Name string `json:"name"`
	// Topic is the internal topic in which the coordinators store their state.
	Topic string `json:"topic"`
	// Hash is the hash of the Name field, from which Kafka derives the partition; see [Hash].
	Hash int32 `json:"hash"`
	// Partition is the partition of Topic to which Name hashes; see [OffsetsPartition]. It is nil
	// if the partition count that the brokers use (Modulus) is unknown, and on Redpanda.
	Partition *int32 `json:"partition"`
	// PartitionCount is the current partition count of Topic.
	PartitionCount *int32 `json:"partitionCount"`
	// Modulus is the partition count that the brokers use to map a name to a partition, or nil if
	// unknown. Brokers read the count at startup, so it differs from PartitionCount if partitions
	// were added later.
	Modulus *int32 `json:"modulus"`
	// Leader is the leader of Partition, or nil if there is none or it is unknown.
	Leader *int32 `json:"leader"`
	// LeaderEpoch is the leader epoch of Partition, or nil if unknown.
	LeaderEpoch *int32 `json:"leaderEpoch"`
	// ISR are the in-sync replicas of Partition: the brokers that can become the coordinator. Nil
	// if not known.
	ISR []int32 `json:"isr"`
	// MinISR is the min.insync.replicas of Topic, and UnderMinISR reports whether Partition has
	// fewer in-sync replicas than that. If so, the coordinator cannot write, so commits fail. Both
	// are nil if the setting could not be read.
	MinISR      *int32 `json:"minIsr"`
	UnderMinISR *bool  `json:"underMinIsr"`
	// Coordinator is the broker that FindCoordinator returned, or nil if it returned none. If the
	// brokers conceal Topic, it is the broker that lists or describes the group.
	Coordinator *int32 `json:"coordinator"`
	// Agrees reports whether both ways of finding the coordinator give the same broker. It is true
	// if the fields Leader and Coordinator are equal, and no broker names a different coordinator.
	// It is nil if either field is nil.
	Agrees *bool `json:"agrees"`
}

// Coordinators returns the coordinator of each named group, in argument order. Every name maps to a
// coordinator, whether or not the group exists. Without names, the answer is empty; [Inspector.Groups]
// lists the groups. Lookups are batched (FindCoordinator v4, KIP-699),
// so thousands of names need about one request per broker. Brokers before 3.0 need one request per
// name.
//
// A FindCoordinator request makes the brokers create __consumer_offsets if it is missing. To avoid
// that, Coordinators sends the request only if it knows that the topic exists, or if
// [CreateInternalTopics] is set. Otherwise each result has a hash but no coordinator, and a problem
// code gives the reason:
//
//   - The topic does not exist: [CodeOffsetsTopicAbsent]. The message says if there are too few
//     brokers to create it, which requires DESCRIBE_CONFIGS on the cluster.
//   - DESCRIBE on the topic is denied, and no broker coordinates a visible group: [CodeNotAuthorized].
//
// Some services have groups, but hide the topic or have none. The coordinator is then the broker that
// lists or describes the group. The partition and its health are unknown, and the answer warns with
// [CodeOffsetsTopicConcealed]. Redpanda hashes group IDs differently, so it also gets a coordinator,
// no partition, and that warning.
//
// The coordinator should be the leader of the group's partition of __consumer_offsets. If
// FindCoordinator names another broker, Coordinators checks again after a short pause, because a
// leader change may still be propagating. If the mismatch remains, the answer warns with
// [CodeCoordinatorMismatch]. A mismatch can be normal on other Kafka-compatible servers.
// The answer also warns if brokers disagree with each other about any of the first 1,000 names.
//
// Brokers map a group to a partition using the partition count that __consumer_offsets had when
// they started. If partitions were added since, [Coordinator.Partition] also uses the earlier
// count, and the answer warns with [CodeStateTopicResized]. Coordinators detects the resize by
// looking up made-up group names, which creates no groups, or by reading the broker configuration.
// If the ACLs allow neither, the resize goes undetected.
//
// A group whose partition has no leader ([CodeNoLeader]) or too few in-sync replicas
// ([CodeUnderMinISR]) can neither commit nor rebalance, and is reported in Errors. The ISR check
// requires DESCRIBE_CONFIGS on the topic, and with ZooKeeper also [ReadTopicConfigs]. Otherwise
// UnderMinISR is nil, with a warning.
//
// Brokers serve cached metadata. While there is no controller (see [Inspector.Controller]), a dead
// broker is still returned as the coordinator; [CheckLiveness] detects that.
//
// Coordinators requires DESCRIBE on each group, which a consumer's READ implies. Without DESCRIBE on
// __consumer_offsets, the partition and its health are unknown, and the answer warns with
// [CodeNotAuthorized]. The hashing follows Kafka's GroupCoordinatorService.partitionFor.
func (in *Inspector) Coordinators(ctx context.Context, groups ...string) (Answer[[]Coordinator], error) {
	return in.coordinators(ctx, rpc.GroupKind, groups)
}

// TransactionCoordinators is like [Inspector.Coordinators] for transactional IDs, whose topic is
// __transaction_state. If that topic does not exist, the answer reports [CodeStateTopicAbsent],
// unless [CreateInternalTopics] is set.
//
// It requires DESCRIBE on each transactional ID and on the topic. The hashing follows Kafka's
// TransactionStateManager.partitionFor.
func (in *Inspector) TransactionCoordinators(ctx context.Context, ids ...string) (Answer[[]Coordinator], error) {
	return in.coordinators(ctx, rpc.TransactionKind, ids)
}

// ShareCoordinators is like [Inspector.Coordinators] for share partitions (KIP-932), whose topic is
// __share_group_state. Each key has the form GROUP:TOPIC:PARTITION, where TOPIC is a topic name or
// a topic ID in Kafka's format. If TOPIC could be either, an existing topic of that name takes
// precedence. The returned keys always use the topic ID.
//
// A malformed key is an error with [CodeInvalidName]. A key whose topic does not exist is omitted,
// with [CodeTopicNotFound].
//
// It requires CLUSTER_ACTION on the cluster, because this lookup is an inter-broker request, and
// DESCRIBE on __share_group_state and on each named topic. The hashing follows Kafka's
// ShareCoordinatorService.partitionFor.
func (in *Inspector) ShareCoordinators(ctx context.Context, keys ...string) (Answer[[]Coordinator], error) {
	return in.shareCoordinators(ctx, keys)
}

func (in *Inspector) coordinators(ctx context.Context, kind rpc.CoordinatorKind, names []string) (Answer[[]Coordinator], error) {
	answer := newAnswer[[]Coordinator]()
	names, invalid := uniqueNames(kind.What, names)
	if invalid != nil {
		return answer.fail(*invalid)
	}
	facts, err := in.gatherCoordinators(ctx, kind, names)
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	facts.report(&answer)
	return answer, nil
}

// report fills in the answer.
func (f *coordinatorFacts) report(answer *Answer[[]Coordinator]) {
	kind := f.topic.Kind
	answer.ClusterID = f.clusterID
	answer.Data = f.rows()
	if f.topic.Modulus != nil {
		answer.warn(f.resized...)
	}
	lookupProblems := findProblems(kind, f.names, f.named)
	switch p := f.topic.Problem; {
	case p == nil:
	case f.named == nil:
		answer.missing(f.whyNoLookup())
	case f.topic.Absent && len(f.nodes()) == 0:
		answer.warn(*p)
		explainUnavailable(lookupProblems, f.topic.WhyNotCreated(f.requiredBrokers))
	case f.topic.MayBeAbsent(), f.topic.OtherHash:
		// The brokers return coordinators, so only the placement is unknown.
		unverified := *p
		unverified.Message = "cannot verify the partition, its leader, epoch and ISR, or whether the coordinator agrees with them: " + p.Message
		answer.warn(unverified)
	default:
		answer.missing(*p)
	}
	answer.missing(lookupProblems...)
	for _, row := range answer.Data {
		answer.missing(unavailable(kind, row)...)
		answer.warn(mismatch(kind, row, f.disputed[row.Name])...)
	}
	answer.warn(f.noMinISR...)
	answer.missing(f.unresponsive...)
}

// whyNoLookup explains why no coordinator was looked up.
func (f *coordinatorFacts) whyNoLookup() Problem {
	const allowCreation = "allow the topic to be created (CreateInternalTopics, --create-internal-topic)"
	p := *f.topic.Problem
	switch {
	case f.lacksShareGroups:
		p.Code = CodeUnsupported
		p.Message = "the brokers do not support share groups (KIP-932, since Kafka 4.0), so there is no share coordinator"
	case f.topic.Hidden, f.topic.Concealed:
		p.Message += "; FindCoordinator was not sent, because it could create the topic; grant that ACL, or " + allowCreation
	case f.requiredBrokers > len(f.topic.Brokers):
		p.Message = f.topic.WhyNotCreated(f.requiredBrokers)
	default:
		p.Message += "; to find the coordinator now, " + allowCreation
	}
	return p
}

// nodes returns the coordinators that were found, with duplicates.
func (f *coordinatorFacts) nodes() []int32 {
	var nodes []int32
	for _, name := range f.names {
		if node := f.named[name].Node; node != nil {
			nodes = append(nodes, *node)
		}
	}
	return nodes
}

// explainUnavailable adds the cause to each COORDINATOR_NOT_AVAILABLE, in place of the advice to try again.
func explainUnavailable(problems []Problem, cause string) {
	for i, p := range problems {
		if errors.Is(p.Cause, kerr.CoordinatorNotAvailable) {
			problems[i].Message = fmt.Sprintf("cannot find the coordinator of %q: %s", p.Target, cause)
		}
	}
}

// unavailable returns a problem if the row's partition is offline or under min ISR.
func unavailable(kind rpc.CoordinatorKind, row Coordinator) []Problem {
	switch {
	case row.Partition != nil && row.Leader == nil:
		return []Problem{{
			Code: CodeNoLeader, Target: row.Name,
			Message: fmt.Sprintf("%s %q has no coordinator: %s-%d has no leader", kind.The, row.Name, kind.Topic, *row.Partition),
		}}
	case row.UnderMinISR != nil && *row.UnderMinISR:
		return []Problem{{
			Code: CodeUnderMinISR, Target: row.Name,
			Message: fmt.Sprintf("%s %q is unavailable: its coordinator cannot write to %s-%d, which has %d of the %d in-sync replicas that min.insync.replicas requires; restore the replicas, or lower that setting",
				kind.The, row.Name, kind.Topic, *row.Partition, len(row.ISR), *row.MinISR),
		}}
	}
	return nil
}

// errDisputed is the cause of a [CodeCoordinatorMismatch] that no other hash can explain.
var errDisputed = errors.New("the brokers name different coordinators")

// mismatch returns a problem if the row's sources disagree. reporters maps each coordinator to the
// brokers that returned it, and is empty if all brokers agree.
func mismatch(kind rpc.CoordinatorKind, row Coordinator, reporters map[int32][]int32) []Problem {
	p := Problem{Code: CodeCoordinatorMismatch, Target: row.Name}
	switch {
	case len(reporters) > 0:
		p.Cause = errDisputed
		var views []string
		for _, coordinator := range wire.SortedKeys(reporters) {
			views = append(views, fmt.Sprintf("broker %d according to %s", coordinator, rpc.BrokerList(reporters[coordinator])))
		}
		p.Message = fmt.Sprintf("the brokers disagree on the coordinator of %q: %s; a broker has stale metadata, or only some have restarted since %s was resized",
			row.Name, strings.Join(views, ", but "), kind.Topic)
	case row.Agrees != nil && !*row.Agrees:
		p.Message = fmt.Sprintf("FindCoordinator returns broker %d for %q, but the leader of %s-%d is broker %d: a leader change is propagating, the topic was resized while the brokers were running, or these servers place %ss differently from Kafka",
			*row.Coordinator, row.Name, kind.Topic, *row.Partition, *row.Leader, kind.What)
	default:
		return nil
	}
	return []Problem{p}
}

// findProblems returns the FindCoordinator problems in the order of names. A missing cluster ACL is
// reported once for all names.
func findProblems(kind rpc.CoordinatorKind, names []string, named map[string]rpc.CoordinatorOrProblem) []Problem {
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

func (f *coordinatorFacts) rows() []Coordinator {
	topic := f.topic
	rows := make([]Coordinator, 0, len(f.names))
	for _, name := range f.names {
		row := Coordinator{
			Kind:           topic.Kind.Name,
			Name:           name,
			Topic:          topic.Kind.Topic,
			Hash:           Hash(name),
			Partition:      topic.PartitionOf(name),
			PartitionCount: topic.Count,
			Modulus:        topic.Modulus,
			Coordinator:    f.named[name].Node,
		}
		if row.Partition != nil {
			if p, ok := topic.Partitions[*row.Partition]; ok {
				row.Leader = wire.Known(p.Leader)
				row.LeaderEpoch = wire.Known(p.LeaderEpoch)
				row.ISR = wire.EmptyIfNil(p.ISR)
				row.MinISR = f.replication[p.Partition].MinISR
				row.UnderMinISR = f.replication[p.Partition].UnderMinISR
			}
		}
		if row.Leader != nil && row.Coordinator != nil {
			agrees := *row.Leader == *row.Coordinator && f.disputed[name] == nil
			row.Agrees = &agrees
		}
		rows = append(rows, row)
	}
	return rows
}

// isInconsistent reports whether the metadata and FindCoordinator contradict each other.
func (c Coordinator) isInconsistent() bool {
	if c.Agrees != nil {
		return !*c.Agrees
	}
	isOffline := c.Partition != nil && c.Leader == nil
	return isOffline && c.Coordinator != nil
}

// Hash returns the hash from which Kafka derives a group's partition of __consumer_offsets. See
// [offsetslog.Hash].
func Hash(group string) int32 { return offsetslog.Hash(group) }

// OffsetsPartition returns the partition of __consumer_offsets whose leader coordinates a group.
// Pass the partition count that the topic had when the brokers started, which is 50 by default. It
// panics if partitions is not positive. See [offsetslog.Partition].
func OffsetsPartition(group string, partitions int32) int32 {
	return offsetslog.Partition(group, partitions)
}
