package member

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrAbandoned means that a handler was still running half of
// Config.DrainTimeout after its context was canceled. The handler keeps
// running, and may overlap with the partition's next owner.
var ErrAbandoned = errors.New("the handler did not return after its context was canceled")

// assigned is kgo's OnPartitionsAssigned: records of these partitions are polled when
// it has returned. It and the other two run on goroutines of kgo, one at a time.
func (m *Member) assigned(_ context.Context, _ *kgo.Client, added map[string][]int32) {
	m.rejoins.Store(false)
	var parts []*partition
	for topic, numbers := range added {
		for _, number := range numbers {
			p := newPartition(topicPartition{topic, number}, m.buffer)
			p.markers, p.group, p.retries = m.keepsMarkers, m.cfg.Group, m.cfg.asRetryTopic(topic)
			if m.cfg.Order == ByKey {
				p.keys = newWindow(m.cfg.MaxAhead)
			}
			parts = append(parts, p)
		}
	}
	// A partition that is there already was not given up in between: kgo starts it
	// afresh when its topic was purged and added again.
	m.lose(m.find(added), ErrLost)
	id, _ := m.client.GroupMetadata()
	was := m.session.joined(id)
	m.mu.Lock()
	for _, p := range parts {
		p.last = m.lingering[p.topicPartition]
		delete(m.lingering, p.topicPartition)
		m.partitions[p.topicPartition] = p
		p.suspended = m.suspended[p.topicPartition]
		if m.run != nil {
			m.run.start(p)
		}
	}
	maps.DeleteFunc(m.suspended, func(tp topicPartition, _ bool) bool { return m.partitions[tp] == nil })
	m.buffer.divide(len(m.partitions))
	m.mu.Unlock()
	if m.cfg.GroupProtocol == ConsumerProtocol {
		m.hooks.observed(m.speaksKIP848.Load())
		if !was {
			m.emit(Event{Kind: EventSyncing, Reason: "the coordinator admitted the member"})
		}
		m.emit(Event{Kind: EventAssigned, Assigned: m.owned()})
	}
}

// revoked is kgo's OnPartitionsRevoked: the partitions are given up when it returns.
func (m *Member) revoked(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
	parts := m.find(lost)
	if len(parts) == 0 {
		return
	}
	m.answered.setRevoking(true)
	defer m.answered.setRevoking(false)
	for _, p := range parts {
		p.setPhase(draining, nil)
	}
	// The round waits for this member no longer than the rebalance timeout.
	ctx, cancel := context.WithTimeout(m.stopping().commit, 2*m.drainTimeout)
	defer cancel()
	m.polls.pass()
	m.drain(parts, ErrRevoked)
	m.commitFinally(ctx, parts)
	if m.beginLate(ctx, parts) {
		m.commitFinally(ctx, parts)
	}
	m.remove(parts)
	m.emit(Event{Kind: EventRevoked, Assigned: toTopicPartitions(lost)})
	m.mu.Lock()
	left := len(m.partitions)
	m.mu.Unlock()
	if left == 0 {
		m.handedOver()
	}
}

// lost is kgo's OnPartitionsLost: the partitions may have other owners already.
func (m *Member) lost(_ context.Context, client *kgo.Client, lost map[string][]int32) {
	if m.session.lost(ErrLost) && m.cfg.GroupProtocol == ConsumerProtocol {
		// kgo gives the reason to its hooks next, or joins again if it has none to give.
		id, _ := client.GroupMetadata()
		m.lostAs.Store(&id)
	}
	m.lose(m.find(lost), ErrLost)
}

// lose gives partitions up without a commit, and does not wait for their handlers,
// whose contexts end.
func (m *Member) lose(parts []*partition, why error) {
	if len(parts) == 0 {
		return
	}
	for _, p := range parts {
		p.setPhase(gone, why)
		for _, c := range p.underWay() {
			time.AfterFunc(m.drainTimeout/2, c.leave) // as of one that is abandoned
		}
	}
	m.polls.pass()
	m.stopCommit()
	m.remove(parts)
}

