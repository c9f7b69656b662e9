package rpc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// partitionPage is the page size, which is the brokers' default limit
// (max.request.partition.size.limit).
const partitionPage = 2000

// maxPages stops endless pagination. It allows 20 million partitions, ten times Kafka's design
// limit.
const maxPages = 10_000

var (
	errCursorStuck   = errors.New("the broker's pagination cursor does not advance")
	errTopicUnstable = errors.New("a topic is being created or deleted, so its pages do not match; try again")
	errNoLastPage    = fmt.Errorf("the broker's pagination does not end: read %d pages", maxPages)
)

// Partitions reads topics with DescribeTopicPartitions. It passes each page's topics to each before
// it requests the next page. If a topic is deleted or recreated between two of its pages, it calls
// discard, and reads that topic again.
//
// After an error, truncated is the topic of which only the first partitions were read, or "".
func (cluster *Cluster) Partitions(ctx context.Context, topics []string, each func(*kmsg.DescribeTopicPartitionsResponseTopic), discard func(topic string)) (truncated string, err error) {
	sorted := slices.Sorted(slices.Values(topics))
	var from *PartitionID
	var truncatedID [16]byte
	var restarted string
	for range maxPages {
		if from != nil {
			// Drop the completed topics, but keep the cursor's topic, which must be in the list.
			start, _ := slices.BinarySearch(sorted, from.Topic)
			sorted = sorted[start:]
		}
		resp, err := newest[*kmsg.DescribeTopicPartitionsResponse](ctx, cluster, func() kmsg.Request {
			return PartitionsRequest(sorted, from)
		})
		if err != nil {
			return truncated, err
		}
		id, exists := topicIDIn(resp, truncated)
		continues := exists && id == truncatedID
		if truncated != "" && !continues {
			if restarted == truncated {
				return truncated, errTopicUnstable
			}
			discard(truncated)
			from = &PartitionID{Topic: truncated}
			restarted = truncated
			truncated = ""
			continue
		}
		for i := range resp.Topics {
			each(&resp.Topics[i])
		}
		if resp.NextCursor == nil {
			return "", nil
		}
		next := &PartitionID{Topic: resp.NextCursor.Topic, Partition: resp.NextCursor.Partition}
		truncated = ""
		if id, exists := topicIDIn(resp, next.Topic); exists && next.Partition > 0 {
			truncated, truncatedID = next.Topic, id
		}
		_, listed := slices.BinarySearch(sorted, next.Topic)
		advances := from == nil || next.Compare(*from) > 0
		isRequested := len(topics) == 0 || listed
		if !advances || !isRequested || len(resp.Topics) == 0 {
			return truncated, fmt.Errorf("%w: the page after %v begins at %v", errCursorStuck, from, *next)
		}
		from = next
	}
	return truncated, errNoLastPage
}

// topicIDIn returns a topic's ID, or false if the page omits the topic or has an error for it.
func topicIDIn(page *kmsg.DescribeTopicPartitionsResponse, name string) (id [16]byte, exists bool) {
	for i := range page.Topics {
		if topic := &page.Topics[i]; topic.Topic != nil && *topic.Topic == name {
			return topic.TopicID, topic.ErrorCode == 0
		}
	}
	return id, false
}

// PartitionsRequest builds a DescribeTopicPartitions request that starts at from. No topics means
// all.
func PartitionsRequest(topics []string, from *PartitionID) kmsg.Request {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.ResponsePartitionLimit = partitionPage
	req.Topics = make([]kmsg.DescribeTopicPartitionsRequestTopic, len(topics))
	for i, topic := range topics {
		req.Topics[i].Topic = topic
	}
	if from != nil {
		cursor := kmsg.NewDescribeTopicPartitionsRequestCursor()
		cursor.Topic, cursor.Partition = from.Topic, from.Partition
		req.Cursor = &cursor
	}
	return req
}
