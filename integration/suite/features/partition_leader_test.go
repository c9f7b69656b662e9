package features

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// topicIsNotCreated inspects a missing topic on a cluster with auto.create.topics.enable.
func topicIsNotCreated(t *testing.T, c *cluster.Cluster) {
	missing := harness.UniqueName(t, "missing")
	client := harness.NewClient(t, c)
	for range 3 {
		answer, err := inspect.New(client).Partitions(t.Context(), missing)
		if err != nil || len(answer.Data) > 0 || len(answer.Errors) != 1 || answer.Errors[0].Code != inspect.CodeTopicNotFound {
			t.Fatalf("got %v, %+v; want topic not found", err, answer)
		}
	}
	topics, err := kadm.NewClient(client).ListTopics(t.Context())
	if err != nil || topics.Has(missing) {
		t.Errorf("got error %v and topics %v, want the topic not to be created", err, topics.Names())
	}
}

// leadersOfAll is LeadersOf for every broker's own metadata. All brokers must be running.
func leadersOfAll(t *testing.T, c *cluster.Cluster, topic string, wanted func([]inspect.Partition) bool) (rows []inspect.Partition) {
	t.Helper()
	for _, id := range c.NodeIDs() {
		rows = harness.LeadersOf(t, inspect.New(harness.NewClient(t, c, onlyNode(c, id)...)), topic, wanted)
	}
	return rows
}

// onlyNode returns options that send all requests to one node.
func onlyNode(c *cluster.Cluster, id int32) []kgo.Opt {
	address, dialer := c.Address(id), net.Dialer{Timeout: 2 * time.Second}
	// From ApiVersions v5 the client names the node that it expects, and other nodes reject it
	// (KIP-1242).
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.ApiVersions), 4)
	return []kgo.Opt{kgo.MaxVersions(versions), kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dialer.DialContext(ctx, network, address)
	})}
}

func partitionOf(t *testing.T, in *inspect.Inspector, topic string, partition int32) inspect.Partition {
	t.Helper()
	rows := harness.LeadersOf(t, in, topic, func(rows []inspect.Partition) bool { return int(partition) < len(rows) })
	return rows[partition]
}
