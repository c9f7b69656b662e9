package planner

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/faults"
	"github.com/groupkit/groupkit/member/internal/request"
)

// maxNamedTopics bounds the topics that one error lists.
const maxNamedTopics = 5

// rejections are the topics that are denied or have an invalid name. They are requested
// rarely, because a cluster may write each denial to an audit log.
type rejections struct {
	topics  map[string]error
	denials request.Denials
}

func newRejections(topics map[string]error) *rejections {
	r := &rejections{topics: make(map[string]error)}
	r.denials.Add()
	maps.Copy(r.topics, topics)
	return r
}

// observe applies a response. Only a count ends a rejection.
func (r *rejections) observe(resp topicCounts) {
	maps.Copy(r.topics, resp.rejected)
	for topic := range resp.counts {
		delete(r.topics, topic)
	}
}

func (r *rejections) has(topic string) bool { return r.topics[topic] != nil }

// takeTurn reports whether the next request may include the rejected topics, and if so starts the next backoff.
func (r *rejections) takeTurn() bool {
	if len(r.topics) == 0 || r.denials.IsWaiting() {
		return false
	}
	r.denials.Add()
	return true
}

// denied returns the topics that the principal may not describe, sorted.
func (r *rejections) denied() []string {
	topics := slices.Sorted(maps.Keys(r.topics))
	return slices.DeleteFunc(topics, func(topic string) bool { return !request.IsDenied(r.topics[topic]) })
}

// A denialReport shows in Health and the log which topics the leader may not describe. Their subscribers notice nothing.
type denialReport struct {
	mu     sync.Mutex
	owner  *Rebalance // the last to begin; earlier ones may still be winding down
	topics []string
}

func (d *denialReport) begin(r *Rebalance) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.owner = r
}

// set replaces the reported topics, unless a later rebalance has begun to report.
func (d *denialReport) set(r *Rebalance, topics []string, emitter *events.Emitter) {
	d.mu.Lock()
	isNew := d.owner == r && !slices.Equal(topics, d.topics)
	err := denialError(topics)
	if isNew {
		d.topics = topics
		emitter.Faults().Set(faults.DeniedTopics, err)
	}
	d.mu.Unlock()
	if isNew && err != nil {
		emitter.Warn("a topic that the group subscribes to may not be consumed", slog.Any("err", err))
	}
}

func denialError(topics []string) error {
	if len(topics) == 0 {
		return nil
	}
	names := fmt.Sprintf("%q", topics[:min(len(topics), maxNamedTopics)])
	if len(topics) > maxNamedTopics {
		names += fmt.Sprintf(" and %d more", len(topics)-maxNamedTopics)
	}
	return fmt.Errorf("this member leads the group, but cannot look up the partitions of the subscribed topics %s, so they may be unassigned; grant every member's principal DESCRIBE on all of the group's topics: %w",
		names, kerr.TopicAuthorizationFailed)
}
