package harness

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/integration/cluster"
)

// JoinRaw creates a stable classic group of one member with raw requests. The session lasts 30
// minutes without heartbeats, so thousands of groups fit on one machine.
func JoinRaw(ctx context.Context, client *kgo.Client, group, topic string, partitions int32) error {
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Version, metadata.Topics = 1, []string{topic}
	join := kmsg.NewPtrJoinGroupRequest()
	join.Group, join.ProtocolType = group, "consumer"
	join.SessionTimeoutMillis, join.RebalanceTimeoutMillis = 1_800_000, 60_000
	protocol := kmsg.NewJoinGroupRequestProtocol()
	protocol.Name, protocol.Metadata = "range", metadata.AppendTo(nil)
	join.Protocols = append(join.Protocols, protocol)
	joined, err := join.RequestWith(ctx, client)
	if err == nil && kerr.ErrorForCode(joined.ErrorCode) == kerr.MemberIDRequired {
		join.MemberID = joined.MemberID
		joined, err = join.RequestWith(ctx, client)
	}
	if err == nil {
		err = kerr.ErrorForCode(joined.ErrorCode)
	}
	if err != nil {
		return err
	}
	var assignment kmsg.ConsumerMemberAssignment
	assigned := kmsg.NewConsumerMemberAssignmentTopic()
	assigned.Topic = topic
	for p := range partitions {
		assigned.Partitions = append(assigned.Partitions, p)
	}
	assignment.Topics = append(assignment.Topics, assigned)
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Group = group
	sync.MemberID = joined.MemberID
	sync.Generation = joined.Generation
	sync.ProtocolType, sync.Protocol = kmsg.StringPtr("consumer"), kmsg.StringPtr("range")
	one := kmsg.NewSyncGroupRequestGroupAssignment()
	one.MemberID, one.MemberAssignment = joined.MemberID, assignment.AppendTo(nil)
	sync.GroupAssignment = append(sync.GroupAssignment, one)
	synced, err := sync.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(synced.ErrorCode)
	}
	if err != nil {
		return err
	}
	commit := kmsg.NewPtrOffsetCommitRequest()
	commit.Group = group
	commit.MemberID = joined.MemberID
	commit.Generation = joined.Generation
	of := kmsg.NewOffsetCommitRequestTopic()
	of.Topic = topic
	for p := range partitions {
		at := kmsg.NewOffsetCommitRequestTopicPartition()
		at.Partition, at.Offset = p, int64(p)
		of.Partitions = append(of.Partitions, at)
	}
	commit.Topics = append(commit.Topics, of)
	// Newer OffsetCommit versions identify topics by ID.
	topics, err := kadm.NewClient(client).ListTopics(ctx, topic)
	if err != nil {
		return err
	}
	commit.Topics[0].TopicID = topics[topic].ID
	for { // retry only the commit: a new join would wait for this member
		committed, err := commit.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode)
		}
		if err == nil || !kerr.IsRetriable(err) || ctx.Err() != nil {
			return err
		}
	}
}

// CreateGroups creates n groups of one member, each with a committed offset in every partition.
func CreateGroups(t *testing.T, c *cluster.Cluster, n int, topic string, partitions int32) []string {
	t.Helper()
	client := NewClient(t, c)
	prefix := UniqueName(t, "many")
	names := make([]string, n)
	ctx, cancel := context.WithTimeout(t.Context(), 2*Patience)
	defer cancel()
	slots, failures := make(chan struct{}, 32), make(chan error, n)
	var joining sync.WaitGroup
	for i := range names {
		names[i] = fmt.Sprintf("%s-%04d", prefix, i)
		slots <- struct{}{}
		joining.Go(func() {
			defer func() { <-slots }()
			var err error
			for ctx.Err() == nil {
				if err = JoinRaw(ctx, client, names[i], topic, partitions); err == nil || !kerr.IsRetriable(err) {
					break
				}
			}
			if err != nil {
				failures <- fmt.Errorf("%s: %w", names[i], err)
			}
		})
	}
	joining.Wait()
	close(failures)
	for err := range failures {
		t.Fatal(err)
	}
	return names
}
