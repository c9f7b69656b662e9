package inspect

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/ask"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/predict"
	"github.com/groupkit/groupkit/inspect/problem"
)

const (
	elrFeature  = "eligible.leader.replicas.version"
	uncleanName = "unclean.leader.election.enable"
	// mostReplicas bounds the replicas of a partition. Kafka's only limit is the number of
	// brokers.
	mostReplicas = 1000
)

// ElectionState reads everything that elections depend on, for [predict.Run]: brokers,
// including those that are down, the quorum, every partition with its topic's configuration,
// and the names of all groups. To predict several things, read once.
//
// It takes DESCRIBE on the cluster for the quorum, on each topic and on each group, and
// DESCRIBE_CONFIGS on each topic. Without the latter, predictions assume that
// min.insync.replicas is 1 and that unclean elections are off, with a warning. Brokers
// silently leave out topics and groups that may not be seen. If the quorum is not known,
// predictions assume that it keeps its majority.
//
// Partitions that are being reassigned get the warning [CodeReassigning], because predictions
// do not include the end of a reassignment.
//
// With ZooKeeper there is no quorum. That is an error with [CodeUnsupported], and predictions
// leave the controller out. They include the leaders of partitions, which such brokers elect
// by the same rules, without eligible leaders (PartitionLeaderElectionAlgorithms).
//
// Three things are not in the metadata:
//
//   - whether a broker that is down stopped cleanly. It counts as crashed.
//   - whether a voter is up. It counts as down if it has not fetched for 10 s. A fenced broker
//     is down, but its node may vote, for example while it starts. Such a voter is watched for
//     up to 2 s, and counts as up if it fetches.
//   - the controller's own configuration. It is assumed to equal that of the broker that
//     answers.
//
// KRaft before Kafka 3.9 ignores unclean.leader.election.enable. Unclean elections are then off
// in the result, with the warning [CodeUnsupported].
//
// The error is set if the partitions cannot be read.
func (in *Inspector) ElectionState(ctx context.Context) (Answer[predict.Cluster], error) {
	answer := newAnswer[predict.Cluster]()
	metadata, err := in.cluster.Metadata(ctx, []string{ask.OffsetsTopicName})
	if err != nil {
		return answer.fail(problem.UnreachableCluster(in.client, err))
	}
	answer.ClusterID = metadata.ClusterID

	// The parts are read next to each other. Each writes what is its own.
	var (
		parts      sync.WaitGroup
		table      *partitionTable
		tableErr   error
		configs    ask.TopicConfigs
		quorum     *ask.QuorumPartition
		quorumErr  error
		fenced     []kmsg.DescribeClusterResponseBroker
		fencedErr  error
		elr        bool
		featureErr error
		groups     ask.Listing
		moving     map[ask.PartitionID][]int32
		movingErr  error
	)
	reading, cancel := ask.Step(ctx, 0.9)
	defer cancel()
	parts.Go(func() {
		if table, tableErr = in.partitions(reading, racksOf(metadata.Brokers), nil); tableErr == nil {
			configs = in.cluster.TopicConfigs(reading, topicsOf(table.rows), ask.MinISRName, uncleanName)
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
	answer.warn(configs.Problems("so predictions take min.insync.replicas for 1 and unclean election for not allowed there")...)
	if quorumErr != nil {
		p := in.quorumProblem(ctx, quorumErr)
		if p.Code == CodeUnsupported {
			p.Message += "; predictions tell of the partitions and coordinators, and leave the controller out"
		} else {
			p.Message += "; predictions take the majority of the controllers for granted"
		}
		answer.missing(p)
	}
	if fencedErr != nil {
		answer.warn(problem.From(fencedErr, problem.Cluster, "find out the brokers that are down by DescribeCluster", "DESCRIBE on the cluster"))
	}
	if featureErr != nil {
		answer.warn(problem.From(featureErr, problem.Cluster, "find out whether eligible leader replicas (KIP-966) are on; predictions take them to be if a partition has any", "none"))
	}
	for _, p := range groups.Problems {
		if p.Code == CodeUnreachable || p.Code == CodeTimeout {
			p.Message += "; predictions take it for up, as the controller does so far"
		}
		answer.missing(p)
	}
	switch {
	case movingErr != nil:
		answer.warn(problem.From(movingErr, problem.Cluster, "find out whether partitions are being reassigned", "DESCRIBE on the cluster"))
	case len(moving) > 0:
		var names []string
		for p := range moving {
			names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
		}
		slices.Sort(names)
		answer.warn(Problem{
			Code: CodeReassigning, Target: problem.Cluster,
			Message: fmt.Sprintf("partitions are being reassigned: %s; predictions take their replicas as they are at present", problem.FewOf(names)),
		})
	}

	c := &answer.Data
	c.Brokers = brokersFrom(metadata.Brokers, fenced, table.rows)
	up := make(map[int32]bool, len(metadata.Brokers))
	for _, b := range metadata.Brokers {
		up[b.NodeID] = true
	}
	c.Partitions = make([]predict.Partition, 0, len(table.rows))
	for _, row := range table.rows {
		if len(row.Replicas) > mostReplicas || len(row.ISR) > mostReplicas || len(row.ELR) > mostReplicas {
			target := fmt.Sprintf("%s-%d", row.Topic, row.Partition)
			answer.missing(Problem{Code: CodeRequestFailed, Target: target, Message: fmt.Sprintf("the broker tells of more than %d replicas of %s, so it is left out of predictions", mostReplicas, target)})
			continue
		}
		c.Partitions = append(c.Partitions, electionRow(row, configs, up))
		elr = elr || featureErr != nil && len(row.ELR)+len(row.LastKnownELR) > 0
	}
	c.ELR = elr
	if slices.ContainsFunc(c.Partitions, func(p predict.Partition) bool { return p.MinISR > len(p.Replicas) }) {
		c.StrictMinISR = len(in.cluster.StrictMinISR(ctx, ask.NodesOf(metadata.Brokers))) > 0
	}
	answer.warn(in.ignoredUnclean(reading, c.Partitions)...)
	if quorum != nil {
		c.Controller = wire.Known(quorum.LeaderID)
		c.Voters = in.voters(reading, metadata.Brokers, quorum, c.Brokers)
		c.Observers = observersFrom(quorum, c.Brokers)
	}
	offsets := ask.OffsetsTopicFrom(metadata)
	in.cluster.TellConcealed(ctx, offsets, groups)
	names := wire.SortedKeys(groups.Groups)
	if len(names) > 0 {
		answer.warn(in.cluster.Place(ctx, offsets, names...)...)
	}
	found, lost := placeGroups(names, offsets, c.Partitions)
	c.Groups = found
	if lost != nil {
		answer.missing(*lost)
	}
	return answer, nil
}

// ignoredUnclean marks partitions as not allowing unclean elections if the controllers do not
// hold them, whatever the configuration says.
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
		Message: "the controllers ignore unclean.leader.election.enable, as KRaft does before Kafka 3.9: a partition without a replica in sync has no leader until one is back, or until an unclean election is requested",
	}}
}

