package inspect

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/problem"
	"github.com/groupkit/groupkit/internal/xtime"
)

const (
	elrFeature  = "eligible.leader.replicas.version"
	uncleanName = "unclean.leader.election.enable"
	// maxReplicas bounds the replicas of a partition. Kafka's only limit is the number of
	// brokers.
	maxReplicas = 1000
)

// ElectionState reads the input for [predict.Run]: the brokers, including those that are down, the
// quorum, every partition with its topic configuration, and all group names. Call it once to run
// several predictions. It returns an error if the partitions cannot be read.
//
// It requires DESCRIBE on the cluster (for the quorum), on each topic and on each group, and
// DESCRIBE_CONFIGS on each topic. Without DESCRIBE_CONFIGS, predictions assume
// min.insync.replicas=1 and no unclean elections, with a warning. Brokers silently omit
// unauthorized topics and groups. If the quorum cannot be read, predictions assume that it keeps
// its majority.
//
// Reassignments in progress cause the warning [CodeReassigning], because predictions do not model
// their completion.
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
//   - A quorum voter is assumed to be down if it has not fetched for 10 s. If the voter is also a
//     broker and that broker is fenced, the voter must fetch within 2 s to count as up.
//   - The controller is assumed to have the same configuration as the responding broker.
//
// KRaft before Kafka 3.9 ignores unclean.leader.election.enable. On such a cluster, ElectionState
// reports unclean elections as disabled, and warns with [CodeUnsupported].
func (in *Inspector) ElectionState(ctx context.Context) (Answer[predict.Cluster], error) {
	answer := newAnswer[predict.Cluster]()
	metadata, err := in.cluster.Metadata(ctx, []string{rpc.OffsetsTopicName})
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = metadata.ClusterID

	// Read the parts concurrently. Each goroutine writes only its own variables.
	var (
		parts      sync.WaitGroup
		table      *partitionTable[predict.Partition]
		tableErr   error
		configs    rpc.TopicConfigs
		gone       []int32
		quorum     *rpc.QuorumPartition
		quorumErr  error
		fenced     []kmsg.DescribeClusterResponseBroker
		fencedErr  error
		elr        bool
		featureErr error
		groups     rpc.Listing
		moving     map[rpc.PartitionID][]int32
		movingErr  error
	)
	reading, cancel := rpc.Step(ctx, rpc.Most)
	defer cancel()
	parts.Go(func() {
		if table, tableErr = readPartitions(reading, in, nil, electionRow, electionRowID); tableErr == nil {
			configs = in.cluster.TopicConfigs(reading, topicsOf(table.rows, electionRowID), rpc.MinISRName, uncleanName)
			listed := rpc.NodesOf(metadata.Brokers)
			gone = in.cluster.ListedButFenced(reading, listed, rpc.OutOfSync(listed, slices.Values(table.rows), func(p predict.Partition) (bool, []int32, []int32) {
				return p.Leader != predict.NoLeader, p.Replicas, p.ISR
			}))
		}
	})
	parts.Go(func() { quorum, quorumErr = in.cluster.DescribeQuorum(reading, metadata.Brokers) })
	parts.Go(func() { fenced, fencedErr = in.cluster.FencedBrokers(reading) })
	parts.Go(func() { elr, featureErr = in.cluster.HasFeature(reading, elrFeature) })
	if !in.skipGroups {
		parts.Go(func() { groups = in.cluster.Groups(reading, metadata.Brokers, nil) })
	}
	parts.Go(func() { moving, movingErr = in.cluster.Reassignments(reading) })
	parts.Wait()

	if tableErr != nil {
		return answer.fail(problem.From(tableErr, problem.Cluster, "read the partitions", "DESCRIBE on the topics"))
	}
	answer.missing(table.errors...)
	answer.warn(table.warnings...)
	answer.warn(configs.Problems("so predictions assume min.insync.replicas=1 and no unclean elections there")...)
	if quorumErr != nil {
		p := in.quorumProblem(ctx, quorumErr)
		if p.Code == CodeUnsupported {
			p.Message += "; predictions cover partitions and coordinators, but not the controller"
		} else {
			p.Message += "; predictions assume that the controller quorum keeps its majority"
		}
		answer.missing(p)
	}
	if fencedErr != nil {
		answer.warn(problem.From(fencedErr, problem.Cluster, "list the fenced brokers with DescribeCluster", "DESCRIBE on the cluster"))
	}
	if featureErr != nil {
		answer.warn(problem.From(featureErr, problem.Cluster, "determine whether eligible leader replicas (KIP-966) are enabled (predictions assume so if any partition has one)", "none"))
	}
	for _, node := range gone {
		isGone := func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == node }
		fenced = append(fenced, kmsg.DescribeClusterResponseBroker{NodeID: node, Rack: metadata.Brokers[slices.IndexFunc(metadata.Brokers, isGone)].Rack})
		metadata.Brokers = slices.DeleteFunc(metadata.Brokers, isGone)
		// A fenced broker coordinates no groups.
		groups.Problems = slices.DeleteFunc(groups.Problems, func(p Problem) bool { return p.Target == fmt.Sprintf("broker %d", node) })
	}
	for _, p := range groups.Problems {
		if p.Code == CodeUnreachable || p.Code == CodeTimeout {
			p.Message += "; predictions assume that it is up, as the controller still does"
		}
		answer.missing(p)
	}
	switch {
	case movingErr != nil:
		answer.warn(problem.From(movingErr, problem.Cluster, "list partition reassignments", "DESCRIBE on the cluster"))
	case len(moving) > 0:
		var names []string
		for p := range moving {
			names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
		}
		slices.Sort(names)
		answer.warn(Problem{
			Code: CodeReassigning, Target: problem.Cluster,
			Message: fmt.Sprintf("partitions are being reassigned: %s; predictions use their current replicas", problem.FewOf(names)),
		})
	}

	c := &answer.Data
	c.Brokers = brokersFrom(metadata.Brokers, fenced, table.rows)
	up := make(map[int32]bool, len(metadata.Brokers))
	for _, b := range metadata.Brokers {
		up[b.NodeID] = true
	}
	c.Partitions = table.rows[:0]
	for _, row := range table.rows {
		if len(row.Replicas) > maxReplicas || len(row.ISR) > maxReplicas || len(row.ELR) > maxReplicas {
			target := fmt.Sprintf("%s-%d", row.Topic, row.Partition)
			answer.missing(Problem{Code: CodeRequestFailed, Target: target, Message: fmt.Sprintf("the broker reports more than %d replicas for %s, so predictions omit it", maxReplicas, target)})
			continue
		}
		c.Partitions = append(c.Partitions, configured(row, configs, up))
		if featureErr != nil && len(row.ELR)+len(row.LastKnownELR) > 0 {
			elr = true // the feature could not be read, but is in use
		}
	}
	c.ELR = elr
	if slices.ContainsFunc(c.Partitions, func(p predict.Partition) bool { return p.MinISR > len(p.Replicas) }) {
		c.StrictMinISR = len(in.cluster.StrictMinISR(ctx, rpc.NodesOf(metadata.Brokers))) > 0
	}
	answer.warn(in.ignoredUnclean(reading, c.Partitions)...)
	if quorum != nil {
		c.Controller = wire.Known(quorum.LeaderID)
		c.Voters = in.voters(reading, metadata.Brokers, quorum, c.Brokers)
		c.Observers = observersFrom(quorum, c.Brokers)
	}
	offsets := rpc.OffsetsTopicFrom(metadata)
	in.cluster.DetectConcealed(ctx, offsets, groups)
	names := wire.SortedKeys(groups.Groups)
	if len(names) > 0 {
		answer.warn(in.cluster.InferPlacement(ctx, offsets, names...)...)
	}
	found, lost := placeGroups(names, offsets, c.Partitions)
	c.Groups = found
	switch {
	case lost == nil:
	case offsets.OtherHash: // no permission or retry would help
		answer.warn(*lost)
	default:
		answer.missing(*lost)
	}
	return answer, nil
}

