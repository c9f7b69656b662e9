package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// readyTimeout is generous: a start that takes 15 s on two idle cores has taken over 3 minutes
	// under load.
	readyTimeout = 10 * time.Minute
	pollInterval = 100 * time.Millisecond

	offsetsTopic = "__consumer_offsets"
	probeGroup   = "groupkit-readiness-probe"
)

// WaitReady waits until all running nodes serve clients: each sees the others as registered and
// unfenced, a group coordinator responds, and every partition of __consumer_offsets has a leader
// with all running replicas in sync.
//
// It waits up to 10 minutes, or until ctx is canceled. The error then names the unmet condition. It
// cannot succeed without a majority of the nodes.
func (c *Cluster) WaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	ids, seeds := c.runningNodes()
	return poll(ctx, "cluster "+c.name+" is not ready", func(ctx context.Context) error {
		if err := c.alive(ctx); err != nil {
			return err
		}
		return checkReady(ctx, ids, seeds)
	})
}

// WaitTopics waits until every running node knows the topics. CreateTopics returns when the
// controller has a topic, and other brokers may still report it as unknown. The timeout is that of
// WaitReady.
func (c *Cluster) WaitTopics(ctx context.Context, topics ...string) error {
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	ids, seeds := c.runningNodes()
	return poll(ctx, "cluster "+c.name, func(ctx context.Context) error {
		if err := c.alive(ctx); err != nil {
			return err
		}
		return checkTopics(ctx, ids, seeds, topics)
	})
}

// poll calls condition until it returns nil. On a timeout it returns the last error. An error that
// wraps errGone ends it at once.
func poll(ctx context.Context, what string, condition func(context.Context) error) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		attempt, cancel := context.WithTimeout(ctx, 20*time.Second)
		err := condition(attempt)
		cancel()
		if err == nil {
			return nil
		}
		if errors.Is(err, errGone) {
			return fmt.Errorf("%s: %w", what, err)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: %w (%w)", what, err, ctx.Err())
		case <-ticker.C:
		}
	}
}

// checkReady checks once, with a new client, because an old client would back off from nodes that
// were down.
//
// It queries each running node directly. A client's default routing would wait for unresponsive
// nodes.
func checkReady(ctx context.Context, ids []int32, seeds []string) error {
	client, brokers, err := newNodeClient(ids, seeds)
	if err != nil {
		return err
	}
	defer client.Close()
	for _, id := range ids {
		if err := checkMetadata(ctx, brokers[id], ids, nil); err != nil {
			return fmt.Errorf("node %d: %w", id, err)
		}
	}
	if err := checkCoordinator(ctx, brokers, ids); err != nil {
		return err
	}
	for _, id := range ids {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(offsetsTopic)
		if err := checkMetadata(ctx, brokers[id], ids, []kmsg.MetadataRequestTopic{topic}); err != nil {
			return fmt.Errorf("node %d: %w", id, err)
		}
	}
	return nil
}

// newNodeClient returns a client, and its brokers by node ID. seeds[i] is the address of node ids[i].
func newNodeClient(ids []int32, seeds []string) (*kgo.Client, map[int32]*kgo.Broker, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.DialTimeout(2*time.Second),
		kgo.RequestTimeoutOverhead(2*time.Second))
	if err != nil {
		return nil, nil, fmt.Errorf("create a client: %w", err)
	}
	brokers := map[int32]*kgo.Broker{}
	for i, seed := range client.SeedBrokers() {
		brokers[ids[i]] = seed
	}
	return client, brokers, nil
}

// checkTopics checks once that each node knows each topic, with a leader for every partition that
// has a running replica.
func checkTopics(ctx context.Context, ids []int32, seeds, topics []string) error {
	client, brokers, err := newNodeClient(ids, seeds)
	if err != nil {
		return err
	}
	defer client.Close()
	request := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		request.Topics = append(request.Topics, topic)
	}
	for _, id := range ids {
		response, err := request.RequestWith(ctx, brokers[id])
		if err != nil {
			return fmt.Errorf("node %d does not respond: %w", id, err)
		}
		for _, topic := range response.Topics {
			if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
				return fmt.Errorf("node %d does not know the topic %s: %w", id, *topic.Topic, err)
			}
			for _, partition := range topic.Partitions {
				runs := func(replica int32) bool { return slices.Contains(ids, replica) }
				if partition.Leader < 0 && slices.ContainsFunc(partition.Replicas, runs) {
					return fmt.Errorf("node %d knows no leader of %s-%d", id, *topic.Topic, partition.Partition)
				}
			}
		}
	}
	return nil
}

// checkMetadata checks on one node that all brokers are registered and unfenced (with KRaft,
// Metadata lists no others), and that the topics' partitions are healthy.
func checkMetadata(ctx context.Context, broker *kgo.Broker, ids []int32, topics []kmsg.MetadataRequestTopic) error {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = append([]kmsg.MetadataRequestTopic{}, topics...) // nil would request all topics
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return fmt.Errorf("no response: %w", err)
	}
	var known []int32
	for _, each := range response.Brokers {
		known = append(known, each.NodeID)
	}
	for _, id := range ids {
		if !slices.Contains(known, id) {
			return fmt.Errorf("knows the nodes %v, not all of %v", known, ids)
		}
	}
	for _, topic := range response.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return fmt.Errorf("describe %s: %w", *topic.Topic, err)
		}
		for _, partition := range topic.Partitions {
			if !slices.Contains(ids, partition.Leader) {
				return fmt.Errorf("%s-%d has no running leader", *topic.Topic, partition.Partition)
			}
			for _, replica := range partition.Replicas {
				if slices.Contains(ids, replica) && !slices.Contains(partition.ISR, replica) {
					return fmt.Errorf("%s-%d: replica %d is not in sync", *topic.Topic, partition.Partition, replica)
				}
			}
		}
	}
	return nil
}

// checkCoordinator finds a group's coordinator and sends it a request. This also makes the brokers
// create __consumer_offsets.
func checkCoordinator(ctx context.Context, brokers map[int32]*kgo.Broker, ids []int32) error {
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey, find.CoordinatorKeys = probeGroup, []string{probeGroup}
	found, err := find.RequestWith(ctx, brokers[ids[0]])
	if err != nil {
		return fmt.Errorf("node %d finds no coordinator: %w", ids[0], err)
	}
	code, id := found.ErrorCode, found.NodeID
	if len(found.Coordinators) > 0 { // since version 4 of the request
		code, id = found.Coordinators[0].ErrorCode, found.Coordinators[0].NodeID
	}
	if err := kerr.ErrorForCode(code); err != nil {
		return fmt.Errorf("node %d finds no coordinator: %w", ids[0], err)
	}
	coordinator := brokers[id]
	if coordinator == nil {
		return fmt.Errorf("node %d returns the coordinator %d, which is not running", ids[0], id)
	}

	describe := kmsg.NewPtrDescribeGroupsRequest()
	describe.Groups = []string{probeGroup}
	described, err := describe.RequestWith(ctx, coordinator)
	if err != nil {
		return fmt.Errorf("the coordinator, node %d, does not respond: %w", id, err)
	}
	for _, group := range described.Groups {
		// Kafka 4 returns an error for a group that does not exist.
		err := kerr.ErrorForCode(group.ErrorCode)
		if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return fmt.Errorf("the coordinator, node %d, is not ready: %w", id, err)
		}
	}
	return nil
}
