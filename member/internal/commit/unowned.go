package commit

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/membership"
)

// CommitStarts commits the start offsets of partitions that no member owns in the given generation. They are marked
// as guesses, because transact.Run may know better ones.
func (c *Committer) CommitStarts(ctx context.Context, as membership.Identity, topic string, offsets map[int32]int64) error {
	at := memberbytes.TopicOffset{Cluster: kgox.ClusterID(c.client), TopicID: c.cfg.Channel.TopicID(topic)}
	numbers := slices.Sorted(maps.Keys(offsets))
	for len(numbers) > 0 {
		b := batch{req: c.requestAs(as)}
		for len(numbers) > 0 {
			at.Offset = offsets[numbers[0]]
			metadata := c.metadataPrefix(as.Member).WithGuess(at.Offset).WithTopicID(at)
			if !b.add(kgox.TP(topic, numbers[0]), at.TopicID, kgo.EpochOffset{Epoch: -1, Offset: at.Offset}, string(metadata)) {
				break
			}
			numbers = numbers[1:]
		}
		c.cfg.Annotate(b.req)
		resp, err := b.req.RequestWith(ctx, c.cfg.Channel.Coordinator(channel.Normal))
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
