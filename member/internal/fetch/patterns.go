package fetch

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/internal/xtime"
)

// awaitRecreated has kgo match its patterns again as soon as a deleted topic exists again, until ctx is canceled.
//
// kgo asks for a missing named topic every kgo.MetadataMinAge. With patterns it purges the topic, usually without a
// fetch error, and finds the new one only after kgo.MetadataMaxAge (TestKgoSilentlyPurgesADeletedTopicOfAPattern).
// A topic that stays away for that long is not awaited, because most never return.
func (f *Fetcher) awaitRecreated(ctx context.Context) {
	client := f.cfg.Client
	maxAge := kgox.Value[time.Duration](client, kgo.MetadataMaxAge)
	seen := make(map[string]time.Time) // in the subscription
	for {
		now := time.Now()
		for _, topic := range client.GetConsumeTopics() {
			seen[topic] = now
		}
		maps.DeleteFunc(seen, func(_ string, at time.Time) bool { return now.Sub(at) > maxAge })
		var missing []string
		for topic, at := range seen {
			if at.Before(now) {
				missing = append(missing, topic)
				f.cfg.Vanished(topic)
			}
		}
		if len(missing) > 0 && f.anyExists(ctx, missing) {
			client.ForceMetadataRefresh()
		}
		if !xtime.Sleep(ctx, kgox.Value[time.Duration](client, kgo.MetadataMinAge)) {
			return
		}
	}
}

// anyExists requests only these topics, whereas kgo's refresh lists the whole cluster.
func (f *Fetcher) anyExists(ctx context.Context, topics []string) bool {
	resp, err := kgox.MetadataRequest(topics...).RequestWith(ctx, f.cfg.Channel)
	return err == nil && slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode == 0 })
}
