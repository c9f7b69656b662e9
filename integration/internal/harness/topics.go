package harness

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
)

// NewClient returns a client that is closed when the test ends.
func NewClient(t *testing.T, c *cluster.Cluster, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	// A broker may not know a new topic yet, so producers retry.
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.Seeds()...), kgo.UnknownTopicRetries(-1)}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

var names atomic.Int64

// UniqueName returns a name that is unique across tests and across runs on a reused cluster.
func UniqueName(t *testing.T, kind string) string {
	name := strings.Map(func(r rune) rune {
		switch {
		case 'a' <= r && r <= 'z', 'A' <= r && r <= 'Z', '0' <= r && r <= '9':
			return r
		}
		return '-'
	}, t.Name())
	return fmt.Sprintf("%s-%s-%d-%d", kind, name, time.Now().UnixNano(), names.Add(1))
}

// NewTopic creates a topic, waits until all brokers know it, and deletes it when the test ends.
func NewTopic(t *testing.T, c *cluster.Cluster, partitions int32) string {
	t.Helper()
	return NewTopicWith(t, c, partitions, nil)
}

// NewTopicWith is NewTopic with topic configs.
func NewTopicWith(t *testing.T, c *cluster.Cluster, partitions int32, configs map[string]string) string {
	t.Helper()
	given := make(map[string]*string, len(configs))
	for name, value := range configs {
		given[name] = &value
	}
	topic := UniqueName(t, "topic")
	admin := kadm.NewClient(NewClient(t, c))
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	if _, err := admin.CreateTopic(ctx, partitions, -1, given, topic); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) { // after a retry
		t.Fatal(err)
	}
	WaitForTopic(t, c, topic)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), Patience)
		defer cancel()
		if _, err := admin.DeleteTopic(ctx, topic); err != nil {
			t.Logf("deleting topic %s: %v", topic, err)
		}
	})
	return topic
}

// WaitForTopic waits until all running brokers know the topic.
func WaitForTopic(t testing.TB, c *cluster.Cluster, topic string) {
	t.Helper()
	if err := c.WaitTopics(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
}

// Produce writes n records with the values 0 to n-1, round-robin over all partitions.
func Produce(t *testing.T, c *cluster.Cluster, topic string, n int) {
	t.Helper()
	ProduceFrom(t, c, topic, 0, n)
}

// ProduceFrom is Produce with values that start at first.
func ProduceFrom(t *testing.T, c *cluster.Cluster, topic string, first, n int) {
	t.Helper()
	client := NewClient(t, c, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = kgo.StringRecord(fmt.Sprint(first + i))
	}
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}
