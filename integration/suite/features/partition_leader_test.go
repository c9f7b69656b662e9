package integration

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/groupkit/groupkit/inspect"
	"github.com/groupkit/groupkit/inspect/watch"
	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// nextLeader restates Kafka's rule: the first replica in order that is alive and in sync.
func nextLeader(p inspect.Partition, dead int32) int32 {
	for _, replica := range p.Replicas {
		if replica != dead && slices.Contains(p.ISR, replica) {
			return replica
		}
	}
	return -1
}

// partitionLeaderIsReplaced kills a partition leader and restarts it.
func partitionLeaderIsReplaced(t *testing.T, c *cluster.Cluster) {
	// The replica orders differ, so that "the next broker ID" or "any replica" would fail.
	const killed = 1
	placement := [][]int32{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {3, 1, 2}}
	topic := newPlacedTopic(t, c, placement)
	// With min.insync.replicas=2, the killed replica of this topic stays eligible (ELR).
	pair := newPlacedTopic(t, c, [][]int32{{2, killed}})
	// Only the killed broker has this topic.
	alone := newPlacedTopic(t, c, [][]int32{{killed}})
	client := harness.NewClient(t, c)
	in := inspect.New(client)
	ctl := buildGroupctl(t, c)
	ctl.electAll(t)
	group := groupOn(t, c, topic, killed)

	before := leadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool {
			return p.Leader == nil || *p.Leader != *p.Preferred || len(p.ISR) != 3
		})
	})
	for i, p := range before {
		if !slices.Equal(p.Replicas, placement[i]) || *p.Preferred != placement[i][0] || p.Offline || len(p.OfflineReplicas) > 0 {
			t.Fatalf("got %+v, want an online partition on %v", p, placement[i])
		}
	}
	leadersOf(t, in, pair, func(rows []inspect.Partition) bool {
		p := rows[0]
		return len(p.ISR) == 2 && !p.UnderReplicated && *p.MinISR == 2 && !*p.UnderMinISR && p.ELR != nil && len(p.ELR) == 0 && *p.Racks[0] == "rack-2"
	})
	ledBefore, err := kadm.NewClient(client).ListTopics(uncached(t), topic, pair, alone)
	if err != nil {
		t.Fatal(err)
	}
	prediction := ctl.impactOf(t, killed)
	watched := startWatch(t, c, inspect.Watched{Elections: true, Topics: []string{topic}, GroupNames: []string{group}})
	watched.await(t, "the snapshot has the partitions", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Partitions) == len(placement) })
	watched.await(t, "the snapshot has the group", func(e watch.Event) bool { return e.Snapshot != nil && len(e.Snapshot.Groups) == 1 })
	restart := kill(t, c, killed)
	next := nextLeader(before[0], killed)
	if e := watched.await(t, "another broker leads", leaderChangeOf(topic, 0, &next)); e.Leader.Cause != watch.CauseBrokerGone {
		t.Errorf("got %+v, want the cause broker gone", e.Leader)
	}
	watched.await(t, "another broker coordinates", func(e watch.Event) bool {
		return e.Coordinator != nil && e.Coordinator.Group == group && e.Coordinator.To != nil
	})
	after := leadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return p.Leader == nil || *p.Leader == killed })
	})
	for i, p := range after {
		want, epoch := *before[i].Leader, *before[i].LeaderEpoch
		if want == killed {
			want = nextLeader(before[i], killed)
			if *p.LeaderEpoch <= epoch {
				t.Errorf("partition %d: got epoch %d after a leader change, want more than %d", i, *p.LeaderEpoch, epoch)
			}
		}
		if *p.Leader != want || p.Offline {
			t.Errorf("partition %d with replicas %v: got leader %d, want %d", i, p.Replicas, *p.Leader, want)
		}
		if *p.Preferred != placement[i][0] || !slices.Equal(p.OfflineReplicas, []int32{killed}) {
			t.Errorf("partition %d: got %+v, want the same preferred leader and the killed replica offline", i, p)
		}
	}

	leadersOf(t, in, pair, func(rows []inspect.Partition) bool {
		p := rows[0]
		return slices.Equal(p.ISR, []int32{2}) && slices.Equal(p.ELR, []int32{killed}) && p.UnderReplicated && *p.UnderMinISR &&
			*p.Leader == 2 && p.Racks[1] == nil && *p.Racks[0] == "rack-2"
	})
	awaitBrokersDown(t, in, killed)
	ledAfter := ctl.checkFilters(t, topic, pair, alone)
	prediction.check(t, c, ledBefore, ledAfter, group, killed)

	restart()
	awaitBrokersDown(t, in)
	back := leadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return len(p.ISR) != 3 })
	})
	if *back[0].Leader != *after[0].Leader {
		t.Errorf("got %+v, want the restarted broker not to lead before an election", back[0])
	}
	var partitions kadm.TopicsSet
	partitions.Add(topic, 0, 1, 2, 3)
	harness.Eventually(t, "the preferred election succeeds", func() (bool, string) {
		results, err := kadm.NewClient(client).ElectLeaders(t.Context(), kadm.ElectPreferredReplica, partitions)
		if err != nil {
			return false, err.Error()
		}
		for partition, result := range results[topic] {
			if result.Err != nil && !errors.Is(result.Err, kerr.ElectionNotNeeded) {
				return false, fmt.Sprintf("partition %d: %v", partition, result.Err)
			}
		}
		return true, ""
	})
	leadersOf(t, in, topic, func(rows []inspect.Partition) bool {
		return !slices.ContainsFunc(rows, func(p inspect.Partition) bool { return p.Leader == nil || *p.Leader != *p.Preferred })
	})
}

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

