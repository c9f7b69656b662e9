package fetch

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/groupkit/groupkit/member/internal/request"
)

// TopicDeleted handles the deletion of a topic like a fetch that reports it. While the topic's queues are
// full, no fetch does. It must not be called after Wait.
func (p *Poller) TopicDeleted(topic string) { p.recovery.recreated(topic) }

// suspectDeletion handles UNKNOWN_TOPIC_ID, which a broker with outdated metadata also returns for a topic that
// exists. A deleted topic keeps failing, so an inconclusive check is repeated.
func (r *recovery) suspectDeletion(e failure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.deleted[e.Topic] || r.confirming[e.Topic] {
		return
	}
	r.confirming[e.Topic] = true
	r.helpers.Go(func() {
		if r.isDeleted(e) {
			r.recreated(e.Topic)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.confirming, e.Topic)
	})
}

// isDeleted reports whether a broker confirms that the failure's topic is missing or has another ID.
func (r *recovery) isDeleted(e failure) bool {
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	r.helpers.Go(func() {
		select {
		case <-r.halted: // the request must not delay a shutdown
			cancel()
		case <-ctx.Done():
		}
	})
	current, err := request.TopicID(ctx, r.fetcher.cfg.Channel, e.Topic)
	if err != nil {
		return errors.Is(err, kerr.UnknownTopicOrPartition)
	}
	return differ(e.fetchedID, current) || differ(e.assignedID, current)
}

// differ reports whether two topic IDs are both known, and are not the same.
func differ(a, b [16]byte) bool {
	var unknown [16]byte
	return a != unknown && b != unknown && a != b
}
