package consume

import (
	"context"
	"errors"

	"github.com/groupkit/groupkit/internal/caughtup"
	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/blocked"
)

var (
	errNotRunning = errors.New("Run is not running")
	errPaused     = errors.New("it is paused")
)

// runKey is the context key that marks the contexts of one consumer's runs.
type runKey struct{ consumer *Consumer }

// IsHandlerContext reports whether ctx derives from one that a run of this consumer has passed to user code.
func (co *Consumer) IsHandlerContext(ctx context.Context) bool { return ctx.Value(runKey{co}) != nil }

// Topics returns the subscribed topics, including those for retries and replays.
func (co *Consumer) Topics() []string { return co.fetcher.Topics() }

// Positions returns caughtup.Member.Owned.
func (co *Consumer) Positions() map[kgox.TopicPartition]caughtup.Owned {
	parts := co.list()
	all := make(map[topicPartition]caughtup.Owned, len(parts))
	latestIDs := make(map[string][16]byte) // after a refresh, each lookup copies the metadata of the whole topic
	for _, p := range parts {
		id, known := latestIDs[p.id.Topic]
		if !known {
			id = co.cfg.Channel.CachedTopicID(p.id.Topic)
			latestIDs[p.id.Topic] = id
		}
		all[p.id] = p.forCatchUp(id)
	}
	return all
}

// forCatchUp returns the partition's state, given the latest known ID of its topic.
func (p *partition) forCatchUp(latestID [16]byte) caughtup.Owned {
	p.mu.Lock()
	defer p.mu.Unlock()
	isReplaced := p.offsets.topicID != [16]byte{} && p.offsets.topicID != latestID
	owned := caughtup.Owned{
		Position:      -1,
		Committed:     p.offsets.committed.Offset,
		HighWatermark: p.fetch.End(),
		MayBeDeleted:  p.watched.IsUnavailable() || isReplaced,
		Stopped:       p.gate.stopped,
	}
	// Start may select any offset, even after a gap. Before the first run, it is not known whether there is a Start.
	if p.awaitsStartLocked() {
		return owned
	}
	owned.Stopped = p.gate.err()
	if p.watched.stage == blocked.Started {
		owned.Position = p.handledUpToLocked()
	}
	return owned
}

// Obstacle implements caughtup.Config.Obstacle.
func (co *Consumer) Obstacle(tp kgox.TopicPartition) error {
	p := co.lookup(tp)
	if p == nil {
		return nil
	}
	if !co.Running() {
		return errNotRunning
	}
	status := p.status(co.fetchFacts(p, true), co.limits)
	if status.Paused {
		return errPaused
	}
	return status.Err
}
