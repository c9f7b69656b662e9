package kgox_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/greynet"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// BumpProducerEpoch relies on this.
func TestKgoStoresEachRecordOnceAcrossEpochBumps(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		const records = 500
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
		link := cluster.NewLink(t)
		link.SetLatency(30*time.Millisecond, 0)
		var writes atomic.Int32
		link.OnRequest(func(c *greynet.Conn, key kmsg.Key) {
			if key != kmsg.Produce {
				return
			}
			if writes.Add(1)%13 == 0 { // loses the responses to the batches in flight
				c.Break()
			}
		})
		client := cluster.NewClient(t, kgo.Dialer(link.Dial), kgo.StopProducerOnDataLossDetected())
		for i := range int64(records) {
			client.Produce(t.Context(), &kgo.Record{Topic: "t"}, func(r *kgo.Record, err error) {
				if err != nil || r.Offset != i {
					t.Errorf("got offset %d and %v, want %d and nil", r.Offset, err, i)
				}
			})
			time.Sleep(20 * time.Millisecond)
			if i%10 != 0 {
				continue
			}
			if err := kgox.BumpProducerEpoch(client); err != nil {
				t.Fatal(err)
			}
		}
		err := client.Flush(t.Context())
		if stored := cluster.PartitionInfo("t", 0).HighWatermark; err != nil || stored != records {
			t.Errorf("got %d stored records and %v, want %d and nil", stored, err, records)
		}
	})
}