// find returns those of the partitions that the member has.
func (m *Member) find(named map[string][]int32) []*partition {
	m.mu.Lock()
	defer m.mu.Unlock()
	var parts []*partition
	for topic, numbers := range named {
		for _, number := range numbers {
			if p := m.partitions[topicPartition{topic, number}]; p != nil {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

// list returns all partitions of the member. The member's lock is held.
func (m *Member) list() []*partition {
	parts := make([]*partition, 0, len(m.partitions))
	for _, p := range m.partitions {
		parts = append(parts, p)
	}
	return parts
}

// remove forgets partitions, of which nothing is committed any more.
func (m *Member) remove(parts []*partition) {
	removed := make(map[string][]int32)
	m.mu.Lock()
	for _, p := range parts {
		m.fetching.forget(p.topicPartition)
		p.setPhase(gone, ErrRevoked)
		p.mu.Lock()
		if w := p.last.unended(); w != nil {
			m.lingering[p.topicPartition] = w
		}
		p.mu.Unlock()
		removed[p.topic] = append(removed[p.topic], p.partition)
		if m.partitions[p.topicPartition] == p {
			delete(m.partitions, p.topicPartition)
		}
	}
	m.buffer.divide(len(m.partitions))
	left := len(m.partitions)
	m.mu.Unlock()
	if left == 0 {
		m.session.idle()
	}
	m.client.ResumeFetchPartitions(removed) // kgo would remember a pause for the next time
}

// drain waits until no handler of the partitions is under way, as long as they may
// take, and returns an error that names those that are left. It waits once for each. Their phase, or the end of
// the run, must keep further ones from starting.
func (m *Member) drain(parts []*partition, why error) error {
	began, stop := time.Now(), m.stopping()
	patience, cancel := context.WithTimeout(stop.drain, m.drainTimeout)
	defer cancel()
	var late []*partition
	for _, p := range parts {
		w := p.worker()
		if w == nil || w.abandoned.Load() {
			continue
		}
		if p.isReleased() {
			p.expire(why)
			late = append(late, p) // its handler had its time, and its context ended
			continue
		}
		if !w.endsBefore(patience) {
			p.expire(why)
			late = append(late, p)
		}
	}
	if len(late) == 0 {
		return nil
	}
	grace, cancel := context.WithTimeout(stop.abandon, m.drainTimeout/2)
	defer cancel()
	var errs []error
	for _, p := range late {
		w := p.worker()
		if w.endsBefore(grace) {
			continue
		}
		w.abandoned.Store(true)
		calls := p.underWay()
		for i := range max(1, len(calls)) { // it may wait for one of an earlier Run
			e := Event{Kind: EventAbandoned, Topic: p.topic, Partition: p.partition}
			since := began
			if len(calls) > 0 {
				c := calls[i]
				e.Offset, e.Records = c.remaining()
				if told := c.askedToStop.Load(); told != nil {
					since = *told
				}
				c.leave() // others need not wait for it either
			}
			e.Err = fmt.Errorf("%s[%d] was released %s after its handler was told to stop: %w", p.topic, p.partition, time.Since(since).Round(time.Millisecond), ErrAbandoned)
			m.emit(e)
			errs = append(errs, e.Err)
		}
	}
	return errors.Join(errs...)
}

// markReleased has nothing more handled before the call under way has returned, whose
// context the caller ends, and returns it; nil when there is none.
func (l *lane) markReleased() *call {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	if l.call != nil {
		l.releaseLocked()
	}
	return l.call
}

// releaseLocked marks the call under way, whose context is ended because it stalls.
func (l *lane) releaseLocked() {
	if !l.call.released {
		l.call.released = true
		l.of.released++
	}
}

// isReleased reports whether the contexts of all handlers under way were ended because they
// stalled, or are in a moment.
func (p *partition) isReleased() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.released == 0 {
		return false
	}
	for l := range p.lanesLocked() {
		if l.call != nil && !l.call.released {
			return false
		}
	}
	return true
}

// worker returns the last worker of the partition; nil when there was none.
func (p *partition) worker() *worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last
}

// stopPartition has nothing more of it handled or fetched.
func (m *Member) stopPartition(p *partition, why *Failure) {
	m.mu.Lock() // throughout, so that Resume cannot come in between
	p.mu.Lock()
	p.stopped, p.paused = why, true
	p.mu.Unlock()
	if m.partitions[p.topicPartition] == p {
		m.client.PauseFetchPartitions(map[string][]int32{p.topic: {p.partition}})
	}
	m.mu.Unlock()
	m.emit(Event{Kind: EventPartitionStopped, Topic: p.topic, Partition: p.partition, Offset: why.Records[0].Offset, Records: len(why.Records), Err: why})
}

func sortPartitions(parts []*partition) {
	slices.SortFunc(parts, func(a, b *partition) int {
		return compare(a.topicPartition, b.topicPartition)
	})
}
