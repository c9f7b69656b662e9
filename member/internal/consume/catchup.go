package consume

import (
	"context"
	"errors"
	"slices"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/catchup"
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

// Positions returns catchup.Member.Owned.
func (co *Consumer) Positions() map[kgox.TopicPartition]catchup.Owned {
	parts := co.list()
	all := make(map[topicPartition]catchup.Owned, len(parts))
	for _, p := range parts {
		all[p.id] = p.standing()
	}
	return all
}

func (p *partition) standing() catchup.Owned {
	p.mu.Lock()
	defer p.mu.Unlock()
	owned := catchup.Owned{Position: -1, Committed: p.offsets.committed.Offset, HighWatermark: p.fetch.End(), Stopped: p.gate.err()}
	// Before the first run, it is not known whether the partition gets a handler of its own.
	mayBeRewound := !p.hadRun || (p.hasOwnHandler && !p.binding.started)
	if p.watched.stage == blocked.Started && !mayBeRewound {
		owned.Position = p.handledUpToLocked()
		owned.Unresolved = p.mayResolveLateLocked()
	}
	return owned
}

// mayResolveLateLocked reports whether the partition's start is unknown, and may be followed by no record that would
// reveal it. A partition with its own handler resolves its start by itself.
func (p *partition) mayResolveLateLocked() bool {
	q := p.offsets.unresolved
	if q == nil || p.hasOwnHandler || p.phase != open {
		return false
	}
	start := kgox.PartsOf(q.offset)
	return start.Lookback == "" && (start.ByTime || start.At == kgox.AtEnd)
}

// ResolveStarts implements catchup.Config.ResolveStarts. It does not move kgo, so it skips no record.
func (co *Consumer) ResolveStarts(ctx context.Context) {
	parts := slices.DeleteFunc(co.list(), func(p *partition) bool { return !p.standing().Unresolved })
	if co.starts.resolveLate(ctx, parts, false) {
		co.cfg.Commits.Notify()
	}
}

// Obstacle implements catchup.Config.Obstacle.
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
