package commit

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/membership"
)

// maxStarts keeps a commit of start offsets within kgox.MaxCommitBytes, unless its names have hundreds of characters.
const maxStarts = 500

// CommitStarts commits the start offsets of partitions that no member owns in the given generation. They are marked
// as guesses, because transact.Run may know better ones.
func (c *Committer) CommitStarts(ctx context.Context, as membership.Identity, topic string, offsets map[int32]int64) error {
	at := memberbytes.TopicOffset{Cluster: kgox.ClusterID(c.client), TopicID: c.cfg.Channel.TopicID(topic)}
	for numbers := range slices.Chunk(slices.Sorted(maps.Keys(offsets)), maxStarts) {
		starts := kmsg.OffsetCommitRequestTopic{Topic: topic, TopicID: at.TopicID}
		for _, number := range numbers {
			at.Offset = offsets[number]
			metadata := c.metadataPrefix(as.Member).WithGuess(at.Offset).WithTopicID(at)
			starts.Partitions = append(starts.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: number, Offset: at.Offset, LeaderEpoch: -1, Metadata: new(string(metadata))})
		}
		req := c.requestAs(as)
		req.Topics = append(req.Topics, starts)
		c.cfg.Annotate(req)
		resp, err := req.RequestWith(ctx, c.cfg.Channel.Coordinator(channel.Normal))
		if err == nil {
			err = firstError(resp)
		}
		if err != nil {
			return fmt.Errorf("topic %q: %w", topic, err)
		}
	}
	return nil
}

func firstError(resp *kmsg.OffsetCommitResponse) error {
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}
