package start

import (
	"context"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/channel"
	"github.com/groupkit/groupkit/member/internal/request"
)

// OffsetCallbacks returns the options that call fetched and adjust, which may be nil. Between the two, the offsets
// lose their [request.StaleEpochs]. ch returns the client's channel.
func OffsetCallbacks(ch func() *channel.Channel, fetched kgox.FetchedFunc, adjust kgox.AdjustFunc) []kgo.Opt {
	var latest atomic.Pointer[kmsg.OffsetFetchResponse] // kgo passes the metadata only to the first callback
	onFetched := kgo.OnOffsetsFetched(func(ctx context.Context, client *kgo.Client, resp *kmsg.OffsetFetchResponse) error {
		latest.Store(resp)
		if fetched == nil {
			return nil
		}
		return fetched(ctx, client, resp)
	})
	onAdjust := kgo.AdjustFetchOffsetsFn(func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		if resp := latest.Swap(nil); resp != nil {
			dropEpochs(offsets, request.StaleEpochs(ctx, ch(), request.CommitsIn(resp)...))
		}
		if adjust == nil {
			return offsets, nil
		}
		return adjust(ctx, offsets)
	})
	return []kgo.Opt{onFetched, onAdjust}
}

func dropEpochs(offsets map[string]map[int32]kgo.Offset, stale map[kgox.TopicPartition]bool) {
	for topic, partitions := range offsets {
		for number, offset := range partitions {
			if stale[kgox.TP(topic, number)] {
				partitions[number] = offset.WithEpoch(-1)
			}
		}
	}
}
