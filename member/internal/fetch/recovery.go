package fetch

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/events"
)

const (
	// reviveAfter is long enough for kgo to have retried a fetch, if it does.
	reviveAfter = 5 * time.Second
	// reviveInterval is the minimum time between two revivals of a topic, because each causes a rebalance.
	reviveInterval = time.Minute
)

// A recovery reports the fetch errors of one Poller, and repairs those from which kgo does not recover.
type recovery struct {
	fetcher *Fetcher
	ctx     context.Context
	halted  <-chan struct{}
	helpers sync.WaitGroup

	mu         sync.Mutex
	deleted    map[string]bool // topics, until they are consumed again
	confirming map[string]bool // topics that may be deleted
	reviving   map[string]bool
	revived    map[string]time.Time
}

func newRecovery(ctx context.Context, f *Fetcher, halted <-chan struct{}) *recovery {
	return &recovery{
		fetcher: f, ctx: ctx, halted: halted,
		deleted: make(map[string]bool), confirming: make(map[string]bool),
		reviving: make(map[string]bool), revived: make(map[string]time.Time),
	}
}

// fetchFailed handles an error that a poll returned.
func (r *recovery) fetchFailed(e failure) {
	f := r.fetcher
	if errors.Is(e.Err, context.Canceled) || errors.Is(e.Err, context.DeadlineExceeded) {
		return // the poll was interrupted
	}
	if group, ok := errors.AsType[*kgo.ErrGroupSession](e.Err); ok && f.cfg.Session.HasReported(group.Err) {
		return
	}
	isUnknownID := errors.Is(e.Err, kerr.UnknownTopicID) && e.Topic != ""
	needsConfirmation := f.cfg.ConfirmDeletion && !differ(e.fetchedID, e.assignedID)
	deleted := isUnknownID && !needsConfirmation
	report := true
	if !isDataLoss(e.Err) { // from which kgo recovers
		e.Attempt, report = f.errors.Add(kgox.TP(e.Topic, e.Partition), e.Err)
		if e.Attempt == 1 && e.Partition >= 0 && !deleted {
			r.startRevive(e.Topic)
		}
	}
	if report {
		f.cfg.Events.Emit(e.Event)
	}
	switch {
	case deleted:
		r.recreated(e.Topic)
	case isUnknownID:
		r.suspectDeletion(e)
	}
}

// startRevive starts revive for a topic, unless it is running.
func (r *recovery) startRevive(topic string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.reviving[topic] {
		r.reviving[topic] = true
		r.helpers.Go(func() { r.revive(topic) })
	}
}

// revive makes kgo fetch the partitions of a topic that it has dropped. If kgo is not authorized to read a
// committed offset, it reports that once and never tries again (TestKgoDropsAPartitionWhoseOffsetItMayNotRead).
func (r *recovery) revive(topic string) {
	f := r.fetcher
	ticker := time.NewTicker(reviveAfter)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-r.halted:
			return
		}
		dropped, mayRebalance := r.checkDropped(topic)
		if len(dropped) == 0 {
			return
		}
		if mayRebalance && f.cfg.Session.CheckTopics(r.ctx, topic) == nil {
			r.mu.Lock()
			delete(r.reviving, topic)
			r.revived[topic] = time.Now()
			r.mu.Unlock()
			r.fetcher.subscription.renew(topic)
			return
		}
		for _, tp := range dropped {
			err := f.errors.MarkDropped(tp)
			if times, report := f.errors.Add(tp, err); report {
				f.cfg.Events.Emit(events.Event{Kind: events.FetchFailed, Topic: tp.Topic, Partition: tp.Partition, Attempt: times, Err: err})
			}
		}
	}
}

// checkDropped returns the partitions of a topic that kgo has no offset for, and whether a rebalance is allowed
// and could fix that. If there are none, it ends the revival.
func (r *recovery) checkDropped(topic string) (dropped []kgox.TopicPartition, mayRebalance bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	unread := false
	for _, p := range r.fetcher.list() {
		tp := p.ID()
		if tp.Topic != topic || !r.fetcher.errors.IsDropped(tp) {
			continue
		}
		if _, state := snapshot(p); state.OffsetUnread || state.CommitMissing {
			dropped = append(dropped, tp)
			unread = unread || state.OffsetUnread
		}
	}
	if len(dropped) == 0 || r.deleted[topic] {
		delete(r.reviving, topic)
		return nil, false
	}
	return dropped, unread && time.Since(r.revived[topic]) > reviveInterval
}

// recreated calls Config.Recreated, once per deletion.
func (r *recovery) recreated(topic string) {
	r.mu.Lock()
	known := r.deleted[topic]
	r.deleted[topic] = true
	r.mu.Unlock()
	if known {
		return
	}
	if resubscribe := r.fetcher.cfg.Recreated(topic); !resubscribe {
		return
	}
	// Not on the polling goroutine, because revoking the partitions waits for the poll.
	r.helpers.Go(func() {
		r.fetcher.subscription.renew(topic)
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.deleted, topic)
	})
}
