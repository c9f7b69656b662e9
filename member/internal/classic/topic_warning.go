package classic

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
)

const topicCheckInterval = 5 * time.Second

// warnOfMissingTopics runs until the client has joined, or it has warned. kgo silently stays out of its group until a
// subscribed topic exists.
func (g *Group) warnOfMissingTopics(client *kgo.Client) {
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-client.Context().Done():
			return
		case <-time.After(topicCheckInterval):
		}
		if g.events.Phase() != events.StateJoining {
			return
		}
		if lacksAllTopics(client) {
			g.events.Warn("Lead cannot start, because no subscribed topic exists; correct kgo.ConsumeTopics, or create a topic and wait for up to kgo.MetadataMaxAge",
				slog.Any("topics", slices.Sorted(slices.Values(client.GetConsumeTopics()))))
			return
		}
	}
}

// lacksAllTopics reads kgo's cached metadata, so it sends no request. With patterns, kgo lists only their matches.
func lacksAllTopics(client *kgo.Client) bool {
	hasMetadata := len(client.DiscoveredBrokers()) > 0
	mayExist := func(topic string) bool {
		return !errors.Is(kgox.TopicError(client, topic), kerr.UnknownTopicOrPartition)
	}
	return hasMetadata && !slices.ContainsFunc(client.GetConsumeTopics(), mayExist)
}
