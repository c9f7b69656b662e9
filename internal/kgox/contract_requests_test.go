package kgox_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/testutil/kafkatest"
)

// Relied on by Connect.
func TestKgoSetsARequestsVersionBetweenTheHandshakeAndTheWrite(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
		link := cluster.NewLink(t)
		seed := cluster.NewClient(t, kgo.Dialer(link.Dial)).SeedBrokers()[0]
		for range 2 {
			if err := kgox.Connect(t.Context(), seed, kmsg.Metadata); err != nil {
				t.Fatal(err)
			}
		}
		if c := link.Counts(); c.Dials != 1 || c.Total() != c.Requests[kmsg.ApiVersions] {
			t.Errorf("got %v, want one dial and only its handshake", c)
		}
		link.Close()
		if err := kgox.Connect(t.Context(), cluster.NewClient(t, kgo.Dialer(link.Dial)).SeedBrokers()[0], kmsg.Metadata); err == nil {
			t.Error("got no error without a network, want that of the dial")
		}
	})
}

// Relied on by SeedNode.
func TestKgoNumbersSeedsFromTheLowestID(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		client := kafkatest.NewCluster(t, kfake.NumBrokers(2)).NewClient(t)
		var names []string
		for _, node := range kgox.SeedNodes(client) {
			names = append(names, kgo.NodeName(node))
			if _, err := client.Broker(int(node)).Request(t.Context(), kgox.VersionsRequest(client)); err != nil {
				t.Errorf("%s: got %v, want a response", kgo.NodeName(node), err)
			}
		}
		if want := []string{"seed_0", "seed_1"}; !slices.Equal(names, want) {
			t.Errorf("got %q, want %q", names, want)
		}
	})
}

// Relied on by CachedMetadata.
func TestKgoReturnsCachedMetadataWithoutARequestDespiteACanceledContext(t *testing.T) {
	kafkatest.InVirtualTime(t, func(t *testing.T) {
		cluster := kafkatest.NewCluster(t, kfake.NumBrokers(2), kfake.SeedTopics(1, "t", "other"))
		link := cluster.NewLink(t)
		client := cluster.NewClient(t, kgo.Dialer(link.Dial), kgo.ConsumeTopics("t"))
		time.Sleep(time.Minute)
		before := link.Counts().Requests[kmsg.Metadata]
		if got := kgox.CachedMetadata(client, "t"); got == nil || len(got.Brokers) != 2 || got.Topics[0].TopicID != cluster.TopicInfo("t").TopicID {
			t.Errorf("got %+v, want both brokers and the topic's ID", got)
		}
		got := kgox.CachedMetadata(client, "other")
		time.Sleep(time.Second)
		if got != nil || link.Counts().Requests[kmsg.Metadata] != before {
			t.Errorf("got %+v and %v for a topic that is not cached, want nil and no request", got, link.Counts())
		}
	})
}
