package member

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ErrNotAssigned means that the member does not own the partition, or is
// revoking it.
var ErrNotAssigned = errors.New("the partition is not assigned to this member")

// Pause stops delivering a partition's records until [Member.Resume] is called.
// It returns false, and does nothing, if the member does not own the partition.
// The member stays in the group, keeps the partition and its lease, and commits
// handled records. Fetching continues until the partition's queue is full; see
// Config.BufferBytes.
//
// Pause does not wait for an in-flight handler, so handlers can call it.
// [Halting] becomes true for that handler, and [Each] stops after the current
// record. Records that the handler leaves unfinished or fails on are
// redelivered after Resume.
//
// A pause survives rebalances in which the partition stays or comes straight
// back. It ends when the partition moves to another member, or when 'groupctl
// group reset --live' changes the group's offsets. A paused partition is not
// stalled, and [Member.Health] stays ready.
func (m *Member) Pause(topic string, number int32) bool {
	tp := m.placeOf(topic, number)
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.partitions[tp]
	if p == nil {
		return false
	}
	m.suspended[tp] = true
	p.mu.Lock()
	defer p.mu.Unlock()
	p.suspended = true
	for l := range p.lanesLocked() {
		if l.call != nil {
			l.call.askToStop()
		}
	}
	return true
}

// Resume restarts a partition that was paused by [Member.Pause] or stopped by
// [StopPartition], at the first unhandled record. It reports whether the
// partition was paused or stopped.
func (m *Member) Resume(topic string, number int32) bool {
	tp := m.placeOf(topic, number)
	m.mu.Lock()
	p, was := m.partitions[tp], m.suspended[tp]
	delete(m.suspended, tp)
	if p == nil {
		m.mu.Unlock()
		return was // between two assignments
	}
	p.mu.Lock()
	stopped := p.stopped != nil
	if stopped {
		p.stopped, p.paused = nil, false
	}
	if stopped || was {
		p.suspended, p.progress = false, time.Now()
	}
	p.mu.Unlock()
	m.mu.Unlock()
	if stopped {
		m.resumeFetching(p)
	}
	if stopped || was {
		p.notify()
	}
	return stopped || was
}

// Seek sets the position of an owned partition, forward or backward. The
// handler next receives the first record at or after offset, and buffered
// records are dropped. The offset is committed immediately, even if it is lower
// than the committed offset. A paused or stopped partition stays paused or
// stopped.
//
// Seek does not wait for an in-flight handler, so handlers can call it.
// [Halting] becomes true for that handler, but its context is not canceled, and
// the next call waits for it to return. Its remaining work is neither committed
// nor retried.
//
// Seek returns [ErrNotAssigned] if the member does not own the partition. If
// offset is out of range, Config.OnOutOfRange applies. If the partition moves
// afterwards, its next owner starts at the new offset. To choose the start
// offset on every assignment, use kgo.AdjustFetchOffsetsFn.
func (m *Member) Seek(topic string, number int32, offset int64) error {
	if offset < 0 {
		return fmt.Errorf("cannot seek %s[%d] to offset %d: use 0 or more", topic, number, offset)
	}
	var p *partition
	tp := m.placeOf(topic, number)
	m.polls.between(func() {
		m.mu.Lock()
		p = m.partitions[tp]
		m.mu.Unlock()
		if p == nil || !p.moveTo(offset) {
			p = nil
			return
		}
		m.client.SetOffsets(map[string]map[int32]kgo.EpochOffset{tp.topic: {tp.partition: {Epoch: -1, Offset: offset}}})
	})
	if p == nil {
		return fmt.Errorf("cannot seek %s[%d] to offset %d: %w", topic, number, offset, ErrNotAssigned)
	}
	m.resumeFetching(p)
	m.mu.Lock()
	r := m.run
	m.mu.Unlock()
	if r != nil {
		r.toCommit()
	}
	return nil
}

// moveTo has the partition go on at an offset, and forgets everything that was polled, handled or
// committed before. It returns false if the partition is being given up.
func (p *partition) moveTo(offset int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.phase != open {
		return false
	}
	p.seeks++
	close(p.moved)
	p.moved = make(chan struct{})
	p.dropLocked()
	p.paused, p.trimmedAt, p.rewound = p.stopped != nil, nil, false
	p.position = kgo.EpochOffset{Epoch: -1, Offset: offset}
	// Unknown, because a commit of before may be on its way.
	p.committed = kgo.EpochOffset{Epoch: -1, Offset: -1}
	p.expected, p.begins, p.forgotten, p.outOfRange = offset, nil, false, nil
	for l := range p.lanesLocked() {
		if l.call != nil {
			l.call.counted = true // nothing that it reports moves the position
			l.call.askToStop()
		}
	}
	p.notify()
	return true
}

// wasMoved reports whether Seek dropped the records that the lane is at.
func (l *lane) wasMoved() bool { return closed(l.moving()) }

// moving returns a channel that is closed once Seek has dropped the records that the lane is at.
func (l *lane) moving() <-chan struct{} {
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	if l.taken != l.of.seeks {
		return alreadyClosed
	}
	return l.of.moved
}

var alreadyClosed = func() <-chan struct{} { c := make(chan struct{}); close(c); return c }()
