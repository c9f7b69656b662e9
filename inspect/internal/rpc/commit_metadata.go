package rpc

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/caughtup"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// CommitsWithMetadata is like [Cluster.Commits] for one group, and keeps the whole metadata of each commit.
func (cluster *Cluster) CommitsWithMetadata(ctx context.Context, group string) (map[PartitionID]caughtup.Commit, error) {
	type result = GroupResult[map[PartitionID]caughtup.Commit]
	found := Coordinators(ctx, cluster, []string{group}, nil, func(ctx context.Context, node int32, groups []string) (map[string]result, error) {
		resp, err := One[*kmsg.OffsetFetchResponse](ctx, cluster, node, kgox.ByTopicName(CommitsRequest(groups)))
		if err != nil {
			return nil, err
		}
		return map[string]result{group: {commitsIn(resp), kerr.ErrorForCode(kgox.OffsetFetchCode(resp))}}, nil
	})[group]
	return found.Value, found.Err
}

func commitsIn(resp *kmsg.OffsetFetchResponse) map[PartitionID]caughtup.Commit {
	commits := map[PartitionID]caughtup.Commit{}
	add := func(topic string, p kmsg.OffsetFetchResponseGroupTopicPartition) {
		commits[topicpart.Of(topic, p.Partition)] = caughtup.Commit{
			EpochOffset: kgo.EpochOffset{Epoch: p.LeaderEpoch, Offset: p.Offset},
			Metadata:    memberbytes.OffsetMetadataOf(p.Metadata),
			Err:         kerr.ErrorForCode(p.ErrorCode),
		}
	}
	for _, g := range resp.Groups {
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				add(t.Topic, p)
			}
		}
	}
	for _, t := range resp.Topics { // before Kafka 3.0
		for _, p := range t.Partitions {
			add(t.Topic, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
	}
	return commits
}
