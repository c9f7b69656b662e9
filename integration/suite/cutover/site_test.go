package cutover

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/integration/cluster"
	"github.com/groupkit/groupkit/integration/internal/harness"
)

// partitions is the partition count of every topic.
const partitions = 2

// A site is a cluster with one node.
type site struct {
	name string
	// firstOffset is where new topics start, as if retention had deleted older records. A mirror of such a topic
	// therefore has other offsets.
	firstOffset int64
	// offsetsPartitions is the partition count of __consumer_offsets.
	offsetsPartitions int32

	cluster  *cluster.Cluster
	id       string
	client   *kgo.Client
	admin    *kadm.Client
	groupctl harness.Groupctl
}

func (s *site) start(t *testing.T) {
	t.Helper()
	s.cluster = cluster.Start(t, cluster.WithNodes(1), cluster.WithPatience(),
		cluster.WithProperty("offsets.topic.num.partitions", strconv.Itoa(int(s.offsetsPartitions))))
	s.client = harness.NewClient(t, s.cluster, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	s.admin = kadm.NewClient(s.client)
	s.groupctl = harness.BuildGroupctl(t, s.cluster)

	metadata, err := s.admin.BrokerMetadata(t.Context())
	must(t, err)
	s.id = metadata.Cluster
}

func (s *site) address() string { return s.cluster.Seeds()[0] }

// createTopic creates an empty topic that starts at the site's first offset.
func (s *site) createTopic(t *testing.T, topic string) {
	t.Helper()
	_, err := s.admin.CreateTopic(t.Context(), partitions, 1, nil, topic)
	must(t, err)
	harness.WaitForTopic(t, s.cluster, topic)

	var expired []*kgo.Record
	var starts kadm.Offsets
	for partition := range int32(partitions) {
		for range s.firstOffset {
			expired = append(expired, &kgo.Record{Topic: topic, Partition: partition})
		}
		starts.AddOffset(topic, partition, s.firstOffset, -1)
	}
	must(t, s.client.ProduceSync(t.Context(), expired...).FirstErr())
	deleted, err := s.admin.DeleteRecords(t.Context(), starts)
	must(t, err)
	must(t, deleted.Error())
}

// topicsWith returns the topics whose names contain the text.
func (s *site) topicsWith(t *testing.T, text string) []string {
	t.Helper()
	topics, err := s.admin.ListTopics(harness.Uncached(t))
	must(t, err)
	return slices.DeleteFunc(topics.Names(), func(name string) bool { return !strings.Contains(name, text) })
}

// deleteTopics deletes topics, and with them all offsets that groups have committed in them.
func (s *site) deleteTopics(t *testing.T, topics []string) {
	t.Helper()
	deleted, err := s.admin.DeleteTopics(t.Context(), topics...)
	must(t, err)
	must(t, deleted.Error())
	s.client.PurgeTopicsFromClient(topics...) // kgo would not produce to a recreated topic
}

// A position is a number of records after the start of each partition of a topic. Unlike offsets, it means the same
// in a topic and in its mirror.
type position [partitions]int64

func (p position) reaches(other position) bool {
	for i := range p {
		if p[i] < other[i] {
			return false
		}
	}
	return true
}

// positionOf converts offsets into a position. A missing topic or offset gives -1.
func (s *site) positionOf(t *testing.T, topic string, offsets kadm.Offsets) (p position) {
	t.Helper()
	starts, err := s.admin.ListStartOffsets(harness.Uncached(t), topic)
	must(t, err)
	for partition := range int32(partitions) {
		start, hasStart := starts.Lookup(topic, partition)
		offset, hasOffset := offsets.Lookup(topic, partition)
		p[partition] = -1
		if hasStart && start.Err == nil && hasOffset && offset.At >= 0 {
			p[partition] = offset.At - start.Offset
		}
	}
	return p
}

// committed returns a group's position in a topic.
func (s *site) committed(t *testing.T, group, topic string) position {
	t.Helper()
	commits, err := s.admin.FetchOffsets(t.Context(), group)
	if !errors.Is(err, kerr.GroupIDNotFound) {
		must(t, err)
	}
	return s.positionOf(t, topic, commits.Offsets())
}

// end returns the position after a topic's last records.
func (s *site) end(t *testing.T, topic string) position {
	t.Helper()
	ends, err := s.admin.ListEndOffsets(harness.Uncached(t), topic)
	must(t, err)
	return s.positionOf(t, topic, ends.Offsets())
}

// read returns the records that a topic holds now.
func (s *site) read(t *testing.T, topic string) (records []*kgo.Record) {
	t.Helper()
	var total int64
	for _, n := range s.end(t, topic) {
		total += n
	}
	reader := harness.NewClient(t, s.cluster, kgo.ConsumeTopics(topic))
	defer reader.Close()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	for int64(len(records)) < total {
		fetches := reader.PollFetches(ctx)
		must(t, fetches.Err())
		records = append(records, fetches.Records()...)
	}
	return records
}
