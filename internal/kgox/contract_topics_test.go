package kgox_test

// Contracts with kgo about deleted and recreated topics. See contract_group_test.go.

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

type partitionedFlag struct{ atomic.Bool }

func (f *partitionedFlag) OnProduceRecordPartitioned(*kgo.Record, int32) { f.Store(true) }

// purge.Hook tells kgo's own UNKNOWN_TOPIC_ID from a broker's in this way.
func TestKgoRefusesARecreatedTopicBeforePartitioning(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		var partitioned partitionedFlag
		cluster := kafkatest.NewCluster(t, kfake.SeedTopics(1, "t"))
		client := cluster.NewClient(t, kgo.WithHooks(&partitioned), kgo.UnknownTopicRetries(0))
		check := func(when string, wantErr error, wantPartitioned bool) {
			t.Helper()
			err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr()
			if got := partitioned.Swap(false); !errors.Is(err, wantErr) || got != wantPartitioned {
				t.Errorf("%s: got %v and partitioned %t, want %v and %t", when, err, got, wantErr, wantPartitioned)
			}
		}
		cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.UnknownTopicID})
		check("outdated broker", kerr.UnknownTopicID, true)
		check("current broker", nil, true)

		if err := errors.Join(cluster.DeleteTopic("t"), cluster.CreateTopic("t", 1, nil)); err != nil {
			t.Fatal(err)
		}
		client.ForceMetadataRefresh()
		time.Sleep(time.Second)
		check("recreated", kerr.UnknownTopicID, false)
		client.PurgeTopicsFromProducing("t")
		check("purged", nil, true)
	})
}

// kgox.TopicError and kgox.IsPurged rely on this.
func TestKgoReportsADeletedTopicAndItsPurge(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.SeedTopics(1, "t"))
		client := cluster.NewClient(t, kgo.UnknownTopicRetries(-1))
		written := client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr()
		if err := errors.Join(written, kgox.TopicError(client, "t"), cluster.DeleteTopic("t")); err != nil {
			t.Fatal(err)
		}
		result := make(chan error, 1)
		client.Produce(t.Context(), &kgo.Record{Topic: "t"}, func(_ *kgo.Record, err error) { result <- err })
		time.Sleep(10 * time.Second)
		if err := kgox.TopicError(client, "t"); !errors.Is(err, kerr.UnknownTopicOrPartition) {
			t.Errorf("got %v for the topic, want UNKNOWN_TOPIC_OR_PARTITION", err)
		}
		client.PurgeTopicsFromProducing("t")
		if err := <-result; !kgox.IsPurged(err) {
			t.Errorf("got %v for the record, want the error of a purge", err)
		}
	})
}
