package harness

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/integration/cluster"
)

// NextLeader restates Kafka's rule: the first replica in order that is alive and in sync.
func NextLeader(p inspect.Partition, dead int32) int32 {
	for _, replica := range p.Replicas {
		if replica != dead && slices.Contains(p.ISR, replica) {
			return replica
		}
	}
	return -1
}

// LeadersOf waits until the partitions of a topic satisfy wanted.
func LeadersOf(t *testing.T, in *inspect.Inspector, topic string, wanted func([]inspect.Partition) bool) []inspect.Partition {
	t.Helper()
	var rows []inspect.Partition
	Eventually(t, "the leaders of "+topic+" are as expected", func() (bool, string) {
		answer, err := in.Partitions(t.Context(), topic)
		if err != nil || answer.Err() != nil {
			return false, fmt.Sprint(err, answer.Err())
		}
		rows = answer.Data
		seen := ""
		for _, p := range rows {
			seen += fmt.Sprintf("[%d leader %s of %v, in sync %v] ", p.Partition, Show(p.Leader), p.Replicas, p.ISR)
		}
		return len(rows) > 0 && wanted(rows), seen
	})
	return rows
}

// AwaitBrokersDown waits until exactly the given brokers are shown as down.
func AwaitBrokersDown(t *testing.T, in *inspect.Inspector, down ...int32) {
	t.Helper()
	Eventually(t, fmt.Sprintf("the brokers %v are down", down), func() (bool, string) {
		answer, err := in.Brokers(t.Context())
		if err != nil || answer.Err() != nil || len(answer.Warnings) > 0 || len(answer.Data) != 3 {
			return false, fmt.Sprintf("%v: %+v", err, answer)
		}
		led, skew := 0, 0.0
		for i, b := range answer.Data {
			isDown := slices.Contains(down, b.ID)
			if int(b.ID) != i+1 || b.Up == isDown || b.Host == nil || b.Port == nil || b.Rack == nil || *b.Rack != fmt.Sprintf("rack-%d", b.ID) {
				return false, fmt.Sprintf("broker %+v", b)
			}
			leadsWhileDown := isDown && *b.Leads != 0
			if isDown != (b.Skew == nil) || leadsWhileDown || *b.Replicas == 0 || *b.Preferred == 0 {
				return false, fmt.Sprintf("broker %d, down: %v, leads %d, holds %d, skew %v", b.ID, isDown, *b.Leads, *b.Replicas, b.Skew)
			}
			led += *b.Leads
			if b.Skew != nil {
				skew += *b.Skew
			}
		}
		return led >= 5 && math.Abs(skew) <= 1e-9, fmt.Sprintf("%d partitions are led, and the skews sum up to %v", led, skew)
	})
}

// NewPlacedTopic creates a topic with the given replica assignment.
func NewPlacedTopic(t *testing.T, c *cluster.Cluster, placement [][]int32) string {
	t.Helper()
	name := UniqueName(t, "topic")
	CreatePlacedTopic(t, c, name, placement)
	return name
}

// CreatePlacedTopic is NewPlacedTopic with a given name.
func CreatePlacedTopic(t *testing.T, c *cluster.Cluster, name string, placement [][]int32) {
	t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 30_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic = name
	topic.NumPartitions, topic.ReplicationFactor = -1, -1
	for i, replicas := range placement {
		assignment := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		assignment.Partition, assignment.Replicas = int32(i), replicas
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	}
	req.Topics = append(req.Topics, topic)
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	resp, err := req.RequestWith(ctx, NewClient(t, c))
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
		t.Fatal(err)
	}
	WaitForTopic(t, c, name)
}

// Uncached returns a context that makes kadm bypass its metadata cache.
func Uncached(t *testing.T) context.Context { return kadm.WithAuthorizedOps(t.Context()) }
