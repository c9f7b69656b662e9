package rpc

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
	"github.com/groupkit/groupkit/internal/topicpart"
)

func TestFetchMayWaitLongerThanTheClientsTimeout(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "idle"))
		client := cluster.NewClient(t, kgo.RequestTimeoutOverhead(time.Second))
		req := NewFetch(kgox.ReadCommitted, 1024, 2*time.Second)
		req.Add(topicpart.Of("idle", 0), 0, 1024)
		if _, err := client.Broker(0).Request(t.Context(), req); err != nil {
			t.Errorf("got %v, want an empty response", err)
		}
	})
}