// ignoredUnclean clears Unclean on all partitions, with a warning, if the controllers ignore that
// setting.
func (in *Inspector) ignoredUnclean(ctx context.Context, partitions []predict.Partition) []Problem {
	isUnclean := func(p predict.Partition) bool { return p.Unclean }
	if !slices.ContainsFunc(partitions, isUnclean) || !in.cluster.IgnoresUnclean(ctx) {
		return nil
	}
	for i := range partitions {
		partitions[i].Unclean = false
	}
	return []Problem{{
		Code: CodeUnsupported, Target: problem.Cluster,
		Message: "KRaft before Kafka 3.9 ignores unclean.leader.election.enable: a partition without in-sync replicas stays offline until one returns, or until an unclean election is requested",
	}}
}

// brokersFrom merges live brokers, fenced brokers and replica hosts, sorted by ID.
func brokersFrom(up []kmsg.MetadataResponseBroker, fenced []kmsg.DescribeClusterResponseBroker, rows []predict.Partition) []predict.Broker {
	all := map[int32]predict.Broker{}
	for _, row := range rows {
		for _, id := range row.Replicas {
			all[id] = predict.Broker{ID: id, Fenced: true, Down: true}
		}
	}
	rack := func(name *string) string {
		if name == nil {
			return ""
		}
		return *name
	}
	for _, b := range fenced {
		all[b.NodeID] = predict.Broker{ID: b.NodeID, Rack: rack(b.Rack), Fenced: true, Down: true}
	}
	for _, b := range up {
		all[b.NodeID] = predict.Broker{ID: b.NodeID, Rack: rack(b.Rack)}
	}
	brokers := make([]predict.Broker, 0, len(all))
	for _, id := range wire.SortedKeys(all) {
		brokers = append(brokers, all[id])
	}
	return brokers
}

