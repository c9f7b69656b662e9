package request

import (
	"context"
	"math"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/channel"
)

// StaleEpochs returns the commits whose leader epoch must be ignored: those without metadata that have an earlier epoch
// and an offset within the log. sarama never updates the epoch that it commits, so kgo would take a later election for
// a truncation, and go back to it. groupkit and kgo always commit metadata.
//
// A later epoch is never stale, because it reveals a leader that has lost its controller.
func StaleEpochs(ctx context.Context, ch *channel.Channel, commits ...Commit) map[kgox.TopicPartition]bool {
	foreign := make(map[kgox.TopicPartition]kgo.EpochOffset)
	var parts []kgox.TopicPartition
	for _, c := range commits {
		_, isRepeated := foreign[c.TopicPartition]
		if c.Metadata == "" && c.Offset >= 0 && c.Epoch >= 0 && !isRepeated {
			foreign[c.TopicPartition] = c.EpochOffset
			parts = append(parts, c.TopicPartition)
		}
	}
	ends := listAtLeaders(ctx, ch, parts, always(kgox.AtEnd), kgox.ReadUncommitted, ListTimeout)
	stale := make(map[kgox.TopicPartition]bool)
	for tp, committed := range foreign {
		end, listed := ends[tp]
		if !listed || end.Err != nil { // the leader is down, so an election follows
			_, last, _ := ch.Client().PartitionLeader(tp.Topic, tp.Partition)
			end.EpochOffset = kgo.EpochOffset{Epoch: last + 1, Offset: math.MaxInt64}
		}
		stale[tp] = committed.Epoch < end.Epoch && committed.Offset <= end.Offset
	}
	return stale
}
