package inspect

import (
	"context"
	"slices"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/problem"
)

// maxReplicas bounds the replicas of a partition. Kafka's only limit is the number of brokers.
const maxReplicas = 1000

// ElectionState reads the input for [predict.Run]: the brokers, including those that are down, the
// quorum, every partition with its topic configuration, and all group names. Call it once to run
// several predictions. It returns an error if the partitions cannot be read.
//
// It requires DESCRIBE on the cluster (for the quorum), on each topic and on each group, and
// DESCRIBE_CONFIGS on each topic. If a topic's configs are denied or not read (see [SkipTopicConfigs]
// and [ReadTopicConfigs]), its MinISR and Unclean are unset, with a warning. Unauthorized topics and
// groups are omitted. If the quorum cannot be read, Errors says so. [predict.Cluster.Doubts] has all
// errors, unknown configs and omitted topics, so no verdict is then safe.
//
// It warns of reassignments ([CodeReassigning]), of voters with a new disk ([CodeVoterReplaced]), and of
// offline partitions of __consumer_offsets, whose groups cannot be listed ([CodeNoLeader]).
//
// In ZooKeeper mode there is no quorum. Errors then has [CodeUnsupported], and predictions omit the
// controller. They still cover partition leaders, because ZooKeeper mode uses the same election
// rules, except that it has no eligible leader replicas.
//
// The metadata lacks some facts, so ElectionState makes assumptions:
//
//   - During a migration from ZooKeeper, the metadata can list fenced brokers. A broker is then
//     assumed to be down if it does not respond and has left every ISR.
//   - A broker that is down is assumed to have crashed rather than shut down cleanly.
//   - A node is up if it fetches the metadata log twice and has caught up, which takes about a second.
//     A voter is down if it has not fetched for 2 s, and unconfirmed if its broker is fenced or in no ISR.
//   - The controller is assumed to have the same configuration as the responding broker.
//
// KRaft before Kafka 3.9 ignores unclean.leader.election.enable. On such a cluster, ElectionState
// reports unclean elections as disabled, and warns with [CodeUnsupported].
func (in *Inspector) ElectionState(ctx context.Context) (Answer[predict.Cluster], error) {
	answer, facts, err := in.electionState(ctx)
	if err == nil {
		answer.warn(in.configProblems(facts, "their predictions are uncertain")...)
	}
	return answer, err
}

// electionState reports the verdictErrors only as doubts.
func (in *Inspector) electionState(ctx context.Context) (Answer[predict.Cluster], *electionFacts, error) {
	answer := newAnswer[predict.Cluster]()
	in, lookups := in.trackLookups()
	metadata, err := in.cluster.Metadata(ctx, []string{rpc.OffsetsTopicName})
	if err != nil {
		answer, err = answer.fail(problem.UnreachableCluster(in.client, err))
		return answer, nil, err
	}
	answer.ClusterID = metadata.ClusterID
	facts, err := in.gatherElection(ctx, metadata)
	if err != nil {
		answer, err = answer.fail(problem.From(err, problem.Cluster, "read the partitions", "DESCRIBE on the topics"))
		return answer, nil, err
	}
	cluster, omitted := decideElectionState(facts)
	answer.Data = cluster
	answer.warn(lookups.Warnings()...)
	answer.missing(electionErrors(facts, omitted)...)
	answer.warn(electionWarnings(facts, omitted)...)
	for _, p := range slices.Concat(answer.Errors, in.verdictErrors(facts)) {
		answer.Data.Doubts = append(answer.Data.Doubts, p.Message)
	}
	return answer, facts, nil
}

// electionOmissions lists the partitions and groups that were read, but cannot be predicted.
type electionOmissions struct {
	partitions []rpc.PartitionID // with more than maxReplicas
	groups     []string          // whose partition of __consumer_offsets is unknown
}

// decideElectionState does no I/O. It overwrites f.table.rows, so that a large cluster is in memory
// only once.
func decideElectionState(f *electionFacts) (predict.Cluster, electionOmissions) {
	c := predict.Cluster{Brokers: f.brokers, Partitions: f.table.rows[:0], ELR: f.elr, StrictMinISR: f.strictMinISR}
	var omitted electionOmissions
	for _, row := range f.table.rows {
		if max(len(row.Replicas), len(row.ISR), len(row.ELR)) > maxReplicas {
			omitted.partitions = append(omitted.partitions, electionRowID(row))
			continue
		}
		if f.ignoresUnclean {
			row.Unclean = false
		}
		if f.elrErr != nil && len(row.ELR)+len(row.LastKnownELR) > 0 {
			c.ELR = true // the feature could not be read, but is in use
		}
		c.Partitions = append(c.Partitions, row)
	}
	if f.quorum != nil {
		c.Controller = wire.Known(f.quorum.LeaderID)
		c.Voters = votersFrom(f)
		c.Observers = observersFrom(f.quorum, c.Brokers)
	}
	c.Groups, omitted.groups = placeGroups(wire.SortedKeys(f.groups.Groups), f.offsets, c.Partitions)
	return c, omitted
}

// placeGroups maps groups to their partitions of __consumer_offsets. A group is unplaced if its
// partition is unknown or was not read. The modulus comes from topic, because an incomplete rows
// would misplace every group.
func placeGroups(names []string, topic *rpc.OffsetsTopic, rows []predict.Partition) (placed []predict.Group, unplaced []string) {
	read := map[int32]bool{}
	for _, row := range rows {
		if row.Topic == rpc.OffsetsTopicName {
			read[row.Partition] = true
		}
	}
	for _, name := range names {
		partition := topic.PartitionOf(name)
		if partition != nil && read[*partition] {
			placed = append(placed, predict.Group{Name: name, Partition: *partition})
		} else {
			unplaced = append(unplaced, name)
		}
	}
	return placed, unplaced
}
