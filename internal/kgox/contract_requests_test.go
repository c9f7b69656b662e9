package kgox_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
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

// Relied on by inspect, whose methods call the client directly, and promise to return when their context is done.
func TestKgoEndsARequestWithItsContextDuringTheHandshake(t *testing.T) {
	requests := map[string]func(context.Context, *kgo.Client) error{
		"to any broker": func(ctx context.Context, client *kgo.Client) error {
			_, err := client.Request(ctx, kmsg.NewPtrMetadataRequest())
			return err
		},
		"to one broker": func(ctx context.Context, client *kgo.Client) error {
			_, err := client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
			return err
		},
		"to a coordinator": func(ctx context.Context, client *kgo.Client) error {
			_, err := client.Request(ctx, &kmsg.DescribeGroupsRequest{Groups: []string{"g"}})
			return err
		},
		"to all brokers": func(ctx context.Context, client *kgo.Client) error {
			return client.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest())[0].Err
		},
	}
	for _, step := range []kmsg.Key{kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
		for name, send := range requests {
			kafkatest.InVirtualTime(t, func(t *testing.T) {
				cluster := kafkatest.NewCluster(t, kfake.NumBrokers(1))
				broker := &kafkatest.Misbehaving{Network: cluster.Dial, Key: step, Fault: kafkatest.NeverAnswers}
				broker.Begin()
				client := cluster.NewClient(t, kafkatest.NewCredentials(cluster, 0).Opts(broker.Dial)...)
				// This request holds the connection for longer than the other waits.
				go func() { _ = send(t.Context(), client) }()
				synctest.Wait()

				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				began := time.Now()
				err := send(ctx, client)
				if took := time.Since(began); err == nil || took != time.Second || broker.Hits() == 0 {
					t.Errorf("a request %s, with %d unanswered %s: got %v after %s, want an error after 1s", name, broker.Hits(), step.Name(), err, took)
				}
			})
		}
	}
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
