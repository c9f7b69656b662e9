package rpc

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect/internal/wire"
	"github.com/groupkit/groupkit/internal/topicpart"
)

// LogSizes returns the bytes of each replica on each broker that responds, and the first error. Nil topics
// select all. It requires DESCRIBE on the cluster, but no ACL on the topics.
func (cluster *Cluster) LogSizes(ctx context.Context, nodes []int32, topics []kmsg.DescribeLogDirsRequestTopic) (map[int32]map[PartitionID]int64, error) {
	sizes, errs := fanOut(ctx, nodes, 0, func(ctx context.Context, node int32) (map[PartitionID]int64, error) {
		req := kmsg.NewPtrDescribeLogDirsRequest()
		req.Topics = topics
		resp, err := One[*kmsg.DescribeLogDirsResponse](ctx, cluster, node, req)
		if err != nil {
			return nil, err
		}
		return sizesFrom(resp)
	})
	if len(errs) > 0 {
		return sizes, errs[wire.SortedKeys(errs)[0]]
	}
	return sizes, nil
}

func sizesFrom(resp *kmsg.DescribeLogDirsResponse) (map[PartitionID]int64, error) {
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	if len(resp.Dirs) == 0 && resp.Version < 3 {
		return nil, kerr.ClusterAuthorizationFailed // these versions have no error code
	}
	sizes := map[PartitionID]int64{}
	for _, dir := range resp.Dirs {
		for _, topic := range dir.Topics {
			for _, p := range topic.Partitions {
				if !p.IsFuture {
					sizes[topicpart.Of(topic.Topic, p.Partition)] = p.Size
				}
			}
		}
	}
	return sizes, nil
}

// HiddenTopics returns the sorted names of the topics that the brokers store, but that are not visible. Brokers
// omit unauthorized topics from metadata without a sign. It returns none if DESCRIBE is allowed on the
// wildcard, because listing every log is expensive.
func (cluster *Cluster) HiddenTopics(ctx context.Context, nodes []int32, visible []string) ([]string, error) {
	// Brokers authorize a name before they validate it, and only a wildcard ACL matches this one.
	resp, err := Any[*kmsg.MetadataResponse](ctx, cluster, func() kmsg.Request { return MetadataRequest([]string{"*"}) })
	if err != nil {
		return nil, err
	}
	isDenied := len(resp.Topics) > 0 && errors.Is(kerr.ErrorForCode(resp.Topics[0].ErrorCode), kerr.TopicAuthorizationFailed)
	if !isDenied {
		return nil, nil
	}
	sizes, err := cluster.LogSizes(ctx, nodes, nil)
	hidden := map[string]bool{}
	for _, ofBroker := range sizes {
		for p := range ofBroker {
			hidden[p.Topic] = true
		}
	}
	for _, topic := range visible {
		delete(hidden, topic)
	}
	return wire.SortedKeys(hidden), err
}