func electionRowID(p predict.Partition) rpc.PartitionID {
	return rpc.PartitionID{Topic: p.Topic, Partition: p.Partition}
}

// electionRow converts a partition. FailedReplicas has all offline replicas until [configured].
func electionRow(row Partition) predict.Partition {
	p := predict.Partition{
		Topic: row.Topic, Partition: row.Partition, Replicas: row.Replicas, Leader: predict.NoLeader,
		ISR: row.ISR, ELR: row.ELR, LastKnownELR: row.LastKnownELR, FailedReplicas: row.OfflineReplicas,
	}
	if row.Leader != nil {
		p.Leader = *row.Leader
	}
	return p
}

// configured completes an electionRow with its topic's configuration and the live brokers.
func configured(p predict.Partition, configs rpc.TopicConfigs, up map[int32]bool) predict.Partition {
	if minISR, ok := configs.Number(p.Topic, rpc.MinISRName); ok {
		p.MinISR = int(minISR)
	}
	unclean, _ := configs.Value(p.Topic, uncleanName)
	p.Unclean = unclean == "true"
	offline := p.FailedReplicas
	p.FailedReplicas = nil
	for _, id := range offline {
		// An offline replica on a live broker means a failed disk.
		if up[id] {
			p.FailedReplicas = append(p.FailedReplicas, id)
		}
	}
	return p
}

// placeGroups maps groups to their partitions of __consumer_offsets, and returns a problem for
// those whose partition was not read. The modulus comes from topic, because an incomplete rows
// would misplace every group.
func placeGroups(names []string, topic *rpc.OffsetsTopic, rows []predict.Partition) ([]predict.Group, *Problem) {
	if topic.Modulus == nil && len(names) > 0 {
		return nil, &Problem{
			Code: topic.Problem.Code, Target: rpc.OffsetsTopicName, Cause: topic.Problem.Cause,
			Message: fmt.Sprintf("cannot predict the coordinators of %d groups: %s", len(names), topic.Problem.Message),
		}
	}
	read := map[int32]bool{}
	for _, row := range rows {
		if row.Topic == rpc.OffsetsTopicName {
			read[row.Partition] = true
		}
	}
	var placed []predict.Group
	var lost []string
	for _, name := range names {
		if partition := *topic.PartitionOf(name); read[partition] {
			placed = append(placed, predict.Group{Name: name, Partition: partition})
		} else {
			lost = append(lost, name)
		}
	}
	if len(lost) == 0 {
		return placed, nil
	}
	return placed, &Problem{
		Code: CodeRequestFailed, Target: rpc.OffsetsTopicName,
		Message: fmt.Sprintf("cannot predict the coordinators of %d groups, %s: their partitions of %s were not read", len(lost), problem.FewOf(lost), rpc.OffsetsTopicName),
	}
}

