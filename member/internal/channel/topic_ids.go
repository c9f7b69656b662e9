package channel

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
)

// storeDelay is how long kgo may take to store a Metadata response after it has reported it to its hooks.
const storeDelay = time.Second

// topicIDs caches topic IDs, because kgo returns an ID only with a copy of all the topic's partitions. The zero
// value is ready to use.
type topicIDs struct {
	mu        sync.Mutex
	byName    map[string]topicID
	refreshed time.Time // kgo's last Metadata response; zero if the channel is not the client's hook
}

type topicID struct {
	id   [16]byte
	read time.Time
}

// invalidate is called for each of kgo's Metadata responses.
func (t *topicIDs) invalidate() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refreshed = time.Now()
}

// cached returns a topic's ID, and whether kgo's metadata is unchanged since it was read.
func (t *topicIDs) cached(topic string) (id [16]byte, current bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.byName[topic]
	return known.id, !t.refreshed.IsZero() && known.read.Sub(t.refreshed) >= storeDelay
}

// RecentTopicID is TopicID for a burst of calls, such as one for each assigned partition. It may miss a change
// of the last second, unless TopicID has returned that.
func (c *Channel) RecentTopicID(topic string) [16]byte {
	if id, isRecent := c.topics.recent(topic); isRecent {
		return id
	}
	return c.TopicID(topic)
}

func (t *topicIDs) recent(topic string) (id [16]byte, isRecent bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.byName[topic]
	return known.id, known.id != [16]byte{} && time.Since(known.read) < time.Second
}

func (t *topicIDs) read(client *kgo.Client, topic string) [16]byte {
	began := time.Now()
	metadata := kgox.CachedMetadata(client, topic)
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.byName[topic] // kgo may prune its cache
	known.read = began
	if metadata != nil && len(metadata.Topics) == 1 && metadata.Topics[0].TopicID != [16]byte{} {
		known.id = metadata.Topics[0].TopicID
	}
	if t.byName == nil {
		t.byName = make(map[string]topicID)
	}
	t.byName[topic] = known
	return known.id
}
