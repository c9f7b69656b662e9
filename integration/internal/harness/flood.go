package harness

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
)

// FloodBatch is the number of commits in each request of Flood.
const FloodBatch = 1000

// Neighbor returns a group that shares the given group's partition, if the partition count of __consumer_offsets
// divides 50.
func Neighbor(group string) string {
	for i := 0; ; i++ {
		name := fmt.Sprintf("%s-neighbor-%d", group, i)
		if inspect.OffsetsPartition(name, 50) == inspect.OffsetsPartition(group, 50) {
			return name
		}
	}
}

// CommitByName is a commit of a version that names its topics, instead of giving their IDs.
type CommitByName struct{ *kmsg.OffsetCommitRequest }

// MaxVersion implements kmsg.Request.
func (CommitByName) MaxVersion() int16 { return 9 }

// Flood writes at least n commits of a group without members to __consumer_offsets. Each commits offset 0 of
// partition 0, which a request may repeat.
func Flood(t *testing.T, c *cluster.Cluster, group, topic string, n int) {
	t.Helper()
	client := NewClient(t, c)
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: topic}}
	for range FloodBatch {
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, kmsg.NewOffsetCommitRequestTopicPartition())
	}
	for written := 0; written < n; written += FloodBatch {
		Eventually(t, "the commits of "+group+" are written", func() (bool, string) {
			coordinator := kadm.NewClient(client).FindGroupCoordinators(t.Context(), group)[group]
			if coordinator.Err != nil {
				return false, coordinator.Err.Error()
			}
			resp, err := client.Broker(int(coordinator.NodeID)).Request(t.Context(), CommitByName{req})
			if err == nil {
				err = kerr.ErrorForCode(resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
			}
			return err == nil, fmt.Sprint(err)
		})
	}
}
