package start

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/memberbytes"
	"github.com/groupkit/groupkit/member/internal/request"
)

// Initial returns the offset that kgo uses for a partition without a commit.
func (r *Resolver) Initial() kgo.Offset { return r.initial }

// A TopicCheck finds the commits of one topic that belong to a deleted topic of the same name. Before Kafka
// 4.2 a commit names its topic, so a member that has not noticed the deletion commits to the new topic.
type TopicCheck struct {
	resolver       *Resolver
	topic, cluster string
	requested      bool

	ID [16]byte // the topic's latest known ID
}

// CheckTopic returns a check for the commits of one assignment. It is not safe for concurrent use.
func (r *Resolver) CheckTopic(topic string) *TopicCheck {
	return &TopicCheck{resolver: r, topic: topic, cluster: kgox.ClusterID(r.client), ID: r.channel.TopicID(topic)}
}

// IsStale reports whether a commit belongs to another topic ID. The first mismatch requests the ID, because
// the member's own may be the outdated one.
func (c *TopicCheck) IsStale(ctx context.Context, offset int64, metadata memberbytes.OffsetMetadata) bool {
	differs := func() bool {
		return metadata.Contradicts(memberbytes.TopicOffset{Cluster: c.cluster, TopicID: c.ID, Offset: offset})
	}
	if !c.requested && differs() {
		current, _ := request.TopicID(ctx, c.resolver.channel, c.topic) // in doubt, redeliver rather than skip
		c.ID, c.requested = cmp.Or(current, c.ID), true
	}
	return c.ID != [16]byte{} && differs()
}
