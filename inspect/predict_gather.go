package inspect

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/rpc"
	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/inspect/predict"
)

const (
	elrFeature  = "eligible.leader.replicas.version"
	uncleanName = "unclean.leader.election.enable"
)

// electionFacts holds the responses from which [Inspector.ElectionState] is derived.
type electionFacts struct {
	live      []kmsg.MetadataResponseBroker
	fenced    []kmsg.DescribeClusterResponseBroker
	fencedErr error
	brokers   []predict.Broker // live, fenced, or only named as a replica
	outOfSync []int32          // listed, but in no ISR, as during a controlled shutdown

	table     *partitionTable[predict.Partition]
	configs   rpc.TopicConfigs
	moving    map[rpc.PartitionID][]int32
	movingErr error
	hidden    []string // topics that ACLs hide
	hiddenErr error

	elr    bool
	elrErr error
	// strictMinISR and ignoresUnclean are read only if they affect a partition.
	strictMinISR   bool
	ignoresUnclean bool

	quorum        *rpc.QuorumPartition
	quorumProblem *Problem
	followers     map[int32]followerState

	groups        rpc.Listing
	offsets       *rpc.OffsetsTopic
	groupWarnings []Problem
}

// gatherElection returns an error only if the partitions cannot be read.
func (in *Inspector) gatherElection(ctx context.Context, metadata *kmsg.MetadataResponse) (*electionFacts, error) {
	f := &electionFacts{live: metadata.Brokers, offsets: rpc.OffsetsTopicFrom(metadata)}
	reading, cancel := rpc.Step(ctx, rpc.Most)
	defer cancel()

	// Each goroutine writes only its own fields.
	var parts sync.WaitGroup
	var listedButFenced []int32
	var tableErr, quorumErr error
	partitionsRead := make(chan struct{})
	parts.Go(func() {
		defer close(partitionsRead)
		listedButFenced, tableErr = in.gatherElectionPartitions(reading, f)
	})
	parts.Go(func() { f.quorum, quorumErr = in.cluster.DescribeQuorum(reading, f.live) })
	parts.Go(func() { f.fenced, f.fencedErr = in.cluster.FencedBrokers(reading) })
	parts.Go(func() { f.elr, f.elrErr = in.cluster.HasFeature(reading, elrFeature) })
	if !in.skipGroups {
		parts.Go(func() { f.groups = in.cluster.Groups(reading, f.live, nil) })
	}
	parts.Go(func() {
		// A guarded request for configs shares this one's connection, so a busy controller would make it time out.
		if in.cluster.GuardsConfigs(reading) {
			<-partitionsRead
		}
		f.moving, f.movingErr = in.cluster.Reassignments(reading)
	})
	parts.Wait()
	if tableErr != nil {
		return nil, tableErr
	}
	f.merge(listedButFenced)

	// The remaining requests depend on those responses.
	if quorumErr != nil {
		f.quorumProblem = new(in.quorumProblem(ctx, quorumErr))
	}
	if slices.ContainsFunc(f.table.rows, func(p predict.Partition) bool { return p.MinISR > len(p.Replicas) }) {
		f.strictMinISR = len(in.cluster.StrictMinISR(ctx, rpc.NodesOf(f.live))) > 0
	}
	if slices.ContainsFunc(f.table.rows, func(p predict.Partition) bool { return p.Unclean }) {
		f.ignoresUnclean = in.cluster.IgnoresUnclean(reading)
	}
	if f.quorum != nil { // otherwise no verdict is safe anyway
		f.hidden, f.hiddenErr = in.cluster.HiddenTopics(reading, rpc.NodesOf(f.live), topicsOf(f.table.rows, electionRowID))
		f.followers, f.quorum.LeaderID = in.checkFollowers(reading, f.live, f.quorum)
	}
	in.cluster.DetectConcealed(ctx, f.offsets, f.groups)
	if len(f.groups.Groups) > 0 {
		f.groupWarnings = in.cluster.InferPlacement(ctx, f.offsets, wire.SortedKeys(f.groups.Groups)...)
	}
	return f, nil
}

// gatherElectionPartitions sets f.table, f.configs and f.outOfSync. It returns the brokers that the metadata
// lists although they are fenced.
func (in *Inspector) gatherElectionPartitions(ctx context.Context, f *electionFacts) ([]int32, error) {
	table, err := readPartitions(ctx, in, nil, electionRow, electionRowID)
	if err != nil {
		return nil, err
	}
	f.table = table
	f.configs = in.cluster.TopicConfigs(ctx, rpc.Half, topicsOf(table.rows, electionRowID), rpc.MinISRName, uncleanName)
	listed := rpc.NodesOf(f.live)
	f.outOfSync = rpc.OutOfSync(listed, slices.Values(table.rows), func(p predict.Partition) (bool, []int32, []int32) {
		return p.Leader != predict.NoLeader, p.Replicas, p.ISR
	})
	return in.cluster.ListedButFenced(ctx, listed, f.outOfSync), nil
}

// merge joins the concurrent responses into one list of brokers and one of partitions.
func (f *electionFacts) merge(listedButFenced []int32) {
	for _, node := range listedButFenced {
		isNode := func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == node }
		listed := f.live[slices.IndexFunc(f.live, isNode)]
		f.fenced = append(f.fenced, kmsg.DescribeClusterResponseBroker{NodeID: node, Rack: listed.Rack})
		f.live = slices.DeleteFunc(f.live, isNode)
		// A fenced broker coordinates no groups.
		target := fmt.Sprintf("broker %d", node)
		f.groups.Problems = slices.DeleteFunc(f.groups.Problems, func(p Problem) bool { return p.Target == target })
	}
	f.brokers = brokersFrom(f.live, f.fenced, f.table.rows)
	up := make(map[int32]bool, len(f.live))
	for _, b := range f.live {
		up[b.NodeID] = true
	}
	for i, row := range f.table.rows {
		_, row.Reassigning = f.moving[electionRowID(row)]
		f.table.rows[i] = configured(row, f.configs, up)
	}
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
