package consume

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/blocked"
	"github.com/groupkit/groupkit/member/internal/events"
)

// ErrRecreated is member.ErrRecreated.
var ErrRecreated = errors.New("the topic was deleted, and may have been recreated")

const (
	// reviveAfter is long enough for kgo to have retried a fetch, if it does.
	reviveAfter = 5 * time.Second
	// reviveInterval is the minimum time between two revivals of a topic, because each causes a rebalance.
	reviveInterval = time.Minute
)

// fetchFailed handles an error that a poll returned.
func (r *Run) fetchFailed(e events.Event) {
	co := r.consumer
	if errors.Is(e.Err, context.Canceled) || errors.Is(e.Err, context.DeadlineExceeded) {
		return // the poll was interrupted
	}
	if group, ok := errors.AsType[*kgo.ErrGroupSession](e.Err); ok && r.cfg.Session.HasReported(group.Err) {
		return
	}
	deleted, report := errors.Is(e.Err, kerr.UnknownTopicID), true
	if _, recovers := errors.AsType[*kgo.ErrDataLoss](e.Err); !recovers {
		e.Attempt, report = co.fetchErrors.Add(kgox.TP(e.Topic, e.Partition), e.Err)
		if e.Attempt == 1 && e.Partition >= 0 && !deleted {
			r.startRevive(e.Topic)
		}
	}
	if report {
		co.emit(e)
	}
	if deleted && e.Topic != "" {
		r.recreated(e.Topic)
	}
}

// startRevive starts revive for a topic, unless it is running.
func (r *Run) startRevive(topic string) {
	co := r.consumer
	co.mu.Lock()
	defer co.mu.Unlock()
	if !co.reviving[topic] {
		co.reviving[topic] = true
		r.helpers.Go(func() { r.revive(topic) })
	}
}

// revive makes kgo fetch the partitions of a topic that it has dropped. If kgo is not authorized to read a
// committed offset, it reports that once and never tries again (TestKgoDropsAPartitionWhoseOffsetItMayNotRead).
func (r *Run) revive(topic string) {
	co := r.consumer
	ticker := time.NewTicker(reviveAfter)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-r.halted:
			return
		}
		co.mu.Lock()
		var dropped []topicPartition
		curable := false
		for tp, p := range co.partitions {
			if tp.Topic != topic || !co.fetchErrors.IsDropped(tp) {
				continue
			}
			if unread, uncommitted := p.lacksOffset(); unread || uncommitted {
				dropped, curable = append(dropped, tp), curable || unread
			}
		}
		again, last := len(dropped) > 0 && !co.resubscribing[topic], co.revived[topic]
		if !again {
			delete(co.reviving, topic)
		}
		co.mu.Unlock()
		if !again {
			return
		}
		if curable && time.Since(last) > reviveInterval && r.cfg.Session.CheckTopics(r.ctx, topic) == nil {
			co.mu.Lock()
			delete(co.reviving, topic)
			co.revived[topic] = time.Now()
			co.mu.Unlock()
			co.resubscribe(topic)
			return
		}
		for _, tp := range dropped {
			err := co.fetchErrors.MarkDropped(tp)
			if times, report := co.fetchErrors.Add(tp, err); report {
				co.emit(events.Event{Kind: events.FetchFailed, Topic: tp.Topic, Partition: tp.Partition, Attempt: times, Err: err})
			}
		}
	}
}

// lacksOffset reports why kgo has no offset to fetch the partition from: it has not read the committed
// offset, or there is none and kgo.Offset.AtCommitted requires one. A rebalance can fix only the first.
func (p *partition) lacksOffset() (unread, uncommitted bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.watched.stage == blocked.AwaitingOffset, p.offsets.unresolved != nil && p.offsets.unresolved.offset == kgo.NewOffset().AtCommitted()
}

// recreated applies Config.OnRecreated, once per deletion.
func (r *Run) recreated(topic string) {
	co := r.consumer
	co.mu.Lock()
	inProgress := co.resubscribing[topic]
	co.resubscribing[topic] = true
	co.mu.Unlock()
	if inProgress {
		return
	}

	r.cfg.Starts.Recreated(topic)
	err := fmt.Errorf("topic %q: %w", topic, ErrRecreated)
	co.emit(events.Event{Kind: events.Recreated, Topic: topic, Err: err})
	if r.cfg.StopOnRecreated {
		r.Stop(err)
		return
	}
	co.markDeleted(topic) // kgo rejects such commits only until it has purged the topic
	// Not on the polling goroutine, because revoking the partitions waits for the poll.
	r.helpers.Go(func() {
		co.resubscribe(topic)
		co.mu.Lock()
		delete(co.resubscribing, topic)
		co.mu.Unlock()
	})
}

// markDeleted prevents further commits for the current partitions of a topic.
func (co *Consumer) markDeleted(topic string) {
	co.mu.Lock()
	defer co.mu.Unlock()
	for _, p := range co.partitions {
		if p.id.Topic == topic {
			p.mu.Lock()
			p.offsets.markDeleted()
			p.mu.Unlock()
		}
	}
}

// resubscribe makes kgo forget a topic and consume it again. It waits until the partitions are revoked.
func (co *Consumer) resubscribe(topic string) {
	co.client.PurgeTopicsFromConsuming(topic)
	co.client.AddConsumeTopics(topic)
}