// brokersFrom returns all brokers that any answer has, by ID.
func brokersFrom(up []kmsg.MetadataResponseBroker, fenced []kmsg.DescribeClusterResponseBroker, rows []Partition) []predict.Broker {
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

func electionRow(row Partition, configs ask.TopicConfigs, up map[int32]bool) predict.Partition {
	p := predict.Partition{
		Topic: row.Topic, Partition: row.Partition, Replicas: row.Replicas, Leader: predict.NoLeader,
		ISR: row.ISR, ELR: row.ELR, LastKnownELR: row.LastKnownELR,
	}
	if row.Leader != nil {
		p.Leader = *row.Leader
	}
	if least, ok := configs.Number(row.Topic, ask.MinISRName); ok {
		p.MinISR = int(least)
	}
	unclean, _ := configs.Value(row.Topic, uncleanName)
	p.Unclean = unclean == "true"
	for _, id := range row.OfflineReplicas {
		// Of a broker that is up, it is the disk that failed.
		if up[id] {
			p.FailedReplicas = append(p.FailedReplicas, id)
		}
	}
	return p
}

// placeGroups finds the partition of __consumer_offsets of each group, and returns a problem
// for those that have none. The number of partitions does not come from rows: some may be
// missing there, and then all groups would be placed wrongly.
func placeGroups(names []string, topic *ask.OffsetsTopic, rows []predict.Partition) ([]predict.Group, *Problem) {
	if topic.Modulus == nil && len(names) > 0 {
		return nil, &Problem{
			Code: topic.Problem.Code, Target: ask.OffsetsTopicName, Cause: topic.Problem.Cause,
			Message: fmt.Sprintf("cannot predict the coordinators of %d groups: %s", len(names), topic.Problem.Message),
		}
	}
	read := map[int32]bool{}
	for _, row := range rows {
		if row.Topic == ask.OffsetsTopicName {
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
		Code: CodeRequestFailed, Target: ask.OffsetsTopicName,
		Message: fmt.Sprintf("cannot predict the coordinators of %d groups, %s: their partitions of %s were not read", len(lost), problem.FewOf(lost), ask.OffsetsTopicName),
	}
}

const (
	// voterSilence is how long a voter may go without fetching from the active controller
	// before it counts as down.
	voterSilence = 10 * time.Second
	// fetchSilence is the same for a voter whose broker is out of service. A follower fetches
	// at least every half second. After 2 s without an answer
	// (controller.quorum.fetch.timeout.ms) it calls an election.
	fetchSilence = 2 * time.Second
	// fetchPause is the time between two looks at such a voter.
	fetchPause = 200 * time.Millisecond
)

// voters decides which voters are up, by when they fetched last. These times are by the active
// controller's clock, and "now" is the newest of them.
//
// A node that is both broker and voter is one process. But its broker may be out of service
// (fenced) while it votes: a starting node votes long before it serves, and one whose
// heartbeats fail goes on voting. If it has just fetched, it may also have ended since, so it
// is watched until it fetches again.
func (in *Inspector) voters(ctx context.Context, servers []kmsg.MetadataResponseBroker, quorum *ask.QuorumPartition, brokers []predict.Broker) []predict.Voter {
	outOfService := func(id int32) bool {
		return slices.ContainsFunc(brokers, func(b predict.Broker) bool { return b.ID == id && b.Down })
	}
	voters := make([]predict.Voter, 0, len(quorum.CurrentVoters))
	first := map[int32]int64{} // when those to be watched had fetched last
	for _, v := range quorum.CurrentVoters {
		silence, told := quorum.Silence(v.ReplicaID)
		voter := predict.Voter{ID: v.ReplicaID, Down: told && silence > voterSilence.Milliseconds()}
		switch {
		case v.ReplicaID == quorum.LeaderID:
			voter.Down = false
		case outOfService(v.ReplicaID):
			voter.Down = true
			if told && silence <= fetchSilence.Milliseconds() {
				first[v.ReplicaID] = v.LastFetchTimestamp
			}
		}
		voters = append(voters, voter)
	}
	alive := in.seenToFetch(ctx, servers, quorum.LeaderEpoch, first)
	for i := range voters {
		voters[i].Down = voters[i].Down && !alive[voters[i].ID]
	}
	slices.SortFunc(voters, func(a, b predict.Voter) int { return int(a.ID) - int(b.ID) })
	return voters
}

// seenToFetch watches voters until each has fetched again or been silent for too long, and
// returns those that fetched. first has the time of their last fetch.
func (in *Inspector) seenToFetch(ctx context.Context, servers []kmsg.MetadataResponseBroker, epoch int32, first map[int32]int64) map[int32]bool {
	alive := map[int32]bool{}
	ctx, cancel := context.WithTimeout(ctx, 2*fetchSilence)
	defer cancel()
	for len(first) > 0 && ask.Pause(ctx, fetchPause) {
		quorum, err := in.cluster.DescribeQuorum(ctx, servers)
		if err != nil {
			continue // until the time is over
		}
		for id, was := range first {
			silence, told := quorum.Silence(id)
			switch {
			case id == quorum.LeaderID, told && quorum.LeaderEpoch == epoch && quorum.Fetched(id) > was:
				alive[id] = true
				delete(first, id)
			case told && silence > fetchSilence.Milliseconds():
				delete(first, id)
			case quorum.LeaderEpoch != epoch: // by another clock
				first[id] = quorum.Fetched(id)
			}
		}
		epoch = quorum.LeaderEpoch
	}
	return alive
}

// observersFrom returns the controllers that do not vote: observers of the metadata that
// are no brokers.
func observersFrom(quorum *ask.QuorumPartition, brokers []predict.Broker) []int32 {
	var ids []int32
	for _, o := range quorum.Observers {
		if !slices.ContainsFunc(brokers, func(b predict.Broker) bool { return b.ID == o.ReplicaID }) {
			ids = append(ids, o.ReplicaID)
		}
	}
	slices.Sort(ids)
	return ids
}
