//go:build synctests

package virtualtime

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// initGlobalLock must be called outside a bubble. In franz-go 1.22.6, a client that is closed while it fetches
// its offsets takes a lock that all clients share. With the synctests tag, its first use creates a channel. If
// that happened in a bubble, a use in any other bubble would crash the process.
var initGlobalLock = sync.OnceValue(closeDuringOffsetFetch)

// closeDuringOffsetFetch joins a group on an in-memory broker, and closes the client before it applies its offsets.
func closeDuringOffsetFetch() error {
	var network kfake.VirtualNetwork
	cluster, err := kfake.NewCluster(kfake.Ports(9092), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, "t"))
	if err != nil {
		return err
	}
	defer cluster.Close()

	type offsets = map[string]map[int32]kgo.Offset
	fetched := make(chan struct{})
	reportFetch := sync.OnceFunc(func() { close(fetched) })
	awaitClose := func(ctx context.Context, start offsets) (offsets, error) {
		reportFetch()
		<-ctx.Done()
		return start, nil
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.Dialer(network.DialContext), kgo.DisableClientMetrics(),
		kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.AdjustFetchOffsetsFn(awaitClose),
	)
	if err != nil {
		return err
	}
	defer client.Close()

	select {
	case <-fetched:
		return nil
	case <-time.After(time.Minute):
		return errors.New("a client fetched no offsets from an in-memory broker within a minute")
	}
}
