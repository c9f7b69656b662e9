package emulator

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// idleInterval is how often a controller appends to the metadata log of an idle cluster
// (metadata.max.idle.interval.ms).
const idleInterval = 500 * time.Millisecond

// advertiseQuorum adds DescribeQuorum, which kfake lacks, and makes the quorum a static one.
func advertiseQuorum(response *kmsg.ApiVersionsResponse) {
	key := kmsg.NewApiVersionsResponseApiKey()
	key.ApiKey, key.MaxVersion = int16(kmsg.DescribeQuorum), 2
	response.ApiKeys = append(response.ApiKeys, key)
	response.FinalizedFeatures = slices.DeleteFunc(response.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "kraft.version"
	})
}

// describeQuorum reports every running voter as caught up, and the others as of when they stopped.
func (c *Cluster) describeQuorum(request *kmsg.DescribeQuorumRequest) kmsg.Response {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	logEnd := func(at time.Time) int64 { return 1 + int64(at.Sub(c.started)/idleInterval) }
	quorum := kmsg.NewDescribeQuorumResponseTopicPartition()
	quorum.LeaderID = c.metadata.Controller
	quorum.LeaderEpoch = c.metadata.ControllerEpoch
	quorum.HighWatermark = logEnd(now)
	for _, id := range c.brokers {
		fetched, stopped := c.stopped[id]
		if !stopped {
			fetched = now
		}
		voter := kmsg.NewDescribeQuorumResponseTopicPartitionReplicaState()
		voter.ReplicaID, voter.LogEndOffset = id, logEnd(fetched)
		voter.LastFetchTimestamp, voter.LastCaughtUpTimestamp = fetched.UnixMilli(), fetched.UnixMilli()
		quorum.CurrentVoters = append(quorum.CurrentVoters, voter)
	}
	topic := kmsg.NewDescribeQuorumResponseTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, quorum)
	response := request.ResponseKind().(*kmsg.DescribeQuorumResponse)
	response.Topics = append(response.Topics, topic)
	return response
}