const (
	// voterSilence is how long a voter may go without fetching from the active controller
	// before it counts as down.
	voterSilence = 10 * time.Second
	// fetchSilence is the same limit for a voter whose broker is fenced. A follower fetches at
	// least every 500 ms, and starts an election after 2 s without a response
	// (controller.quorum.fetch.timeout.ms).
	fetchSilence = 2 * time.Second
	// fetchPause is the poll interval for such a voter.
	fetchPause = 200 * time.Millisecond
)

// voters decides from the last fetch times which voters are up. The times come from the active
// controller's clock, so the latest of them serves as the current time.
//
// A combined node can vote while its broker is fenced, as during startup or while its heartbeats
// fail. But it may also have died right after a recent fetch, so it counts as up only once it
// fetches again.
func (in *Inspector) voters(ctx context.Context, servers []kmsg.MetadataResponseBroker, quorum *rpc.QuorumPartition, brokers []predict.Broker) []predict.Voter {
	isFenced := func(id int32) bool {
		return slices.ContainsFunc(brokers, func(b predict.Broker) bool { return b.ID == id && b.Down })
	}
	voters := make([]predict.Voter, 0, len(quorum.CurrentVoters))
	first := map[int32]int64{} // last fetch time of the voters to observe
	for _, v := range quorum.CurrentVoters {
		silence, known := quorum.Silence(v.ReplicaID)
		voter := predict.Voter{ID: v.ReplicaID, Down: known && silence > voterSilence.Milliseconds()}
		switch {
		case v.ReplicaID == quorum.LeaderID:
			voter.Down = false
		case isFenced(v.ReplicaID):
			voter.Down = true
			if known && silence <= fetchSilence.Milliseconds() {
				first[v.ReplicaID] = v.LastFetchTimestamp
			}
		}
		voters = append(voters, voter)
	}
	alive := in.awaitFetches(ctx, servers, quorum.LeaderEpoch, first)
	for i := range voters {
		voters[i].Down = voters[i].Down && !alive[voters[i].ID]
	}
	slices.SortFunc(voters, func(a, b predict.Voter) int { return int(a.ID) - int(b.ID) })
	return voters
}

// awaitFetches polls the quorum until each voter in first has fetched again or exceeded
// fetchSilence, and returns those that fetched. first has their last known fetch times.
func (in *Inspector) awaitFetches(ctx context.Context, servers []kmsg.MetadataResponseBroker, epoch int32, first map[int32]int64) map[int32]bool {
	alive := map[int32]bool{}
	ctx, cancel := context.WithTimeout(ctx, 2*fetchSilence)
	defer cancel()
	for len(first) > 0 && xtime.Sleep(ctx, fetchPause) {
		quorum, err := in.cluster.DescribeQuorum(ctx, servers)
		if err != nil {
			continue // retry until the timeout
		}
		for id, was := range first {
			silence, known := quorum.Silence(id)
			switch {
			case id == quorum.LeaderID, known && quorum.LeaderEpoch == epoch && quorum.Fetched(id) > was:
				alive[id] = true
				delete(first, id)
			case known && silence > fetchSilence.Milliseconds():
				delete(first, id)
			case quorum.LeaderEpoch != epoch: // a new controller has a different clock
				first[id] = quorum.Fetched(id)
			}
		}
		epoch = quorum.LeaderEpoch
	}
	return alive
}

// observersFrom returns the non-voting controllers: quorum observers that are not brokers.
func observersFrom(quorum *rpc.QuorumPartition, brokers []predict.Broker) []int32 {
	var ids []int32
	for _, o := range quorum.Observers {
		if !slices.ContainsFunc(brokers, func(b predict.Broker) bool { return b.ID == o.ReplicaID }) {
			ids = append(ids, o.ReplicaID)
		}
	}
	slices.Sort(ids)
	return ids
}