// leadersOf waits until the partitions of a topic satisfy wanted.
func leadersOf(t *testing.T, in *inspect.Inspector, topic string, wanted func([]inspect.Partition) bool) []inspect.Partition {
	t.Helper()
	var rows []inspect.Partition
	harness.Eventually(t, "the leaders of "+topic+" are as expected", func() (bool, string) {
		answer, err := in.Partitions(t.Context(), topic)
		if err != nil || answer.Err() != nil {
			return false, fmt.Sprint(err, answer.Err())
		}
		rows = answer.Data
		seen := ""
		for _, p := range rows {
			seen += fmt.Sprintf("[%d leader %s of %v, in sync %v] ", p.Partition, show(p.Leader), p.Replicas, p.ISR)
		}
		return len(rows) > 0 && wanted(rows), seen
	})
	return rows
}

// leadersOfAll is leadersOf for every broker's own metadata. All brokers must be running.
func leadersOfAll(t *testing.T, c *cluster.Cluster, topic string, wanted func([]inspect.Partition) bool) (rows []inspect.Partition) {
	t.Helper()
	for _, id := range c.NodeIDs() {
		rows = leadersOf(t, inspect.New(harness.NewClient(t, c, onlyNode(c, id)...)), topic, wanted)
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

// awaitBrokersDown waits until exactly the given brokers are shown as down.
func awaitBrokersDown(t *testing.T, in *inspect.Inspector, down ...int32) {
	t.Helper()
	harness.Eventually(t, fmt.Sprintf("the brokers %v are down", down), func() (bool, string) {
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
			if isDown != (b.Skew == nil) || isDown && *b.Leads != 0 || *b.Replicas == 0 || *b.Preferred == 0 {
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

func partitionOf(t *testing.T, in *inspect.Inspector, topic string, partition int32) inspect.Partition {
	t.Helper()
	rows := leadersOf(t, in, topic, func(rows []inspect.Partition) bool { return int(partition) < len(rows) })
	return rows[partition]
}

// newPlacedTopic creates a topic with the given replica assignment.
func newPlacedTopic(t *testing.T, c *cluster.Cluster, placement [][]int32) string {
	t.Helper()
	name := harness.UniqueName(t, "topic")
	createPlacedTopic(t, c, name, placement)
	return name
}

func createPlacedTopic(t *testing.T, c *cluster.Cluster, name string, placement [][]int32) {
	t.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 30_000
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	for i, replicas := range placement {
		assignment := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		assignment.Partition, assignment.Replicas = int32(i), replicas
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	}
	req.Topics = append(req.Topics, topic)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	resp, err := req.RequestWith(ctx, harness.NewClient(t, c))
	if err != nil {
		t.Fatal(err)
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
		t.Fatal(err)
	}
	harness.WaitForTopic(t, c, name)
}
