package consume

import (
	"context"
	"errors"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/groupkit/groupkit/internal/kgox"
	"github.com/groupkit/groupkit/member/internal/buffer"
	"github.com/groupkit/groupkit/member/internal/events"
	"github.com/groupkit/groupkit/member/internal/retry"
	"github.com/groupkit/groupkit/member/internal/xsync"
)

// poll queues fetched records until the run is stopped. It waits for handlers only briefly; partitions
// whose queue is full are paused.
func (r *Run) poll() {
	gate := &r.consumer.polls
	defer gate.close()
	var last buffer.Load
	for {
		ctx := gate.next(r.ctx)
		if r.cfg.Hooks.sizes.IsFull(last) && !r.isHalted() {
			r.consumer.buffer.AwaitRoom(ctx, last)
		}
		if r.isHalted() {
			gate.queued()
			return
		}
		fetches := r.consumer.client.PollFetches(ctx)
		if fetches.IsClientClosed() {
			gate.queued()
			r.Stop(r.cfg.ClientClosed())
			return
		}
		last = r.dispatch(fetches, gate.queued)
	}
}

// dispatch queues the records of one poll, and pauses the partitions that are full. It drops the records of
// partitions that were released meanwhile. queued is called before any event is emitted.
func (r *Run) dispatch(fetches kgo.Fetches, queued func()) buffer.Load {
	co := r.consumer
	response, read := co.buffer.NewResponse(), co.cfg.Hooks.sizes.TakeRead() // before the next fetch adds to it
	var full map[string][]int32
	var failed, news []events.Event
	co.mu.Lock()
	for i := range fetches {
		for j := range fetches[i].Topics {
			topic := &fetches[i].Topics[j]
			for k := range topic.Partitions {
				polled := &topic.Partitions[k]
				p := co.partitions[kgox.TP(topic.Topic, polled.Partition)]
				if p != nil && len(polled.Records) > 0 && !p.fetchedFrom(topic.TopicID) { // it was assigned with outdated metadata
					polled.Records, polled.Err = nil, kerr.UnknownTopicID
				}
				if p != nil {
					if e, found := p.findGap(polled, co.cfg.StopOnOutOfRange); found {
						news = append(news, e)
					}
				}
				if _, lost := errors.AsType[*kgo.ErrDataLoss](polled.Err); polled.Err != nil && !(lost && p != nil) {
					failed = append(failed, events.Event{Kind: events.FetchFailed, Topic: topic.Topic, Partition: polled.Partition, Err: polled.Err})
				}
				if len(polled.Records) > 0 && co.fetchErrors.Forget(kgox.TP(topic.Topic, polled.Partition)) {
					news = append(news, events.Event{Kind: events.Recovered, Topic: topic.Topic, Partition: polled.Partition})
				}
				if polled.Err != nil && len(polled.Records) == 0 {
					continue
				}
				if topic.Topic == co.cfg.Retry.ReplayTopic {
					retry.RestoreReplayed(polled.Records)
				}
				if p != nil && p.retries != nil {
					p.retries.Restore(polled, &p.arrivals)
				}
				if p != nil && p.add(*polled, response) {
					if full == nil {
						full = make(map[string][]int32)
					}
					full[topic.Topic] = append(full[topic.Topic], polled.Partition)
				}
			}
		}
	}
	if full != nil {
		// Under the lock, so that the pause cannot follow the resume of a
		// partition that is being removed.
		co.client.PauseFetchPartitions(full)
	}
	co.mu.Unlock()
	load := response.Done(read)
	if co.cfg.Hooks.sizes.Resize(load) {
		xsync.Signal(co.renew)
	}
	queued()
	for _, e := range news {
		co.emit(e)
	}
	for _, e := range failed {
		r.fetchFailed(e)
	}
	return load
}

// A pollGate lets a goroutine ensure that all polled records are queued, and that no poll is in flight.
// kgo.BlockRebalanceOnPoll cannot do this, because draining one partition would stop the polling of all.
type pollGate struct {
	turn xsync.Mutex // held from before a poll until its records are queued

	mu      sync.Mutex
	ctx     context.Context // of the poll in flight
	cancel  context.CancelFunc
	waiting int // goroutines that want the turn
}

// next returns the context for the next poll. queued must follow.
func (g *pollGate) next(parent context.Context) context.Context {
	g.turn.Lock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx == nil || g.ctx.Err() != nil {
		g.ctx, g.cancel = context.WithCancel(parent)
	}
	if g.waiting > 0 {
		g.cancel()
	}
	return g.ctx
}

// queued is called when the records of the last poll are queued.
func (g *pollGate) queued() { g.turn.Unlock() }

// close is called after the last poll.
func (g *pollGate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cancel != nil {
		g.cancel()
	}
	g.ctx, g.cancel = nil, nil
}

// interrupt cancels the poll in flight.
func (g *pollGate) interrupt() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cancel != nil {
		g.cancel()
	}
}

// between calls f while no poll is in flight and all polled records are queued.
func (g *pollGate) between(f func()) {
	g.mu.Lock()
	g.waiting++
	if g.cancel != nil {
		g.cancel()
	}
	g.mu.Unlock()
	g.turn.Lock()
	defer g.turn.Unlock()
	g.mu.Lock()
	g.waiting--
	g.mu.Unlock()
	f()
}

// pass returns once the records polled so far are queued.
func (g *pollGate) pass() { g.between(func() {}) }
